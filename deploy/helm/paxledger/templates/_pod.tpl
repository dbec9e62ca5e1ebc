{{/*
The metadata of a pod, in one line. It takes `root`, and may take the label `app` and the chart's own `annotations`.
A release that is upgraded with --reuse-values may lack podLabels and podAnnotations, and also runAs below.
*/}}
{{- define "paxledger.podMetadata" -}}
{{- $labels := default dict .root.Values.podLabels | deepCopy }}
{{- if hasKey $labels "app" }}
  {{- fail "podLabels must not have the label app, by which the chart finds its pods" }}
{{- end }}
{{- $metadata := dict "labels" (merge $labels (pick . "app")) }}
{{- with merge (default dict .root.Values.podAnnotations | deepCopy) (default dict .annotations) }}
  {{- $_ := set $metadata "annotations" . }}
{{- end }}
{{- toJson $metadata }}
{{- end }}

{{/* The fields that all pods have. */}}
{{- define "paxledger.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  {{- $id := default 900 .Values.runAs }}
  {{- if not (kindIs "string" $id) }}
  runAsUser: {{ int $id }}
  runAsGroup: {{ int $id }}
  fsGroup: {{ int $id }}
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- end }}

{{/* The fields that all containers have. The schema allows only names of images that need no quotes. */}}
{{- define "paxledger.container" -}}
{{- /* A tag may be a number, which JSON writes without an exponent. */ -}}
image: {{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion | toJson | trimAll "\"" }}
{{- with .Values.image.pullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, readOnlyRootFilesystem: true}
{{- end }}

{{/* The spec of a claim, for a value `storage`. */}}
{{- define "paxledger.claim" -}}
accessModes: [ReadWriteOnce]
resources: {requests: {storage: {{ quote .size }}}}
{{- with .className }}
storageClassName: {{ quote . }}
{{- end }}
{{- end }}

{{/* Quotes an argument or a variable of a container, in which Kubernetes would expand $(NAME). */}}
{{- define "paxledger.literal" -}}
{{ replace "$" "$$" . | toJson }}
{{- end }}
