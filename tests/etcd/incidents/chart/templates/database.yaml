apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec:
  storageClassName: "{{ .Values.storageClass }}"
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 1Gi}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector:
    matchLabels: {app: db}
  template:
    metadata:
      labels: {app: db}
    spec:
      terminationGracePeriodSeconds: 2
      containers: [{name: db, image: "db:1"}]
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: data}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: hook
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation{{ if not .Values.keepHook }},hook-succeeded{{ end }}
spec:
  template:
    spec:
      restartPolicy: Never
      containers: [{name: migrate, image: "web:{{ .Values.version }}"}]
