apiVersion: v1
kind: ServiceAccount
metadata: {name: web}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: "{{ .Release.Namespace }}"}
rules:
  - {apiGroups: [""], resources: [nodes], resourceNames: ["node-{{ .Values.version }}"], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: "{{ .Release.Namespace }}"}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "{{ .Release.Namespace }}"}
subjects:
  - {kind: ServiceAccount, name: web, namespace: "{{ .Release.Namespace }}"}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: "{{ .Release.Namespace }}", namespace: "{{ .Values.otherNamespace }}"}
rules:
  - {apiGroups: [""], resources: [configmaps], verbs: [get]}
{{- range .Values.features }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: "{{ $.Release.Namespace }}-{{ . }}"}
rules:
  - {apiGroups: [""], resources: [namespaces], verbs: [list]}
{{- end }}
