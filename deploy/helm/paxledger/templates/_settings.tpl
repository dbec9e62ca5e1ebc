{{/* The lines that each node adds to its cluster.yaml. */}}
{{- define "paxledger.settings" -}}
{{- $settings := deepCopy .Values.settings }}
{{- if regexMatch "^[0-9.]+ ?m?$" (default "" $settings.history) }}
  {{- fail (printf "settings.history: the unit of %q is ambiguous; write a time such as 30d, or a size such as 30MB" $settings.history) }}
{{- end }}
{{- /* YAML reads `off` as false. */}}
{{- if kindIs "bool" $settings.scrub }}
  {{- $_ := set $settings "scrub" "off" }}
{{- end }}
{{- with .Values.mirror }}
  {{- if .from }}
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
    {{- if ne (empty .cert) (empty .key) }}
      {{- fail "set both mirror.cert and mirror.key, or neither" }}
    {{- end }}
    {{- if ne (empty .user) (empty .passwordFile) }}
      {{- fail "set both mirror.user and mirror.passwordFile, or neither" }}
    {{- end }}
    {{- $settings = merge $settings (dict "mirror" $mirror "history" "7d") }}
  {{- else if .secret }}
    {{- fail "mirror.secret is set, so mirror.from must have the URLs of etcd" }}
  {{- end }}
{{- end }}
{{- if $settings }}
  {{- toYaml $settings }}
{{- end }}
{{- end }}
