"""Machines that only a network connects."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from collections.abc import Sequence
from pathlib import Path

from cluster import COMMAND, DAEMON
from waiting import scaled


def _install(folder: Path) -> None:
    folder.mkdir()
    for program in (COMMAND, DAEMON):
        try:
            os.link(program, folder / program.name)
        except OSError:  # another file system
            shutil.copy(program, folder)


class Machines:
    """Network namespaces on one switch. Each has its own folder and its own programs."""

    def __init__(self, root: Path, names: Sequence[str]) -> None:
        self._holders: list[subprocess.Popen[bytes]] = []
        self._pids: dict[str, int] = {}
        self._folders = {name: root / name for name in names}
        switch = self._hold("unshare", "-rn")
        self._run(switch, "ip", "link", "add", "switch", "type", "bridge")
        self._run(switch, "ip", "link", "set", "switch", "up")
        for number, name in enumerate(names, 1):
            self._folders[name].mkdir(parents=True)
            _install(root / f"{name}.bin")
            pid = self._pids[name] = self._hold(*self._inside(switch), "unshare", "-n")
            cable = f"cable{number}"
            peer = ["peer", "name", "eth0", "netns", str(pid)]
            self._run(switch, "ip", "link", "add", cable, "type", "veth", *peer)
            self._run(switch, "ip", "link", "set", cable, "master", "switch", "up")
            self._run(pid, "ip", "address", "add", f"10.0.0.{number}/24", "dev", "eth0")
            self._run(pid, "ip", "link", "set", "lo", "up")
            self._run(pid, "ip", "link", "set", "eth0", "up")

    def _hold(self, *wrapper: str) -> int:
        """Makes a namespace, which lives as long as its process."""
        command = ["setpriv", "--pdeathsig", "KILL", *wrapper, "sh", "-c", "echo; exec sleep 600"]
        self._holders.append(subprocess.Popen(command, stdout=subprocess.PIPE))
        output = self._holders[-1].stdout
        assert output
        assert output.readline() == b"\n", "this system makes no network namespaces"
        return self._holders[-1].pid

    @staticmethod
    def _inside(pid: int) -> list[str]:
        return ["nsenter", "-t", str(pid), "-U", "-n", "--preserve-credentials"]

    def _run(self, pid: int, *command: str) -> None:
        subprocess.run([*self._inside(pid), *command], check=True)

    def pull_cable(self, name: str) -> None:
        self._run(self._pids[name], "ip", "link", "set", "eth0", "down")

    def drop_packets(self, name: str, to: Sequence[str]) -> None:
        """Loses what the machine sends to these addresses, and to no others."""
        self._run(self._pids[name], "ip", "route", "flush", "type", "blackhole")
        for address in to:
            self._run(self._pids[name], "ip", "route", "add", "blackhole", address)

    def start(self, name: str, command: str) -> subprocess.Popen[str]:
        """Starts a shell command in the folder of the machine."""
        return subprocess.Popen(
            [*self._inside(self._pids[name]), "bash", "-euc", command],
            cwd=self._folders[name],
            env={"PATH": f"{self._folders[name]}.bin:/usr/sbin:/usr/bin:/sbin:/bin"},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )

    def run(self, name: str, command: str) -> str:
        return finish(self.start(name, command))

    def fail(self, name: str, command: str) -> str:
        """Runs a command that must fail."""
        return finish(self.start(name, command), succeeds=False)

    def close(self) -> None:
        for name, folder in self._folders.items():
            if (folder / "cluster.yaml").exists():
                self.run(name, "paxledger down")
        for holder in reversed(self._holders):
            holder.kill()
            holder.communicate()


def finish(process: subprocess.Popen[str], succeeds: bool = True) -> str:
    output, _ = process.communicate(timeout=scaled(90))
    assert (process.returncode == 0) == succeeds, output
    return output


def joins(output: str) -> list[str]:
    return re.findall("^paxledger join .+$", output, re.M)
