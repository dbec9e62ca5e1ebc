"""The chart and the manifests on a kubelet."""
