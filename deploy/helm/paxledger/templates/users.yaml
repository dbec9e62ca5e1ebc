{{- $release := .Release.Name }}
{{- $name := print $release "-users" }}
{{- $secrets := list $release $name }}
{{- $arguments := list }}
{{- if .Values.fronts.enabled }}
  {{- $secrets = concat $secrets (list (print $release "-etcd") (print $release "-etcd-client")) }}
  {{- $arguments = list "etcd" (print $release "-etcd") "write" "" }}
{{- end }}
{{- if (.Values.zeromq).entries }}
  {{- if .Values.users.zeromq }}
    {{- fail "users.zeromq is the user of the ZeroMQ front; choose another name" }}
  {{- end }}
  {{- $secrets = append $secrets (print $release "-zeromq") }}
  {{- $arguments = concat $arguments (list "zeromq" (print $release "-zeromq") "write" .Values.zeromq.prefix) }}
{{- end }}
{{- range $user, $rights := .Values.users }}
  {{- if eq $user "etcd" }}
    {{- fail "users.etcd is the user of the fronts; choose another name" }}
  {{- end }}
  {{- if has $user (list "true" "false") }}
    {{- fail (printf "YAML has read the name of a user as %s; put it in quotes" $user) }}
  {{- end }}
  {{- if $rights }}
    {{- if and (eq $rights.role "admin") $rights.prefix }}
      {{- fail (printf "users.%s: a prefix does not limit an administrator; use the role write" $user) }}
    {{- end }}
    {{- $secret := print $release "-user-" $user }}
    {{- $secrets = append $secrets $secret }}
    {{- $arguments = concat $arguments (list $user $secret $rights.role (default "" $rights.prefix)) }}
  {{- end }}
{{- end }}
# The init container adds and revokes users, and then the pod sleeps. Unlike a Job, this runs again at each change and
# each rollback, and `helm --wait` waits for it. It also runs without any user, so that it revokes the last one.
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ $name }}}
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector: {matchLabels: {app: {{ $name }}}}
  template:
    metadata: {{ include "paxledger.podMetadata" (dict "root" . "app" $name) }}
    spec:
      {{- include "paxledger.pod" . | nindent 6 }}
      serviceAccountName: {{ $name }}
      terminationGracePeriodSeconds: 1
      initContainers:
        - name: add
          {{- include "paxledger.container" . | nindent 10 }}
          command:
            - bash
            - /scripts/add-users
            {{- range $arguments }}
            - {{ include "paxledger.literal" . }}
            {{- end }}
          env:
            - {name: RELEASE, value: {{ quote $release }}}
            - {name: MIRROR, value: {{ empty .Values.mirror.from | not | quote }}}
          resources: {requests: {cpu: 50m, memory: 32Mi}, limits: {memory: 256Mi}}
          volumeMounts: {{- include "paxledger.scriptMounts" . | nindent 12 }}
      containers:
        - name: done
          {{- include "paxledger.container" . | nindent 10 }}
          command: [sleep, infinity]
          resources: {requests: {cpu: 10m, memory: 32Mi}, limits: {memory: 32Mi}}
      volumes: {{- include "paxledger.scriptVolumes" $name | nindent 8 }}
---
{{- $files := .Files.Glob "files/{secrets.sh,add-users,make-certificates}" }}
{{ include "paxledger.scripts" (dict "name" $name "files" $files "secrets" $secrets) }}
