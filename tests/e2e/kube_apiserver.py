"""kube-apiserver on loopback, for the tests of the etcd front and for its benchmark."""

from __future__ import annotations

import contextlib
import http.client
import json
import secrets
import ssl
import subprocess
from pathlib import Path
from typing import Any

from ports import PortBlock
from waiting import scaled, wait_until

PROGRAMS = Path(__file__).resolve().parents[2] / "build/etcd/kubernetes/bin"


class ApiServer:
    """Runs during its `with` block, with its files in `folder` and its objects at `etcd_urls`."""

    def __init__(self, folder: Path, etcd_urls: str, *flags: str) -> None:
        assert PROGRAMS.exists(), f"there is no {PROGRAMS}; scripts/install-kubernetes makes it"
        folder.mkdir()
        self.folder = folder
        self.kubeconfig = folder / "kubeconfig"
        self._etcd_urls, self._flags = etcd_urls, flags
        self._token = secrets.token_hex(16)
        self._certificate = folder / "apiserver.crt"
        self._exit = contextlib.ExitStack()

    def _write_files(self, url: str) -> None:
        key = ("openssl", "genrsa", "-out", self.folder / "accounts.key", "2048")
        subprocess.run(key, check=True, capture_output=True)
        (self.folder / "tokens.csv").write_text(f"{self._token},admin,1,system:masters\n")
        cluster = {"server": url, "certificate-authority": str(self._certificate)}
        configuration = {
            "apiVersion": "v1",
            "kind": "Config",
            "current-context": "test",
            "clusters": [{"name": "test", "cluster": cluster}],
            "users": [{"name": "test", "user": {"token": self._token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
        }
        self.kubeconfig.write_text(json.dumps(configuration))

    def __enter__(self) -> ApiServer:
        with contextlib.ExitStack() as stack:
            self.port = stack.enter_context(contextlib.closing(PortBlock())).take()
            url = f"https://127.0.0.1:{self.port}"
            self._write_files(url)
            stack.callback(self.stop)
            self.start(self._etcd_urls)
            self._exit = stack.pop_all()
        return self

    def start(self, etcd_urls: str) -> None:
        """Also again after `stop`, at the same address."""
        command = [
            *("setpriv", "--pdeathsig", "KILL", str(PROGRAMS / "kube-apiserver")),
            *("--bind-address=127.0.0.1", f"--secure-port={self.port}"),
            *("--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none"),
            *("--cert-dir=.", "--token-auth-file=tokens.csv", "--authorization-mode=RBAC"),
            "--service-account-key-file=accounts.key",
            "--service-account-signing-key-file=accounts.key",
            f"--service-account-issuer=https://127.0.0.1:{self.port}",
            "--service-cluster-ip-range=10.96.0.0/24",
            f"--etcd-servers={etcd_urls}",
            *self._flags,
        ]
        with (self.folder / "log").open("ab") as log:
            self.process = subprocess.Popen(
                command, cwd=self.folder, stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )
        wait_until(f"kube-apiserver is ready; see {self.folder}", self._ready, 120, 0.2)

    def stop(self) -> None:
        self.process.kill()
        self.process.wait()

    def __exit__(self, *exception: object) -> None:
        self._exit.close()

    def _ready(self) -> bool:
        if self.process.poll() is not None:
            raise RuntimeError(f"kube-apiserver has ended:\n{self.log_text()[-4000:]}")
        with contextlib.closing(self.connect()) as connection:
            paths = ("/readyz", "/api/v1/namespaces/default")
            return all(self.request(connection, "GET", path)[0] == 200 for path in paths)

    def connect(self) -> http.client.HTTPSConnection:
        context = ssl.create_default_context(cafile=self._certificate)
        return http.client.HTTPSConnection(
            "127.0.0.1", self.port, timeout=scaled(70), context=context
        )

    def request(
        self, connection: http.client.HTTPSConnection, method: str, path: str, body: Any = None
    ) -> tuple[int, bytes]:
        """The status and the body of the answer."""
        headers = {"Authorization": f"Bearer {self._token}", "Content-Type": "application/json"}
        connection.request(method, path, None if body is None else json.dumps(body), headers)
        response = connection.getresponse()
        return response.status, response.read()

    def log_text(self) -> str:
        return (self.folder / "log").read_text(errors="replace")
