{{- $name := .Release.Name }}
# Prometheus can find the pods by this Service.
apiVersion: v1
kind: Service
metadata: {name: {{ quote $name }}}
spec: {clusterIP: None, selector: {app: {{ quote $name }}}, ports: [{name: http, port: 7301}]}
{{- range until (int .Values.size) }}
---
# Nodes and clients find node {{ add1 . }} by this name.
apiVersion: v1
kind: Service
metadata: {name: {{ $name }}-{{ add1 . }}}
spec:
  selector: {statefulset.kubernetes.io/pod-name: {{ $name }}-{{ add1 . }}}
  publishNotReadyAddresses: true
  ports: [{name: client, port: 7101}, {name: peer, port: 7201}]
{{- end }}
