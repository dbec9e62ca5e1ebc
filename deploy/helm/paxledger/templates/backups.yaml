{{- if .Values.backups.enabled }}
{{- $name := print .Release.Name "-backup" }}
{{- $_ := include "paxledger.amount" (list "backups.newAfter" .Values.backups.newAfter) }}
{{- if gt (int .Values.backups.keep) 100000 }}
  {{- fail "backups.keep can be at most 100000" }}
{{- end }}
apiVersion: batch/v1
kind: CronJob
metadata: {name: {{ $name }}}
spec:
  schedule: {{ quote .Values.backups.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A run that could not reach the cluster is repeated. These exit codes need an operator, and a retry would hide them.
      backoffLimit: 6
      podFailurePolicy:
        rules:
          - action: FailJob
            onExitCodes: {containerName: backup, operator: In, values: [2, 6, 7, 8]}
      activeDeadlineSeconds: 43200
      template:
        metadata: {{ include "paxledger.podMetadata" (dict "root" . "app" $name) }}
        spec:
          restartPolicy: Never
          {{- include "paxledger.pod" . | nindent 10 }}
          containers:
            - name: backup
              {{- include "paxledger.container" . | nindent 14 }}
              workingDir: /run/paxledger
              env: [{name: KEEP, value: {{ int .Values.backups.keep | quote }}}, {name: NEW_AFTER, value: {{ quote .Values.backups.newAfter }}}]
              command: [sh, -euc]
              args:
                - |
                  install -m 600 /etc/paxledger/cluster.yaml .
                  install -D -m 600 -t data /etc/paxledger/node-1.key
                  [ ! -e /etc/paxledger/nodes.yaml ] || install -m 600 /etc/paxledger/nodes.yaml data
                  exec paxledger backup /var/backups/paxledger --history --keep "$KEEP" --new-after "$NEW_AFTER"
              resources: {{- toYaml .Values.backups.resources | nindent 16 }}
              volumeMounts:
                - {name: backups, mountPath: /var/backups/paxledger}
                - {name: run, mountPath: /run/paxledger}
                - {name: temporary, mountPath: /var/tmp}
                - {name: secret, mountPath: /etc/paxledger, readOnly: true}
          volumes:
            - {name: backups, persistentVolumeClaim: {claimName: {{ $name }}}}
            - {name: run, emptyDir: {medium: Memory}}
            - {name: temporary, emptyDir: {}}
            # The key of one node makes it an administrator. It gets no second one, with which it could sign for a majority.
            - name: secret
              secret:
                secretName: {{ quote .Release.Name }}
                optional: true  # nodes.yaml exists only after a key was renewed.
                items:
                  - {key: cluster.yaml, path: cluster.yaml}
                  - {key: nodes.yaml, path: nodes.yaml}
                  - {key: node-1.key, path: node-1.key}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}
  annotations: {helm.sh/resource-policy: keep}
spec: {{- include "paxledger.claim" .Values.backups.storage | nindent 2 }}
---
# Scale it to 1 to read the files with `kubectl exec`, and back to 0 to release the volume.
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ $name }}-files}
spec:
  {{- /* While it is scaled up, the field belongs to kubectl, and Helm 4 would refuse an upgrade that sets it. */}}
  {{- if not (lookup "apps/v1" "Deployment" .Release.Namespace (print $name "-files") | dig "spec" "replicas" 0) }}
  replicas: 0
  {{- end }}
  selector: {matchLabels: {app: {{ $name }}-files}}
  template:
    metadata: {{ include "paxledger.podMetadata" (dict "root" . "app" (print $name "-files")) }}
    spec:
      {{- include "paxledger.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: 1
      containers:
        - name: files
          {{- include "paxledger.container" . | nindent 10 }}
          workingDir: /var/backups/paxledger
          command: [sleep, infinity]
          resources: {requests: {cpu: 10m, memory: 32Mi}, limits: {memory: 2Gi}}
          volumeMounts: [{name: backups, mountPath: /var/backups/paxledger, readOnly: true}]
      volumes: [{name: backups, persistentVolumeClaim: {claimName: {{ $name }}}}]
{{- end }}
