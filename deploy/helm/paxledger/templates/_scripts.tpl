{{/*
What an init container needs to run scripts of files/: a ConfigMap with `files`, and an account that may use
`secrets` and nothing else. All objects are called `name`.
*/}}
{{- define "paxledger.scripts" -}}
apiVersion: v1
kind: ServiceAccount
metadata: {name: {{ .name }}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: {{ .name }}}
rules:
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: {{ toJson .secrets }}
    verbs: [get, create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: {{ .name }}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ .name }}}
subjects: [{kind: ServiceAccount, name: {{ .name }}}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: {{ .name }}}
data:
  {{- range $path, $content := .files }}
  {{ base $path }}: |
    {{- regexReplaceAll "(?m)^ +$" (toString $content | replace "\r" "" | trim | nindent 4) "" }}
  {{- end }}
{{- end }}

{{/* The volumes for the scripts of the given name. Only the init container mounts them, and so has the token. */}}
{{- define "paxledger.scriptVolumes" -}}
- {name: scripts, configMap: {name: {{ . }}}}
- {name: scratch, emptyDir: {medium: Memory}}
- name: account
  projected:
    sources:
      - serviceAccountToken: {path: token}
      - configMap: {name: kube-root-ca.crt}
      - downwardAPI: {items: [{path: namespace, fieldRef: {apiVersion: v1, fieldPath: metadata.namespace}}]}
{{- end }}

{{- define "paxledger.scriptMounts" -}}
- {name: scripts, mountPath: /scripts, readOnly: true}
- {name: scratch, mountPath: /tmp}
- {name: account, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
{{- end }}
