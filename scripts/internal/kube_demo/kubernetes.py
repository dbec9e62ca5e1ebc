"""kube-apiserver and kube-controller-manager on loopback, on any store that has etcd's API."""

from __future__ import annotations

import contextlib
import http.client
import json
import secrets
import ssl
import subprocess
from pathlib import Path
from typing import Any, TypeVar

from .processes import ROOT, Process

PROGRAMS = ROOT / "build/etcd/kubernetes/bin"

Self = TypeVar("Self", bound="ApiServer")


class ApiServer:
    """Runs during its `with` block, with its files in `folder` and its objects at `etcd_urls`."""

    patience: float = 120  # The seconds that a start or a request may take.

    def __init__(self, folder: Path, etcd_urls: str, *flags: str, port: int) -> None:
        if not PROGRAMS.exists():
            raise RuntimeError(f"there is no {PROGRAMS}; scripts/install-kubernetes makes it")
        folder.mkdir()
        self.folder = folder
        self.port = port
        self.kubeconfig = folder / "kubeconfig"
        self._etcd_urls, self._flags = etcd_urls, flags
        self._token = secrets.token_hex(16)
        self._certificate = folder / "apiserver.crt"

    def __enter__(self: Self) -> Self:
        self._write_files()
        self.start(self._etcd_urls)
        return self

    def __exit__(self, *exception: object) -> None:
        self.stop()

    def start(self, etcd_urls: str) -> None:
        """Start it, also again after `stop`, and wait until it is ready."""
        command = [
            str(PROGRAMS / "kube-apiserver"),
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
        with contextlib.ExitStack() as on_failure:
            self.process = on_failure.enter_context(Process(command, self.folder / "log"))
            self.process.wait_until(
                lambda: self.has("/readyz") and self.has("/api/v1/namespaces/default"),
                self.patience,
            )
            on_failure.pop_all()

    def stop(self) -> None:
        """End it."""
        self.process.stop()

    def start_controllers(self, *flags: str) -> Process:
        """Start kube-controller-manager, and wait until it has worked on a namespace."""
        command = [
            str(PROGRAMS / "kube-controller-manager"),
            *("--kubeconfig=kubeconfig", "--bind-address=127.0.0.1", "--secure-port=0"),
            *("--root-ca-file=apiserver.crt", "--service-account-private-key-file=accounts.key"),
            "--flex-volume-plugin-dir=plugins",
            *flags,
        ]
        account = "/api/v1/namespaces/default/serviceaccounts/default"
        with contextlib.ExitStack() as on_failure:
            process = on_failure.enter_context(Process(command, self.folder / "controllers.log"))
            process.wait_until(lambda: self.has(account), self.patience)
            on_failure.pop_all()
        return process

    def connect(self) -> http.client.HTTPSConnection:
        """Return a connection for `request`."""
        context = ssl.create_default_context(cafile=self._certificate)
        return http.client.HTTPSConnection(
            "127.0.0.1", self.port, timeout=self.patience, context=context
        )

    def login(self) -> dict[str, str]:
        """Return the header that makes a request one of the administrator."""
        return {"Authorization": f"Bearer {self._token}"}

    def send(
        self, connection: http.client.HTTPSConnection, method: str, path: str, body: Any = None
    ) -> http.client.HTTPResponse:
        """Send a request as the administrator. The body of a PATCH is a merge patch."""
        media = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {**self.login(), "Content-Type": media}
        connection.request(method, path, None if body is None else json.dumps(body), headers)
        return connection.getresponse()

    def request(
        self, connection: http.client.HTTPSConnection, method: str, path: str, body: Any = None
    ) -> tuple[int, bytes]:
        """Send a request, and return the status and the body of the answer."""
        response = self.send(connection, method, path, body)
        return response.status, response.read()

    def has(self, path: str) -> bool:
        """Tell whether a GET of this path succeeds."""
        with contextlib.closing(self.connect()) as connection:
            return self.request(connection, "GET", path)[0] == 200

    def _write_files(self) -> None:
        key = ("openssl", "genrsa", "-out", self.folder / "accounts.key", "2048")
        subprocess.run(key, check=True, capture_output=True)
        (self.folder / "tokens.csv").write_text(f"{self._token},admin,1,system:masters\n")
        url = f"https://127.0.0.1:{self.port}"
        cluster = {"server": url, "certificate-authority": str(self._certificate)}
        configuration = {
            "apiVersion": "v1",
            "kind": "Config",
            "current-context": "paxledger",
            "clusters": [{"name": "paxledger", "cluster": cluster}],
            "users": [{"name": "admin", "user": {"token": self._token}}],
            "contexts": [
                {"name": "paxledger", "context": {"cluster": "paxledger", "user": "admin"}}
            ],
        }
        self.kubeconfig.touch(0o600)
        self.kubeconfig.write_text(json.dumps(configuration))
