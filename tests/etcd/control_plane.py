"""A Kubernetes on Paxledger: controllers, encrypted Secrets, 100 node Leases and a second team.

It has no kubelet and no scheduler, so Pods stay pending.
"""

from __future__ import annotations

import base64
import contextlib
import hashlib
import itertools
import json
import os
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from cluster import COMMAND, Cluster
from etcd_front import Front
from kube_apiserver import PROGRAMS, ApiServer
from outside import run
from waiting import wait_until

LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
TEAM = "/api/v1/namespaces/team"
NODES = 100


class ControlPlane:
    def __init__(self, folder: Path, stack: contextlib.ExitStack) -> None:
        self.folder = folder
        self.cluster = Cluster(folder / "store", 1)
        stack.callback(self.cluster.close)
        self.cluster.start()
        self._front = Front(self.cluster)
        stack.callback(self._front.close)
        self._front.start()

        self._write_keys("first")
        flags = (
            f"--encryption-provider-config={folder / 'keys.json'}",
            "--service-cluster-ip-range=10.96.0.0/16",
        )
        self._api = stack.enter_context(ApiServer(folder / "api", self._front.url, *flags))
        self._connection = stack.enter_context(contextlib.closing(self._api.connect()))
        self._lock = threading.RLock()
        self.environment = {
            **os.environ,
            "PATH": os.pathsep.join([str(COMMAND.parent), str(PROGRAMS), os.environ["PATH"]]),
            "KUBECONFIG": str(self._api.kubeconfig),
            "KUBECACHEDIR": str(folder / "cache"),
        }
        stack.enter_context(self._controllers())

        self.call("POST", "/api/v1/namespaces", {"metadata": {"name": "team"}})
        self._team_versions: dict[str, str] = {}
        self._leases = [
            self.call("POST", LEASES, {"metadata": {"name": f"node-{n}"}}) for n in range(NODES)
        ]
        wait_until(
            "the controllers run",
            lambda: self.call("GET", f"{TEAM}/serviceaccounts/default"),
            180,
            0.5,
        )
        stack.enter_context(_repeating(self._renew_lease, 10 / NODES))
        stack.enter_context(_repeating(self._work_as_team, 1))

    def call(self, method: str, path: str, body: Any = None) -> Any:
        with self._lock:
            status, answer = self._api.request(self._connection, method, path, body)
        assert status < 300, f"{method} {path}: {answer[:1000]!r}"
        return json.loads(answer)

    def shell(self, line: str, **options: Any) -> str:
        """Runs a line in which kubectl and paxledger find this cluster."""
        return run(
            "bash",
            "-o",
            "pipefail",
            "-ec",
            line,
            cwd=self.cluster.root,
            env=self.environment,
            timeout=400,
            **options,
        )

    def revision(self) -> int:
        return self.cluster.json("scan", "--count")["revision"]

    def restart_with_keys(self, *names: str) -> None:
        with self._lock:
            self._api.stop()
            self._connection.close()
            self._write_keys(*names)
            self._api.start(self._front.url)

    def rewrite_secrets(self) -> None:
        with self._lock:
            self.shell("kubectl get secrets -A -o json | kubectl replace -f -")

    def check_team(self) -> None:
        """Its objects are as it has last written them, and what it deleted is gone."""
        with self._lock:
            items = self.call("GET", f"{TEAM}/configmaps?labelSelector=team")["items"]
            found = {
                each["metadata"]["name"]: each["metadata"]["resourceVersion"] for each in items
            }
            assert found and found == self._team_versions
            assert self.call("GET", f"{TEAM}/secrets")["items"] == []

    def _write_keys(self, *names: str) -> None:
        keys = [
            {
                "name": name,
                "secret": base64.b64encode(hashlib.sha256(name.encode()).digest()).decode(),
            }
            for name in names
        ]
        configuration = {
            "apiVersion": "apiserver.config.k8s.io/v1",
            "kind": "EncryptionConfiguration",
            "resources": [{"resources": ["secrets"], "providers": [{"aesgcm": {"keys": keys}}]}],
        }
        (self.folder / "keys.json").write_text(json.dumps(configuration))

    @contextlib.contextmanager
    def _controllers(self) -> Iterator[None]:
        # It still renews its Lease every 2 s, but outlasts a slow machine.
        flags = ("--leader-elect-lease-duration=10m", "--leader-elect-renew-deadline=9m")
        with self._api.start_controllers(*flags) as process:
            yield
            process.check()

    def _renew_lease(self, turn: int) -> None:
        node = turn % NODES
        spec = {"renewTime": time.strftime("%Y-%m-%dT%H:%M:%S.000000Z", time.gmtime())}
        self._leases[node] = self.call(
            "PUT", f"{LEASES}/node-{node}", {**self._leases[node], "spec": spec}
        )

    def _work_as_team(self, turn: int) -> None:
        name = f"work-{turn // 4}"
        body = {"metadata": {"name": name, "labels": {"team": "b"}}, "data": {"turn": str(turn)}}
        with self._lock:
            if name in self._team_versions:
                written = self.call("PUT", f"{TEAM}/configmaps/{name}", body)
            else:
                written = self.call("POST", f"{TEAM}/configmaps", body)
                self.call("POST", f"{TEAM}/secrets", {"metadata": {"name": "leaked"}})
                self.call("DELETE", f"{TEAM}/secrets/leaked")
            self._team_versions[name] = written["metadata"]["resourceVersion"]


@contextlib.contextmanager
def _repeating(step: Callable[[int], None], seconds: float) -> Iterator[None]:
    finished = threading.Event()

    def repeat() -> None:
        turns = itertools.count()
        while not finished.wait(seconds):
            step(next(turns))

    with ThreadPoolExecutor(1) as pool:
        work = pool.submit(repeat)
        try:
            yield
        finally:
            finished.set()
        work.result()
