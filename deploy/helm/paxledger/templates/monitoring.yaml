{{- if .Values.monitoring.enabled }}
{{- $name := .Release.Name }}
{{- $labels := toJson .Values.monitoring.labels }}
# The alerts know nodes and fronts by the beginning of their job's name.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {name: {{ quote $name }}, labels: {{ $labels }}}
spec:
  selector: {matchLabels: {app: {{ quote $name }}}}
  podMetricsEndpoints:
    - port: http
      interval: {{ quote .Values.monitoring.interval }}
      authorization: {credentials: {name: {{ quote $name }}, key: http.token}}
      relabelings:
        - {sourceLabels: [__meta_kubernetes_namespace], targetLabel: job, replacement: "paxledger/${1}/{{ $name }}"}
        - {sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
{{- if .Values.fronts.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {name: {{ $name }}-etcd, labels: {{ $labels }}}
spec:
  selector: {matchLabels: {app: {{ $name }}-etcd}}
  podMetricsEndpoints:
    - port: metrics
      interval: {{ quote .Values.monitoring.interval }}
      relabelings:
        - {sourceLabels: [__meta_kubernetes_namespace], targetLabel: job, replacement: "etcd-paxledger/${1}/{{ $name }}"}
{{- end }}
{{- if (.Values.zeromq).entries }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {name: {{ $name }}-zeromq, labels: {{ $labels }}}
spec:
  selector: {matchLabels: {app: {{ $name }}-zeromq}}
  podMetricsEndpoints:
    - port: http
      interval: {{ quote .Values.monitoring.interval }}
      authorization: {credentials: {name: {{ quote $name }}, key: http.token}}
      relabelings:
        - {sourceLabels: [__meta_kubernetes_namespace], targetLabel: job, replacement: "zeromq-paxledger/${1}/{{ $name }}"}
        - {sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
{{- end }}
{{- if .Values.monitoring.alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {name: {{ quote $name }}, labels: {{ $labels }}}
spec: {{- .Files.Get "files/alerts.yml" | nindent 2 }}
{{- end }}
{{- end }}
