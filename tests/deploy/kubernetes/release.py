"""A cluster on Kubernetes, and the steps of the guides that the chart and the manifests share."""

from __future__ import annotations

import contextlib
import json
import re
from collections.abc import Iterator

import yaml

from harness.guide import Guide
from harness.images import IMAGE
from harness.network import Network

GUIDE = Guide("kubernetes.md")
# The default timing is too short for nodes that share one emulated core with the kubelet.
TIMING = {"heartbeat": "1s", "election_timeout": "6s", "resend": "3s"}
SLOW = f"--set-json 'settings.timing={json.dumps(TIMING)}'"


class Release:
    """The cluster of this name in the current namespace."""

    def __init__(self, network: Network, name: str) -> None:
        self._network, self._name = network, name

    def adapt(self, text: str) -> str:
        """Fill this name and the image into a text of a guide."""
        text = re.sub(r"\bledger\b|\bpaxledger(?=-(\d|backup))", self._name, text)
        return text.replace("REGISTRY/", "").replace("YOUR-IMAGE", IMAGE)

    def follow(self, part: str, more: str = "", guide: Guide = GUIDE) -> str:
        """Run the command of the guide that contains `part`, with further arguments."""
        return self._network.run(f"{self.adapt(guide.command(part))} {more}", timeout=900)

    @contextlib.contextmanager
    def forwarding(self, part: str) -> Iterator[None]:
        """Run a `kubectl port-forward` of the guide."""
        command = self.adapt(GUIDE.command(part))
        self._network.spawn("forward", command)
        try:
            self._network.until(
                "ss --listening --tcp --numeric", f"127.0.0.1:{command.split()[-1]}"
            )
            yield
        finally:
            self._network.end("forward")

    def secret(self, suffix: str = "") -> dict[str, str]:
        """The entries of a Secret, in base64."""
        self._network.run(f"kubectl get secret {self._name}{suffix} -o json >secret.json")
        return json.loads((self._network.folder / "secret.json").read_text())["data"]

    def wait_healthy(self, survives: int = 1) -> str:
        """Wait until all nodes vote, and return the name of the cluster."""
        rollout = f"kubectl rollout status statefulset/{self._name} --timeout 10m"
        self._network.run(rollout, timeout=660)
        status = f"kubectl exec {self._name}-1 -- paxledger status --timeout 20s -o json"
        fields = """grep -oE '"(cluster":"[^"]+|survives":[0-9]+)'"""
        text = self._network.until(f"{status} | {fields}", f'"survives":{survives}', timeout=300)
        (name,) = set(re.findall(r'"cluster":"(.+)', text))
        return name

    def run_program(self, *, tight: bool = False) -> str:
        """Run the pod of the guide, and return its output. It borrows the Python of the guest."""
        pod = yaml.safe_load(self.adapt(GUIDE.block("kind: Pod")))
        spec = pod["spec"]
        if tight:
            spec["securityContext"]["fsGroup"] = 1000
            spec["volumes"][0]["secret"]["defaultMode"] = 0o400
        spec["volumes"].append({"name": "python", "hostPath": {"path": "/usr"}})
        (container,) = spec["containers"]
        container["workingDir"] = "/"
        container["volumeMounts"].append({"name": "python", "mountPath": "/usr", "readOnly": True})
        self._network.run("kubectl delete pod app --ignore-not-found")
        self._network.run("kubectl apply -f -", stdin=json.dumps(pod))
        self._network.until("kubectl get pod app", "Completed|Error", timeout=300)
        return self._network.run("kubectl logs app")

    def ask_front(self) -> str:
        """Read alice with etcdctl."""
        self.follow("for file in")
        with self.forwarding("port-forward service/ledger-etcd"):
            return self._network.until(GUIDE.command("etcdctl"))

    def fetch_backup(self) -> None:
        """Run the CronJob, and verify its file as newest.backup."""
        guide = Guide("backup.md", "Kubernetes")
        self.follow("member keys", guide=guide)
        self.follow("create job", guide=guide)
        state = self._network.until("kubectl get job backup-now", "Complete|Failed", timeout=300)
        assert "Complete" in state, self._network.run("kubectl logs job/backup-now")
        self.follow("--replicas 1", guide=guide)
        self.follow("rollout status", guide=guide)
        (name,) = re.findall(r"(\S+)\.backup$", self.follow("-- ls", guide=guide), re.M)
        self._network.run(self.adapt(guide.command("NAME.backup")).replace("NAME", name))
        self.follow("--replicas 0", guide=guide)
        self._network.run("paxledger verify newest.backup --keys cluster.pub")
