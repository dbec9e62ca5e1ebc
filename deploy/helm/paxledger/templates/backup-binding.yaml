{{- define "paxledger.backupBinding" -}}
{{ include "paxledger.pod" . }}
restartPolicy: Never
containers:
  - name: bind
    {{- include "paxledger.container" . | nindent 4 }}
    command: [test, -w, /var/backups/paxledger]
    resources: {requests: {cpu: 10m, memory: 32Mi}, limits: {memory: 32Mi}}
    volumeMounts: [{name: backups, mountPath: /var/backups/paxledger}]
volumes: [{name: backups, persistentVolumeClaim: {claimName: {{ .Release.Name }}-backup}}]
{{- end }}
{{- if .Values.backups.enabled }}
{{- $pod := include "paxledger.backupBinding" . }}
{{- $metadata := include "paxledger.podMetadata" (dict "root" .) }}
# Many storage classes bind a claim only for its first pod, so `helm --wait` would wait until the first backup.
# A Job cannot be changed, so its name follows from its content.
apiVersion: batch/v1
kind: Job
metadata: {name: {{ .Release.Name }}-backup-bind-{{ print $metadata $pod | sha256sum | trunc 8 }}}
spec:
  template:
    metadata: {{ $metadata }}
    spec: {{- nindent 6 $pod }}
{{- end }}
