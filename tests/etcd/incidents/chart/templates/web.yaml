apiVersion: v1
kind: ConfigMap
metadata: {name: settings}
data: {version: "{{ .Values.version }}", note: "{{ .Values.note }}"}
---
apiVersion: v1
kind: Secret
metadata: {name: password}
data: {password: "{{ printf "example-%v" .Values.version | b64enc }}"}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec:
  selector: {app: web}
  ports: [{port: 80}]
---
# It names no replicas, so that people and the autoscaler can set them.
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      serviceAccountName: web
      terminationGracePeriodSeconds: 2
      containers: [{name: web, image: "web:{{ .Values.version }}"}]
{{- if .Values.autoscaled }}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: web}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
  minReplicas: 2
  maxReplicas: 10
{{- end }}
{{- range .Values.features }}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: "feature-{{ . }}"}
data: {enabled: "true"}
---
apiVersion: v1
kind: Secret
metadata: {name: "feature-{{ . }}"}
data: {token: "{{ b64enc . }}"}
{{- end }}
