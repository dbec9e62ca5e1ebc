"""The mirror of an etcd in a folder of its own, whose node and follower run as services do."""

from __future__ import annotations

import json
import re
import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from cluster import _SANITIZER, COMMAND, DAEMON, Server, http_request
from ports import PortBlock
from waiting import scaled, wait_until

ALL_KEYS = {"key": b"\0", "range_end": b"\0"}


class Mirror:
    def __init__(self, folder: Path) -> None:
        folder.mkdir()
        self.folder = folder
        self.config = folder / "cluster.yaml"
        self.ports = PortBlock()
        self.node = Server("the node", folder / "node.log")
        self.follower = Server("the follower", folder / "follower.log")

    def __enter__(self) -> Mirror:
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        for server in (self.follower, self.node):
            if server.running:
                server.kill()
        if self.config.exists():
            self.run("down", code=None)
        self.ports.close()
        for log in self.folder.glob("**/*.log"):
            if log.parent.name == "log":
                continue
            text = log.read_text(errors="replace")
            if failure:
                print(f"--- {log}\n{text[-3000:]}")
            assert not _SANITIZER.search(text), text

    def run(self, *arguments: object, code: int | None = 0, answer: str = "") -> str:
        """What a command in the folder prints, with its errors unless it succeeds."""
        done = subprocess.run(
            [COMMAND, *map(str, arguments)],
            cwd=self.folder,
            input=answer,
            capture_output=True,
            text=True,
            timeout=scaled(300),
            check=False,
        )
        assert code in (None, done.returncode), (done.returncode, done.stdout[-3000:], done.stderr)
        return done.stdout + (done.stderr if code != 0 else "")

    def json(self, *arguments: object, code: int = 0) -> Any:
        return json.loads(self.run(*arguments, "-o", "json", code=code).splitlines()[0])

    def prepare(self, urls: str, *options: object, settings: str = "") -> None:
        self.run("mirror", "start", "--no-start", "--from", urls, *options)
        self.config.write_text(self.config.read_text() + settings)
        self.use_own_ports()

    def use_own_ports(self) -> None:
        """Tests run side by side, and would all find the same ports free."""
        address = r'((?:peer|client|http): "127\.0\.0\.1):\d+'
        text = re.sub(address, lambda m: f"{m[1]}:{self.ports.take()}", self.config.read_text())
        self.config.write_text(text)

    def start(self, node_wrapper: Sequence[str] = ()) -> None:
        """Starts what does not run, and waits for nothing."""
        if not self.node.running:
            self.node.launch([*node_wrapper, str(DAEMON), "--config", str(self.config)])
        if not self.follower.running:
            self.follower.launch([str(COMMAND), "mirror", "run", "--file", str(self.config)])

    def attention(self) -> dict[str, str]:
        """The problems that `paxledger status` names, by their kinds."""
        said = json.loads(self.run("status", "-o", "json", code=None).splitlines()[0])
        return {each["kind"]: each["text"] for each in said["attention"]}

    def http(self, path: str) -> str:
        (port,) = re.findall(r'http: "127\.0\.0\.1:(\d+)', self.config.read_text())
        status, text = http_request(int(port), path)
        assert status == 200, text
        return text

    def status(self) -> dict[str, Any]:
        """The member `mirror` of /status, with the node's revision."""
        status = json.loads(self.http("/status"))
        assert "mirror" in status
        return {**status["mirror"], "revision": status["revision"]}

    def wait_for(self, revision: int, timeout: float = 120) -> None:
        def has_it() -> bool:
            status = self.status()
            assert status["revision"] >= revision and not status["copying"], status
            assert not status["problem"], status
            return True

        wait_until(f"the mirror has revision {revision}", has_it, timeout)
