"""A mock of Kubernetes' API for Secrets, and the scripts of the chart that use it."""

from __future__ import annotations

import base64
import http.server
import json
import os
import shutil
import ssl
import subprocess
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest

from cluster import BIN_DIR, ROOT
from waiting import scaled


class Handler(http.server.BaseHTTPRequestHandler):
    """Serves one Secret. As a server-side apply does, a patch replaces an entry only by force."""

    server: SecretsApi

    def do_GET(self) -> None:
        self._answer(200 if self._secret().exists() else 404)

    def do_PATCH(self) -> None:
        secret = self._secret()
        data = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["data"]
        old = self.server.entries(secret.name)
        if secret.name in self.server.unwritable:
            return self._answer(503)
        if "force=false" in self.path and any(old.get(k, v) != v for k, v in data.items()):
            return self._answer(409)
        secret.mkdir(exist_ok=True)
        for name, content in data.items():
            if content is None:
                (secret / name).unlink()
            else:
                (secret / name).write_bytes(base64.b64decode(content))
        return self._answer(200)

    def _secret(self) -> Path:
        return self.server.secrets / Path(self.path.partition("?")[0]).name

    def _answer(self, code: int) -> None:
        found = {"kind": "Secret", "data": self.server.entries(self._secret().name)}
        body = json.dumps(found if code == 200 else {"kind": "Status", "message": "no"}).encode()
        self.send_response(code)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


class SecretsApi(http.server.HTTPServer):
    """Has the namespace shop. Each of its Secrets is a folder in `secrets`."""

    def __init__(self, root: Path) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.secrets, self._root = root / "secrets", root
        self.unwritable: set[str] = set()
        self.secrets.mkdir()
        scripts = shutil.copytree(ROOT / "deploy/helm/paxledger/files", root / "scripts")
        subprocess.run([scripts / "make-certificates", scripts, "api", "shop", "test"], check=True)
        account = scripts / "front"
        (account / "namespace").write_text("shop")
        (account / "token").write_text("token")
        text = (scripts / "secrets.sh").read_text().replace("sleep 1", "sleep 0.1")
        mount = "/var/run/secrets/kubernetes.io/serviceaccount"
        (scripts / "secrets.sh").write_text(text.replace(mount, str(account)))
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(account / "tls.crt", account / "tls.key")
        self.socket = context.wrap_socket(self.socket, server_side=True)

    def entries(self, name: str = "paxledger") -> dict[str, str]:
        files = (self.secrets / name).glob("*")
        return {file.name: base64.b64encode(file.read_bytes()).decode() for file in files}

    def command(self, script: str, **variables: object) -> list[str]:
        """The command of an init container of the release paxledger."""
        defaults = {
            "PATH": f"{BIN_DIR}:{os.environ['PATH']}",
            "KUBERNETES_SERVICE_HOST": "127.0.0.1",
            "KUBERNETES_SERVICE_PORT": self.server_port,
            "WAIT_SECONDS": int(scaled(30)),
            "RELEASE": "paxledger",
            "SIZE": 3,
            "FOUND": "true",
            "MIRROR": "false",
        }
        words = [f"{name}={value}" for name, value in (defaults | variables).items()]
        return ["env", *words, str(self._root / "scripts" / script)]

    def prepare(self, *nodes: int, code: int = 0, **variables: object) -> str:
        """Prepare the volumes paxledger-N at the same time, and return the errors and warnings."""
        started = []
        for node in nodes:
            volume = self._root / f"paxledger-{node}"
            volume.mkdir(exist_ok=True)
            command = self.command("prepare-node", HOSTNAME=volume.name, **variables)
            started.append(subprocess.Popen(command, cwd=volume, stderr=subprocess.PIPE, text=True))
        errors = "".join(each.communicate()[1] for each in started)
        assert {each.returncode for each in started} == {code}, errors
        return errors


@pytest.fixture
def api(tmp_path: Path) -> Iterator[SecretsApi]:
    with SecretsApi(tmp_path) as server:
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        yield server
        server.shutdown()
