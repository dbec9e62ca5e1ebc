"""A Kubernetes with RBAC. Its control plane runs beside the guest, which is its only machine."""

from __future__ import annotations

import secrets
import shlex
import shutil
from pathlib import Path

import yaml

from harness.guest import Guest
from harness.images import build_image, build_pause_image
from harness.network import Network
from harness.paths import ROOT

FILES = Path(__file__).with_name("files")
VOLUMES = 30
# The etcd of conda-forge is too old for a mirror.
ETCD = f"""{shlex.quote(str(ROOT / "build/etcd/bin/etcd"))} --unsafe-no-fsync
    --{{listen,advertise}}-client-urls=https://10.0.0.254:2379
    --cert-file pki/etcd/server.crt --key-file pki/etcd/server.key
    --trusted-ca-file pki/etcd/ca.crt --client-cert-auth"""
API_SERVER = """kube-apiserver --{bind,advertise}-address=10.0.0.254
    --etcd-servers https://10.0.0.254:2379 --etcd-cafile pki/etcd/ca.crt
    --etcd-certfile pki/apiserver-etcd-client.crt --etcd-keyfile pki/apiserver-etcd-client.key
    --tls-cert-file pki/apiserver.crt --tls-private-key-file pki/apiserver.key
    --token-auth-file tokens --authorization-mode RBAC --service-cluster-ip-range 10.96.0.0/24
    --service-account-key-file pki/sa.pub --service-account-signing-key-file pki/sa.key
    --service-account-issuer test --kubelet-preferred-address-types InternalIP"""
CLIENT = "--kubeconfig .kube/config --leader-elect=false --secure-port 0"
CONTROLLERS = f"""kube-controller-manager {CLIENT} --root-ca-file pki/ca.crt
    --node-monitor-grace-period 20m --flex-volume-plugin-dir plugins"""


def start_kubernetes(guest: Guest) -> None:
    """Start it, unless a kept guest has it. The folder of the network gets a copy of deploy/."""
    network = guest.network
    shutil.copytree(ROOT / "deploy", network.folder / "deploy", dirs_exist_ok=True)
    if network.is_running("apiserver"):
        return
    shutil.copytree(FILES, network.folder, dirs_exist_ok=True)
    _start_control_plane(network)
    guest.copy(FILES, "/root")
    guest.copy(network.folder / ".kube/config", "/root/kubeconfig")
    guest.install_python_package()
    guest.run("install -D -t /etc/cni/net.d pods.conflist")
    guest.run("install -D containerd.toml /etc/containerd/config.toml; systemctl start containerd")
    for archive in (build_image(network), build_pause_image(network)):
        guest.copy(archive, "/root/image.tar")
        guest.run("ctr --namespace k8s.io images import image.tar", timeout=600)
    guest.run(f"mkdir -p -m 700 /volumes/{{1..{VOLUMES}}}/lost+found /etc/kubernetes/manifests")
    network.run("kubectl apply -f storage-class.yaml -f -", stdin=_volumes())
    start_kubelet(guest)


def use_namespace(network: Network, name: str) -> None:
    """Make it the current one, and create it if it is missing."""
    network.run(f"kubectl get namespace {name} || kubectl create namespace {name}")
    network.run(f"kubectl config set-context --current --namespace {name}")


def start_kubelet(guest: Guest) -> None:
    """Run this after each boot."""
    guest.run("modprobe -a br_netfilter nf_conntrack overlay; sysctl -q net.ipv4.ip_forward=1")
    guest.run("systemctl start containerd")
    for program, options in (
        ("kubelet", "--config /root/kubelet.yaml --node-ip 10.0.0.1 --housekeeping-interval 60s"),
        ("kube-proxy", "--cluster-cidr 10.244.0.0/24 --iptables-min-sync-period 5s"),
    ):
        # Fewer garbage collections leave more of the emulated core to the pods.
        service = f"systemd-run --unit {program} --setenv GOGC=800"
        guest.run(f"{service} {program} --kubeconfig /root/kubeconfig {options}")
    guest.network.until("kubectl wait node/m1 --for condition=Ready", timeout=400)


def _start_control_plane(network: Network) -> None:
    token = secrets.token_hex(16)
    (network.folder / "tokens").write_text(f"{token},admin,admin,system:masters\n")
    network.run('echo "certificatesDir: $PWD/pki" >>kubeadm.yaml')
    network.run("kubeadm init phase certs all --config kubeadm.yaml")
    for setting in (
        "set-cluster test --server https://10.0.0.254:6443",
        "set-cluster test --certificate-authority pki/ca.crt --embed-certs",
        f"set-credentials admin --token {token}",
        "set-context test --cluster test --user admin --namespace default",
        "use-context test",
    ):
        network.run(f"kubectl config {setting}")
    network.spawn("etcd", " ".join(ETCD.split()))
    network.spawn("apiserver", " ".join(API_SERVER.split()))
    network.until("kubectl get --raw /readyz", timeout=200)
    network.spawn("controllers", " ".join(CONTROLLERS.split()))
    network.spawn("scheduler", f"kube-scheduler {CLIENT}")
    network.spawn("names", "./publish-names")
    for pods_or_services in ("10.244.0.0/24", "10.96.0.0/24"):
        network.run(f"ip route add {pods_or_services} via 10.0.0.1")


def _volumes() -> str:
    """They have the type `local`, because the kubelet does not apply fsGroup to `hostPath`."""
    anywhere = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}
    return yaml.safe_dump_all(
        {
            "apiVersion": "v1",
            "kind": "PersistentVolume",
            "metadata": {"name": f"volume-{number}"},
            "spec": {
                "storageClassName": "local",
                "capacity": {"storage": "100Gi"},
                "accessModes": ["ReadWriteOnce"],
                "local": {"path": f"/volumes/{number}"},
                "nodeAffinity": {"required": {"nodeSelectorTerms": [anywhere]}},
            },
        }
        for number in range(1, VOLUMES + 1)
    )
