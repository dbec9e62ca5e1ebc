# Kubernetes refuses a StatefulSet of another size without naming the cause. This object puts the cause into the error.
apiVersion: v1
kind: ConfigMap
metadata: {name: {{ .Release.Name }}-size-cannot-change}
immutable: true
data: {size: {{ quote .Values.size }}}
