# Three nodes. They wait for the secret `paxledger`, which deploy/kubernetes-found makes once.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: paxledger}
spec:
  serviceName: paxledger
  replicas: 3
  ordinals: {start: 1}
  podManagementPolicy: Parallel  # a node is ready once a majority runs
  selector: {matchLabels: {app: paxledger}}
  template:
    metadata: {labels: {app: paxledger}}
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: paxledger}}}
      automountServiceAccountToken: false
      securityContext:
        {runAsNonRoot: true, runAsUser: 900, runAsGroup: 900, fsGroup: 900, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: paxledger
          image: paxledger:0.5.0
          command: [sh, -euc]
          args:
            - |
              node=${HOSTNAME##*-}
              # On a full volume, the node starts with the file that it has.
              update() {
                cmp -s "/etc/paxledger/$1" "$2/$1" ||
                  { install -D -m 600 "/etc/paxledger/$1" "$2/$1.new" && sync "$2/$1.new" && mv "$2/$1.new" "$2/$1"; } ||
                  { [ -s "$2/$1" ] && echo "warning: cannot update $1; using the old one" >&2; }
              }
              update cluster.yaml .
              update http.token data
              # Those on the volume may be newer than the secret.
              for file in "node-$node.key" nodes.yaml; do
                [ -s "data/$file" ] || [ ! -e "/etc/paxledger/$file" ] || update "$file" data || [ -e "data/node-$node" ]
              done
              chmod 600 "data/node-$node.key" data/http.token  # fsGroup opens them at each mount
              # deploy/kubernetes-restore brings the directory.
              while [ -e /etc/paxledger/restoring ] && [ ! -e "data/node-$node" ]; do sleep 1; done
              found=
              [ -e "data/node-$node" ] || found=$(cat /etc/paxledger/found 2>/dev/null || true)
              exec paxledgerd --bind :: --node "$node" $found
          ports:
            - {name: http, containerPort: 7301}
          startupProbe:  # a node reads its snapshot before it listens
            {httpGet: {path: /livez, port: http}, periodSeconds: 5, failureThreshold: 720}
          livenessProbe: {httpGet: {path: /livez, port: http}, periodSeconds: 10, failureThreshold: 30}
          readinessProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 5}
          # Allows 496 MiB of data (docs/guide/memory.md). Without a limit, a node counts on the whole machine.
          resources: {requests: {cpu: "1", memory: 2Gi}, limits: {memory: 2Gi}}
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, readOnlyRootFilesystem: true}
          volumeMounts:
            - {name: data, mountPath: /var/lib/paxledger}
            - {name: secret, mountPath: /etc/paxledger, readOnly: true}
      volumes:
        - {name: secret, secret: {secretName: paxledger}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 20Gi}}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: paxledger}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: paxledger}}}
---
# For Prometheus, which finds the pods by it.
apiVersion: v1
kind: Service
metadata: {name: paxledger}
spec: {clusterIP: None, selector: {app: paxledger}, ports: [{name: http, port: 7301}]}
---
# The nodes find each other by the names of these Services.
apiVersion: v1
kind: Service
metadata: {name: paxledger-1}
spec:
  selector: {statefulset.kubernetes.io/pod-name: paxledger-1}
  publishNotReadyAddresses: true
  ports: [{name: client, port: 7101}, {name: peer, port: 7201}]
---
apiVersion: v1
kind: Service
metadata: {name: paxledger-2}
spec:
  selector: {statefulset.kubernetes.io/pod-name: paxledger-2}
  publishNotReadyAddresses: true
  ports: [{name: client, port: 7101}, {name: peer, port: 7201}]
---
apiVersion: v1
kind: Service
metadata: {name: paxledger-3}
spec:
  selector: {statefulset.kubernetes.io/pod-name: paxledger-3}
  publishNotReadyAddresses: true
  ports: [{name: client, port: 7101}, {name: peer, port: 7201}]
---
# Two etcd fronts. They wait for the secret `paxledger-etcd`, which deploy/kubernetes-found-etcd makes once.
apiVersion: apps/v1
kind: Deployment
metadata: {name: paxledger-etcd}
spec:
  replicas: 2
  selector: {matchLabels: {app: paxledger-etcd}}
  template:
    metadata: {labels: {app: paxledger-etcd}}
    spec:
      topologySpreadConstraints:
        - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: paxledger-etcd}}}
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        {runAsNonRoot: true, runAsUser: 900, runAsGroup: 900, fsGroup: 900, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: front
          image: paxledger:0.5.0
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
          livenessProbe: {httpGet: {path: /livez, port: metrics}, periodSeconds: 10, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /readyz, port: metrics}, periodSeconds: 5, timeoutSeconds: 10}
          resources: {requests: {cpu: 250m, memory: 256Mi}, limits: {memory: 2Gi}}
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, readOnlyRootFilesystem: true}
          volumeMounts:
            - {name: run, mountPath: /run/paxledger-etcd}
            - {name: temporary, mountPath: /var/tmp}  # a snapshot waits there
            - {name: secret, mountPath: /etc/paxledger-etcd, readOnly: true}
      volumes:
        - {name: run, emptyDir: {medium: Memory}}
        - {name: temporary, emptyDir: {}}
        - {name: secret, secret: {secretName: paxledger-etcd}}
---
apiVersion: v1
kind: Service
metadata: {name: paxledger-etcd}
spec: {selector: {app: paxledger-etcd}, ports: [{name: client, port: 2379}, {name: metrics, port: 2381}]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: paxledger-etcd}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow  # fronts that wait for their secret must not block a drain
  selector: {matchLabels: {app: paxledger-etcd}}
