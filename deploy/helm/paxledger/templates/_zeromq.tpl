{{/* Checks one of `zeromq.entries`, without regard to the others. */}}
{{- define "paxledger.checkEntry" -}}
{{- range $key, $name := pick . "topic" "group" "subscriber" }}
  {{- if gt (len $name) 1024 }}
    {{- fail (printf "a %s of zeromq.entries has %d bytes; the most is 1024" $key (len $name)) }}
  {{- end }}
{{- end }}
{{- if and .group (or .subscriber .since) }}
  {{- fail (printf "an entry of the topic %q has group, so it can have neither subscriber nor since" .topic) }}
{{- end }}
{{- if and .resend (not (or .group .subscriber)) }}
  {{- fail (printf "an entry of the topic %q has resend, so it needs subscriber or group" .topic) }}
{{- end }}
{{- if and (or .side .worker_timeout) (not .group) }}
  {{- fail (printf "an entry of the topic %q has side or worker_timeout, so it needs group" .topic) }}
{{- end }}
{{- with .worker_timeout }}
  {{- include "paxledger.checkBounds" (list "worker_timeout of zeromq.entries" . "0.001us" "") }}
{{- end }}
{{- if ne (default "all" .since) "all" }}
  {{- include "paxledger.checkBounds" (list "since of zeromq.entries" .since "0.001us" "") }}
{{- end }}
{{- with .connect }}
  {{- include "paxledger.checkAddress" (list "connect of zeromq.entries" .) }}
  {{- if regexMatch `^tcp://(0\.0\.0\.0|\[[0:]+\]|[^[].*:.*):[0-9]+$` . }}
    {{- fail (printf "connect of zeromq.entries: %q must name one machine; an IPv6 address needs brackets" .) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Checks that no two of `zeromq.entries` use one address, and that none uses a port of the metrics or the nodes. */}}
{{- define "paxledger.checkEntryAddresses" -}}
{{- $taken := list "7190" }}
{{- range . }}
  {{- /* The front listens at all addresses of its pod, so a port stands for the loopback addresses too. */}}
  {{- $address := regexReplaceAll `^tcp://(localhost|127(\.[0-9]+){3}|\[::1\]):` (default (int .port | print) .connect | lower) "" }}
  {{- if or (has $address $taken) (has (int .port) (list 7101 7201 7301)) }}
    {{- fail (printf "%s of zeromq.entries is taken" (default (print "the port " $address) .connect)) }}
  {{- end }}
  {{- $taken = append $taken $address }}
{{- end }}
{{- end }}
