{{/*
These refuse values that a node or a front would refuse at its start, so that an upgrade fails before it stops a pod.
The schema has checked their form. Each takes a list, which begins with the name of the value for messages.
*/}}

{{/* (NAME VALUE): prints a duration in nanoseconds, or a size in bytes. */}}
{{- define "paxledger.amount" -}}
{{- $name := index . 0 }}
{{- $value := index . 1 }}
{{- $factors := dict "us" 1e3 "ms" 1e6 "s" 1e9 "m" 60e9 "h" 3600e9 "d" 86400e9 "w" 604800e9
      "" 1 "b" 1 "kb" 1e3 "mb" 1e6 "gb" 1e9 "tb" 1e12 "ki" 1024 "mi" 1048576 "gi" 1073741824 "ti" 1099511627776 }}
{{- $text := kindIs "string" $value | ternary $value (float64 $value | printf "%.0f") }}
{{- $sum := 0.0 }}
{{- $previous := 1e19 }}
{{- range regexFindAll "[0-9.]+ ?[a-z]*" (lower $text) -1 }}
  {{- $unit := regexFind "[a-z]*$" . | replace "ib" "i" }}
  {{- $factor := regexReplaceAll "(econd|inute|in|our|ay|eek)s?$" $unit "" | get $factors | float64 }}
  {{- if ge $factor $previous }}
    {{- fail (printf "%s: write the units of %q from large to small, and each only once" $name $text) }}
  {{- end }}
  {{- $previous = $factor }}
  {{- $sum = regexFind "[0-9.]+" . | mulf $factor | addf $sum }}
{{- end }}
{{- if gt $sum 9e18 }}
  {{- fail (printf "%s: %s is too large" $name $text) }}
{{- end }}
{{- printf "%.0f" $sum }}
{{- end }}

{{/* (NAME VALUE LEAST MOST): checks the bounds of a duration or a size. MOST may be empty. */}}
{{- define "paxledger.checkBounds" -}}
{{- $name := index . 0 }}
{{- $amount := include "paxledger.amount" . | float64 }}
{{- if lt $amount (list $name (index . 2) | include "paxledger.amount" | float64) }}
  {{- fail (printf "%s: %s is too little; the least is %s" $name (index . 1 | toJson) (index . 2)) }}
{{- end }}
{{- if and (index . 3) (gt $amount (list $name (index . 3) | include "paxledger.amount" | float64)) }}
  {{- fail (printf "%s: %s is too much; the most is %s" $name (index . 1 | toJson) (index . 3)) }}
{{- end }}
{{- end }}

{{/* (NAME URL): checks the host, and the port if there is one. Of an IPv6 address, it checks only the characters. */}}
{{- define "paxledger.checkAddress" -}}
{{- $name := index . 0 }}
{{- $url := index . 1 }}
{{- $host := regexReplaceAll "^[a-z]+://|/$" (lower $url) "" }}
{{- if regexMatch `^(\[.*\]|[^:]*):[0-9]+$` $host }}
  {{- $port := regexFind "[0-9]+$" $host | atoi }}
  {{- if or (lt $port 1) (gt $port 65535) }}
    {{- fail (printf "%s: the port of %q must be a number from 1 to 65535" $name $url) }}
  {{- end }}
  {{- $host = regexReplaceAll ":[0-9]+$" $host "" }}
{{- end }}
{{- $label := `\w[\w-]{0,62}` }}
{{- $byte := `(0*[0-7]|[89]|[1-9][0-9]|1[0-9][0-9]|2[0-4][0-9]|25[0-5])` }}
{{- $ipv6 := `[0-9a-f]*:[0-9a-f]*:[0-9a-f:.]*(%[\w.-]+)?` }}
{{- $isName := and (le (trimSuffix "." $host | len) 253) (regexMatch (printf `^(%s\.)*%s\.?$` $label $label) $host)
      (not (regexMatch `(^|\.)([0-9]+|0x[0-9a-f]*)\.?$` $host)) }}
{{- if not (or $isName (regexMatch (printf `^((%s\.){3}%s|%s|\[%s\])$` $byte $byte $ipv6 $ipv6) $host)) }}
  {{- fail (printf "%s: %q must have a host name or an IP address, and may have a port" $name $url) }}
{{- end }}
{{- end }}
