{{/* The lines that each node adds to its cluster.yaml. */}}
{{- define "paxledger.settings" -}}
{{- $settings := deepCopy .Values.settings }}
{{- /* YAML reads `off` as false. */}}
{{- if kindIs "bool" $settings.scrub }}
  {{- $_ := set $settings "scrub" "off" }}
{{- end }}
{{- include "paxledger.checkSettings" $settings }}
{{- include "paxledger.checkTiming" (default dict $settings.timing) }}
{{- with .Values.mirror }}
  {{- if .from }}
    {{- include "paxledger.checkMirror" . }}
    {{- $mirror := dict "from" .from }}
    {{- if .user }}
      {{- $_ := set $mirror "user" .user }}
    {{- end }}
    {{- range $setting, $entry := dict "cacert" .cacert "cert" .cert "key" .key "password_file" .passwordFile }}
      {{- if $entry }}
        {{- $_ := required (printf "mirror.secret must name the Secret that has %s" $entry) $.Values.mirror.secret }}
        {{- $_ := set $mirror $setting (print "/etc/paxledger-mirror/" $entry) }}
      {{- end }}
    {{- end }}
    {{- $settings = merge $settings (dict "mirror" $mirror "history" "7d") }}
  {{- else if .secret }}
    {{- fail "mirror.secret is set, so mirror.from must have the URLs of etcd" }}
  {{- else if hasKey $settings "mirror" }}
    {{- fail "settings.mirror is set, so mirror.from must have the URLs of etcd" }}
  {{- end }}
{{- end }}
{{- if $settings }}
  {{- toYaml $settings }}
{{- end }}
{{- end }}

{{/* Checks the durations and sizes of `settings`. The bounds are those of docs/reference/configuration.md. */}}
{{- define "paxledger.checkSettings" -}}
{{- $settings := . }}
{{- with .history }}
  {{- if regexMatch "[0-9] ?m? ?$" . }}
    {{- fail (printf "settings.history: the unit of %q is ambiguous; write a time such as 30d or 90min, or a size such as 30MB" .) }}
  {{- end }}
  {{- $_ := include "paxledger.amount" (list "settings.history" .) }}
{{- end }}
{{- if ne (default "off" .scrub) "off" }}
  {{- include "paxledger.checkBounds" (list "settings.scrub" .scrub "1s" "") }}
{{- end }}
{{- range list
      (list "timing" "heartbeat" "1ms" "1min")
      (list "timing" "election_timeout" "10ms" "1h")
      (list "timing" "resend" "5ms" "10min")
      (list "timing" "batch_wait" "0ms" "100ms")
      (list "limits" "data_bytes" "1MiB" "16TiB")
      (list "limits" "message_bytes" "1MiB" "1024TiB")
      (list "limits" "batch_bytes" "4KiB" "2MiB")
      (list "limits" "window_bytes" "2MiB" "1GiB")
      (list "limits" "queue_bytes" "2MiB" "4GiB")
      (list "limits" "catch_up_bytes" "4KiB" "2MiB")
      (list "limits" "checkpoint_bytes" "4KiB" "1GiB")
      (list "limits" "log_segment" "4MiB" "1GiB")
      (list "limits" "block_file" "1MiB" "2GiB")
      (list "mirror" "verify" "1s" "365d")
      (list "mirror" "reserve" "1MiB" "1024TiB") }}
  {{- $value := dig (index . 0) (index . 1) "" $settings }}
  {{- if $value }}
    {{- include "paxledger.checkBounds" (list (printf "settings.%s.%s" (index . 0) (index . 1)) $value (index . 2) (index . 3)) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Checks that the durations of `settings.timing` fit each other, and the defaults of those that are not set. */}}
{{- define "paxledger.checkTiming" -}}
{{- $timing := merge (dict) . (dict "heartbeat" "50ms" "election_timeout" "400ms" "resend" "150ms" "batch_wait" "2ms") }}
{{- $ns := dict }}
{{- range $key, $value := $timing }}
  {{- $_ := include "paxledger.amount" (list $key $value) | atoi | set $ns $key }}
{{- end }}
{{- if lt $ns.election_timeout (mul 3 $ns.heartbeat) }}
  {{- fail (printf "settings.timing: election_timeout (%s) must be at least three times heartbeat (%s)" $timing.election_timeout $timing.heartbeat) }}
{{- end }}
{{- if lt $ns.resend (mul 2 $ns.batch_wait) }}
  {{- fail (printf "settings.timing: resend (%s) must be at least twice batch_wait (%s)" $timing.resend $timing.batch_wait) }}
{{- end }}
{{- end }}

{{/* Checks the value `mirror`. No message shows a password. */}}
{{- define "paxledger.checkMirror" -}}
{{- $hasCertificates := or .cacert .cert }}
{{- range .from }}
  {{- if contains "@" . }}
    {{- fail "mirror.from: a URL must not have a user or a password; set mirror.user and mirror.passwordFile" }}
  {{- end }}
  {{- include "paxledger.checkAddress" (list "mirror.from" .) }}
  {{- if and $hasCertificates (hasPrefix "http://" .) }}
    {{- fail (printf "mirror.from: certificates are set, but %s is not encrypted; use https://" .) }}
  {{- end }}
{{- end }}
{{- if gt (join "," .from | len) 2048 }}
  {{- fail "mirror.from: all URLs together may have at most 2048 bytes" }}
{{- end }}
{{- if contains ":" .user }}
  {{- fail "mirror.user must be a name alone; name the Secret's entry with the password in mirror.passwordFile" }}
{{- end }}
{{- if ne (empty .cert) (empty .key) }}
  {{- fail "set both mirror.cert and mirror.key, or neither" }}
{{- end }}
{{- if ne (empty .user) (empty .passwordFile) }}
  {{- fail "set both mirror.user and mirror.passwordFile, or neither" }}
{{- end }}
{{- end }}
