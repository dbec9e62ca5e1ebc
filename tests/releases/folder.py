"""A folder in which the command line runs, as it does for a user."""

import contextlib
import json
import os
import re
import signal
import subprocess
from pathlib import Path
from typing import Any

from cluster import COMMAND
from ports import PortBlock
from supervised import kill_supervisors
from waiting import scaled


class Folder:
    """Its nodes use ports of their own, and do not outlive close()."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self._ports = PortBlock()

    def use_free_ports(self) -> None:
        """Rewrites the ports in cluster.yaml and its copies, and in the credentials."""
        counted = self.path / "data/local.yaml"
        if counted.exists():
            self._move_base_port(counted)
            return
        replaced: dict[str, str] = {}

        def replace(found: re.Match[str]) -> str:
            if found[0] not in replaced:
                replaced[found[0]] = self.free_address()
            return replaced[found[0]]

        patterns = ("cluster.yaml", "data/*.yaml", "**/*.credentials")
        for file in (file for pattern in patterns for file in self.path.glob(pattern)):
            file.write_text(re.sub(r"127\.0\.0\.1:\d+", replace, file.read_text()))

    def _move_base_port(self, file: Path) -> None:
        """`nodes: N` takes 30 ports in a row, which the roster lists too."""
        (old,) = re.findall(r"base_port: (\d+)", file.read_text())
        new = self._ports.take()
        file.write_text(file.read_text().replace(f"base_port: {old}", f"base_port: {new}"))

        def move(port: re.Match[str]) -> str:
            return str(int(port[0]) - int(old) + new)

        for roster in self.path.glob("data/roster"):
            roster.write_text(re.sub(r"(?<=127\.0\.0\.1:)\d+", move, roster.read_text()))

    def free_address(self) -> str:
        return f"127.0.0.1:{self._ports.take()}"

    def run(self, *arguments: object) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [COMMAND, *map(str, arguments)],
            cwd=self.path,
            env={**os.environ, "XDG_STATE_HOME": str(self.path / "state")},
            capture_output=True,
            text=True,
            timeout=scaled(120),
        )

    def output(self, *arguments: object, code: int = 0) -> str:
        """The JSON text of a command that must end with `code`."""
        timeout = () if "--timeout" in arguments else ("--timeout", f"{scaled(20):.0f}s")
        done = self.run(*arguments, "-o", "json", *timeout)
        assert done.returncode == code, f"{arguments}: {done.stdout}{done.stderr}"
        return done.stdout

    def json(self, *arguments: object, code: int = 0) -> Any:
        return json.loads(self.output(*arguments, code=code))

    def close(self) -> None:
        if any(self.path.glob("data/*.pid")) and self.run("down").returncode != 0:
            kill_supervisors(self.path / "data")
            for file in self.path.glob("data/*.pid"):
                with contextlib.suppress(OSError):
                    pid = int(file.read_text().split()[0])
                    if Path(f"/proc/{pid}/comm").read_text() == "paxledgerd\n":
                        os.kill(pid, signal.SIGKILL)
        self._ports.close()
