# Two etcd fronts. deploy/kubernetes-found-etcd makes their Secret, and applies this file.
# scripts/render-manifests writes this file from deploy/helm/paxledger.
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: paxledger-etcd}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow  # fronts that wait for their secret must not block a drain
  selector: {matchLabels: {app: paxledger-etcd}}
---
apiVersion: v1
kind: Service
metadata: {name: paxledger-etcd}
spec: {selector: {app: paxledger-etcd}, ports: [{name: client, port: 2379}, {name: metrics, port: 2381}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: paxledger-etcd}
spec:
  replicas: 2
  selector: {matchLabels: {app: paxledger-etcd}}
  template:
    metadata: {"labels":{"app":"paxledger-etcd"}}
    spec:
      topologySpreadConstraints:
        - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: paxledger-etcd}}}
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
        - name: front
          image: paxledger:0.7.0
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, readOnlyRootFilesystem: true}
          workingDir: /run/paxledger-etcd  # in memory, so that the front starts on a full disk
          command: [sh, -euc]
          args:
            - |
              install -m 600 /etc/paxledger-etcd/credentials .
              exec paxledger etcd --credentials credentials \
                --listen-client-urls https://0.0.0.0:2379 --listen-metrics-urls http://0.0.0.0:2381 \
                --cert-file /etc/paxledger-etcd/tls.crt --key-file /etc/paxledger-etcd/tls.key \
                --trusted-ca-file /etc/paxledger-etcd/ca.crt --client-cert-auth
          ports:
            - {name: metrics, containerPort: 2381}
          livenessProbe: {httpGet: {path: /livez, port: metrics}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /readyz, port: metrics}, periodSeconds: 5, timeoutSeconds: 10}
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 100m
              memory: 256Mi
          volumeMounts:
            - {name: run, mountPath: /run/paxledger-etcd}
            - {name: temporary, mountPath: /var/tmp}  # a snapshot waits there
            - {name: secret, mountPath: /etc/paxledger-etcd, readOnly: true}
      volumes:
        - {name: run, emptyDir: {medium: Memory}}
        - {name: temporary, emptyDir: {}}
        - {name: secret, secret: {secretName: paxledger-etcd}}
