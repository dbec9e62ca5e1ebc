"""The network namespace around the guest. Its only link leads to the guest."""

from __future__ import annotations

import contextlib
import hashlib
import os
import shlex
import shutil
import signal
import subprocess
import sys
from pathlib import Path

from harness.paths import DEB, GUEST, LOGS, ROOT, WORK
from harness.shell import Shell
from waiting import wait_until


class Network(Shell):
    """Runs programs of this machine beside the guest, at 10.0.0.2, 10.0.0.3 and 10.0.0.254.

    The last address serves packages, and DNS for the hosts files in `names`. All state is in
    `folder`, so that a later run can take over a network that was kept.
    """

    prompt = "outside"
    folder = WORK / "run"
    names = folder / "names"
    programs = folder / "package/usr/bin"

    def __init__(self) -> None:
        self._name = f"paxledger-{hashlib.sha256(bytes(WORK)).hexdigest()[:8]}"
        self._namespace = Path("/run/netns", self._name)
        self._pids = self.folder / "pids"
        programs = [self.programs, GUEST / "tools/bin", ROOT / "build/etcd/kubernetes/bin"]
        self.environment = {
            "PATH": ":".join([*map(str, programs), "/usr/sbin", "/usr/bin", "/sbin", "/bin"]),
            "HOME": str(self.folder),
            "LANG": "C.UTF-8",
        }

    def wrap(self, command: list[str]) -> list[str]:
        variables = [f"{name}={value}" for name, value in self.environment.items()]
        return ["nsenter", f"--net={self._namespace}", "env", "-i", *variables, *command]

    def create(self) -> None:
        self.remove()
        for folder in (self.names, self._pids, LOGS):
            folder.mkdir(parents=True, exist_ok=True)
        subprocess.run(["ip", "netns", "add", self._name], check=True)
        self.run(f"dpkg-deb --extract {shlex.quote(str(DEB))} package")
        self.run("ip link set lo up && ip tuntap add tap0 mode tap && ip link set tap0 up")
        self.run("for last in 254 2 3; do ip address add 10.0.0.$last/24 dev tap0; done")
        self.spawn(
            "dns",
            "dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts --local=/#/ "
            '--hostsdir="$PWD/names" --bind-interfaces --listen-address=10.0.0.254',
        )
        self.serve("archive", GUEST / "archive", 24080)

    def serve(self, name: str, folder: Path, port: int) -> None:
        """Serve the files of a folder over HTTP."""
        server = [sys.executable, "-m", "http.server", "--bind", "10.0.0.254", str(port)]
        self.spawn(name, shlex.join(server), cwd=folder)
        self.until(f": </dev/tcp/10.0.0.254/{port}")

    def offer(self, file: Path) -> str:
        """Return a URL of the file, valid until the next call. ssh is slow in the guest."""
        link = self.folder / "served/file"
        link.parent.mkdir(exist_ok=True)
        link.unlink(missing_ok=True)
        link.symlink_to(file.resolve())
        if not self.is_running("files"):
            self.serve("files", link.parent, 24081)
        return "http://10.0.0.254:24081/file"

    def remove(self) -> None:
        """End all processes in the namespace, and remove it and the folder."""
        if self._namespace.exists():
            for pid in self._processes():
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            wait_until("the processes of the namespace end", lambda: not self._processes(), 60)
            subprocess.run(["ip", "netns", "delete", self._name], check=True)
        if self.folder.exists():
            shutil.rmtree(self.folder)

    def spawn(self, name: str, command: str, *, cwd: Path | str = "") -> None:
        """Start one command in the background, with a log of that name."""
        assert not self.is_running(name), f"{name} is already running"
        log, pid = (shlex.quote(str(each / name)) for each in (LOGS, self._pids))
        self.run(f"setsid {command.strip()} </dev/null >>{log} 2>&1 & echo $! >{pid}", cwd=cwd)

    def is_running(self, name: str) -> bool:
        file = self._pids / name
        return file.exists() and int(file.read_text()) in self._processes()

    def send(self, name: str, number: signal.Signals) -> None:
        if self.is_running(name):
            os.kill(int((self._pids / name).read_text()), number)

    def end(self, name: str, number: signal.Signals = signal.SIGTERM) -> None:
        self.send(name, number)
        wait_until(f"{name} ends", lambda: not self.is_running(name), 90, interval=0.2)

    def _processes(self) -> list[int]:
        if not self._namespace.exists():
            return []
        listed = subprocess.check_output(["ip", "netns", "pids", self._name])
        return [int(pid) for pid in listed.split()]
