# Hourly backups of the cluster of kubernetes.yaml (docs/guide/backup.md).
# scripts/render-manifests writes this file from deploy/helm/paxledger.
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: paxledger-backup
  annotations: {helm.sh/resource-policy: keep}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: "100Gi"}}
---
# Scale it to 1 to read the files with `kubectl exec`, and back to 0 to release the volume.
apiVersion: apps/v1
kind: Deployment
metadata: {name: paxledger-backup-files}
spec:
  replicas: 0
  selector: {matchLabels: {app: paxledger-backup-files}}
  template:
    metadata: {"labels":{"app":"paxledger-backup-files"}}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 900
        runAsGroup: 900
        fsGroup: 900
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      terminationGracePeriodSeconds: 1
      containers:
        - name: files
          image: paxledger:0.7.0
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, readOnlyRootFilesystem: true}
          workingDir: /var/backups/paxledger
          command: [sleep, infinity]
          resources: {requests: {cpu: 10m, memory: 32Mi}, limits: {memory: 2Gi}}
          volumeMounts: [{name: backups, mountPath: /var/backups/paxledger, readOnly: true}]
      volumes: [{name: backups, persistentVolumeClaim: {claimName: paxledger-backup}}]
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: paxledger-backup}
spec:
  schedule: "17 * * * *"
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
        metadata: {"labels":{"app":"paxledger-backup"}}
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 900
            runAsGroup: 900
            fsGroup: 900
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: backup
              image: paxledger:0.7.0
              terminationMessagePolicy: FallbackToLogsOnError
              securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, readOnlyRootFilesystem: true}
              workingDir: /run/paxledger
              env: [{name: KEEP, value: "4"}, {name: NEW_AFTER, value: "7d"}]
              command: [sh, -euc]
              args:
                - |
                  install -m 600 /etc/paxledger/cluster.yaml .
                  install -D -m 600 -t data /etc/paxledger/node-1.key
                  [ ! -e /etc/paxledger/nodes.yaml ] || install -m 600 /etc/paxledger/nodes.yaml data
                  exec paxledger backup /var/backups/paxledger --history --keep "$KEEP" --new-after "$NEW_AFTER"
              resources:
                limits:
                  memory: 2Gi
                requests:
                  cpu: 100m
                  memory: 256Mi
              volumeMounts:
                - {name: backups, mountPath: /var/backups/paxledger}
                - {name: run, mountPath: /run/paxledger}
                - {name: temporary, mountPath: /var/tmp}
                - {name: secret, mountPath: /etc/paxledger, readOnly: true}
          volumes:
            - {name: backups, persistentVolumeClaim: {claimName: paxledger-backup}}
            - {name: run, emptyDir: {medium: Memory}}
            - {name: temporary, emptyDir: {}}
            # The key of one node makes it an administrator. It gets no second one, with which it could sign for a majority.
            - name: secret
              secret:
                secretName: "paxledger"
                optional: true  # nodes.yaml exists only after a key was renewed.
                items:
                  - {key: cluster.yaml, path: cluster.yaml}
                  - {key: nodes.yaml, path: nodes.yaml}
                  - {key: node-1.key, path: node-1.key}
