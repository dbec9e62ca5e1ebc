apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
clusterDNS: [10.0.0.254]
clusterDomain: cluster.local
staticPodPath: /etc/kubernetes/manifests
runtimeRequestTimeout: 10m
localStorageCapacityIsolation: false
