# A static pod that mirrors the etcd of a control plane of kubeadm (docs/guide/mirror.md).
# Copy it to /etc/kubernetes/manifests on one machine. --from counts at the first start; later, edit
# /var/lib/paxledger-mirror/cluster.yaml.
apiVersion: v1
kind: Pod
metadata: {name: paxledger-mirror, namespace: kube-system, labels: {app: paxledger-mirror}}
spec:
  hostNetwork: true  # etcd and the node both listen on the loopback interface of the machine.
  automountServiceAccountToken: false
  # Only root may read the certificates.
  securityContext: {runAsUser: 0, seccompProfile: {type: RuntimeDefault}}
  initContainers:
    - name: prepare
      image: &image paxledger:0.7.0
      command:
        - sh
        - -euc
        - >-
          test -e cluster.yaml ||
          paxledger mirror start --no-start --from https://127.0.0.1:2379
          --etcd-cacert /etc/kubernetes/pki/etcd/ca.crt
          --etcd-cert /etc/kubernetes/pki/etcd/healthcheck-client.crt
          --etcd-key /etc/kubernetes/pki/etcd/healthcheck-client.key
      securityContext: &confined
        {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, readOnlyRootFilesystem: true}
      volumeMounts: &mounts
        - {name: data, mountPath: /var/lib/paxledger}
        - {name: scratch, mountPath: /var/tmp}
        - {name: certificates, mountPath: /etc/kubernetes/pki/etcd, readOnly: true}
  containers:
    - name: node
      image: *image
      command: [paxledgerd]
      # The keys of etcd may take about a quarter of the limit (docs/reference/memory.md).
      resources: {requests: {cpu: 100m, memory: 256Mi}, limits: {memory: 2Gi}}
      securityContext: *confined
      volumeMounts: *mounts
    - name: mirror
      image: *image
      # After a promotion, `mirror run` ends at once. The shell stays, or Kubernetes would restart it for ever.
      command: [sh, -euc]
      args:
        - |
          trap 'kill $! && wait $! || true; exit 0' TERM
          while true; do
            paxledger mirror run & wait $!
            sleep 60 & wait $!
          done
      resources: {requests: {cpu: 50m, memory: 64Mi}, limits: {memory: 256Mi}}
      securityContext: *confined
      volumeMounts: *mounts
  volumes:
    - {name: data, hostPath: {path: /var/lib/paxledger-mirror, type: DirectoryOrCreate}}
    - {name: scratch, emptyDir: {}}
    # The whole folder is mounted, so that the pod sees renewed certificates.
    - {name: certificates, hostPath: {path: /etc/kubernetes/pki/etcd, type: Directory}}
