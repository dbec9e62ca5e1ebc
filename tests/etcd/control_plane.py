"""A Kubernetes with its controllers, on Paxledger or on three members of etcd with a mirror.

It has no kubelet and no scheduler, so Pods stay pending unless a test adds a `FakeNode`.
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
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from cluster import COMMAND, Cluster
from etcd_front import Front
from kube_apiserver import PROGRAMS, ApiServer
from mirrored_etcd import MirroredEtcd
from outside import run
from steady_client import SteadyClient, Use

LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
TEAM = "/api/v1/namespaces/team"
NODES = 100
# A server is killed when the thread that started it ends. This thread outlives those of incidents.
_STARTER = ThreadPoolExecutor(1)
ON_ETCD = bool(os.environ.get("PAXLEDGER_INCIDENTS_ON_ETCD"))


class ControlPlane:
    """`encrypted` has the kinds that kube-apiserver encrypts. `flags` are for the controllers."""

    def __init__(
        self,
        folder: Path,
        stack: contextlib.ExitStack,
        *flags: str,
        encrypted: Sequence[str] = ("secrets",),
        on_etcd: bool = ON_ETCD,
    ) -> None:
        self.folder = folder
        self.mirror = MirroredEtcd(folder, stack, members=3) if on_etcd else None
        self.into_etcd = "--into-etcd" if on_etcd else ""  # An undo needs this option.
        if self.mirror:
            self.cluster, self._store_urls = self.mirror.cluster, self.mirror.store.urls
        else:
            self.cluster = Cluster(folder / "store", 1)
            stack.callback(self.cluster.close)
            self.cluster.start()
            front = Front(self.cluster)
            stack.callback(front.close)
            front.start()
            self._store_urls = front.url

        self.encrypted = encrypted
        options = ["--service-cluster-ip-range=10.96.0.0/16"]
        if encrypted:
            self._write_keys("first")
            options.append(f"--encryption-provider-config={folder / 'keys.json'}")
        self.api = stack.enter_context(ApiServer(folder / "api", self._store_urls, *options))
        self._connection = stack.enter_context(contextlib.closing(self.api.connect()))
        self._lock = threading.RLock()
        self.environment = {
            **{name: value for name, value in os.environ.items() if not name.startswith("HELM_")},
            "PATH": os.pathsep.join([str(COMMAND.parent), str(PROGRAMS), os.environ["PATH"]]),
            "KUBECONFIG": str(self.api.kubeconfig),
            "KUBECACHEDIR": str(folder / "cache"),
        }
        self._flags = flags
        self._controllers = self.api.start_controllers(*flags)
        stack.callback(self._stop_controllers)
        if self.mirror:
            self.mirror.follow()

    def request(self, method: str, path: str, body: Any = None) -> tuple[int, bytes]:
        with self._lock:
            return self.api.request(self._connection, method, path, body)

    def call(self, method: str, path: str, body: Any = None) -> Any:
        status, answer = self.request(method, path, body)
        assert status < 300, f"{method} {path}: {answer[:1000]!r}"
        return json.loads(answer)

    def attempt(self, method: str, path: str, body: Any = None) -> bool:
        """Makes a write that fails if the object has changed or gone meanwhile."""
        status, answer = self.request(method, path, body)
        assert status < 300 or status in (404, 409), f"{method} {path}: {answer[:1000]!r}"
        return status < 300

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
        """Returns the newest revision. Afterwards, a mirror has it too."""
        if self.mirror:
            return self.mirror.revision()
        return self.cluster.json("scan", "--count")["revision"]

    def restart_with_keys(self, *names: str) -> None:
        with self._lock:
            self.api.stop()
            self._connection.close()
            self._write_keys(*names)
            self.api.start(self._store_urls)

    def restart_controllers(self, *more_flags: str) -> None:
        self._stop_controllers()
        started = _STARTER.submit(self.api.start_controllers, *self._flags, *more_flags)
        self._controllers = started.result()

    def add_steady_client(self, stack: contextlib.ExitStack, growth_max: Use | None = None) -> None:
        """On etcd, any error of a further client, any alarm, or much growth fails the test."""
        if self.mirror:
            stack.enter_context(SteadyClient(self.mirror.store.servers, growth_max))

    def _stop_controllers(self) -> None:
        self._controllers.check()
        self._controllers.stop()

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
            "resources": [{"resources": self.encrypted, "providers": [{"aesgcm": {"keys": keys}}]}],
        }
        (self.folder / "keys.json").write_text(json.dumps(configuration))


class BusyControlPlane(ControlPlane):
    """It has encrypted Secrets, 100 node Leases, and a second team that keeps writing."""

    def __init__(self, folder: Path, stack: contextlib.ExitStack) -> None:
        # The controllers still renew their Lease every 2 s, but outlast a slow machine.
        flags = ("--leader-elect-lease-duration=10m", "--leader-elect-renew-deadline=9m")
        super().__init__(folder, stack, *flags)
        self.call("POST", "/api/v1/namespaces", {"metadata": {"name": "team"}})
        self._team_versions: dict[str, str] = {}
        self._leases = [
            self.call("POST", LEASES, {"metadata": {"name": f"node-{n}"}}) for n in range(NODES)
        ]
        stack.enter_context(repeating(self._renew_lease, 10 / NODES))
        stack.enter_context(repeating(self._work_as_team, 1))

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
def repeating(step: Callable[[int], None], seconds: float) -> Iterator[None]:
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
