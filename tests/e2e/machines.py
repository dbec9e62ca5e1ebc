"""Machines that only a network connects."""

from __future__ import annotations

import contextlib
import os
import re
import shutil
import signal
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path

from cluster import COMMAND, DAEMON
from namespaces import SYSTEM_PATH, require_namespaces
from waiting import scaled

# Classic BPF. Without ARP and ICMPv6, a sender would learn that there is "no route to host".
DROP_ALL_BUT_NEIGHBOUR_DISCOVERY = (
    "7,"
    "40 0 0 12,"  # load the EtherType
    "21 4 0 2054,"  # ARP: pass
    "21 0 2 34525,"  # not IPv6: drop
    "48 0 0 20,"  # load the next header
    "21 1 0 58,"  # ICMPv6: pass
    "6 0 0 2,"  # drop
    "6 0 0 0"  # pass
)


def _network_of(pid: int | str) -> Path | None:
    try:
        return Path(f"/proc/{pid}/ns/net").readlink()
    except OSError:  # it has ended, or belongs to another user
        return None


SANITIZER_OPTIONS = {
    name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")
}


def _install(folder: Path) -> None:
    folder.mkdir()
    for program in (COMMAND, DAEMON, *COMMAND.parent.glob("paxledger-etcd")):
        try:
            os.link(program, folder / program.name)
        except OSError:  # another file system
            shutil.copy(program, folder)


class Machines:
    """Network namespaces on one switch. Each has its own folder, programs and /etc/hosts.

    The first machine has the address 10.0.0.1, the second 10.0.0.2, and so on. Where a user may
    not make namespaces, the test is skipped (`require_namespaces`).
    """

    def __init__(self, root: Path, names: Sequence[str]) -> None:
        require_namespaces()
        self._holders: list[subprocess.Popen[bytes]] = []
        self._started: list[subprocess.Popen[str]] = []
        self._pids: dict[str, int] = {}
        self._folders = {name: root / name for name in names}
        self._cables = {name: f"cable{number}" for number, name in enumerate(names, 1)}
        try:
            self._switch = self._hold("unshare", "-rnm")
            self._run(self._switch, "ip", "link", "add", "switch", "type", "bridge")
            self._run(self._switch, "ip", "link", "set", "switch", "up")
            for number, name in enumerate(names, 1):
                self._make(name, f"10.0.0.{number}")
        except BaseException:
            self._end_processes()
            raise

    def _make(self, name: str, address: str) -> None:
        folder, cable = self._folders[name], self._cables[name]
        folder.mkdir(parents=True)
        _install(Path(f"{folder}.bin"))
        pid = self._pids[name] = self._hold(*self._inside(self._switch), "unshare", "-nm")
        peer = ["peer", "name", "eth0", "netns", str(pid)]
        self._run(self._switch, "ip", "link", "add", cable, "type", "veth", *peer)
        self._run(self._switch, "ip", "link", "set", cable, "master", "switch", "up")
        self.add_address(name, address)
        self._run(pid, "ip", "link", "set", "lo", "up")
        self._run(pid, "ip", "link", "set", "eth0", "up")
        Path(f"{folder}.hosts").touch()
        self.set_hosts({}, on=[name])
        self._run(pid, "mount", "--bind", f"{folder}.hosts", "/etc/hosts")

    def _hold(self, *wrapper: str) -> int:
        """Makes a namespace, which lives as long as its process."""
        holds = "echo; exec sleep infinity"
        command = ["setpriv", "--pdeathsig", "KILL", *wrapper, "sh", "-c", holds]
        self._holders.append(subprocess.Popen(command, stdout=subprocess.PIPE))
        output = self._holders[-1].stdout
        assert output
        assert output.readline() == b"\n", f"{' '.join(wrapper)} failed"
        return self._holders[-1].pid

    @staticmethod
    def _inside(pid: int) -> list[str]:
        return ["nsenter", "-t", str(pid), "-U", "-n", "-m", "--preserve-credentials"]

    def _run(self, pid: int, *command: str) -> None:
        subprocess.run([*self._inside(pid), *command], env={"PATH": SYSTEM_PATH}, check=True)

    def _cable_ends(self, name: str) -> list[tuple[int, str]]:
        return [(self._pids[name], "eth0"), (self._switch, self._cables[name])]

    def add_address(self, name: str, address: str) -> None:
        """Gives the machine a further address: IPv4 in a /24, or IPv6 (fd00::1) in a /64."""
        network = [f"{address}/64", "nodad"] if ":" in address else [f"{address}/24"]
        self._run(self._pids[name], "ip", "address", "add", *network, "dev", "eth0")

    def change_address(self, name: str, address: str) -> None:
        """Takes all addresses from the machine, and gives it this one."""
        self._run(self._pids[name], "ip", "address", "flush", "dev", "eth0", "scope", "global")
        self.add_address(name, address)
        for pid in self._pids.values():  # another machine may have had the address
            self._run(pid, "ip", "neighbour", "flush", "dev", "eth0")

    def set_hosts(self, hosts: Mapping[str, str], on: Sequence[str] | None = None) -> None:
        """Sets the addresses of host names, on all machines by default. Programs may be running.

        A name has several addresses if they are separated by spaces.
        """
        lines = ["127.0.0.1 localhost\n", "::1 localhost\n"]
        lines += [f"{each} {host}\n" for host, known in hosts.items() for each in known.split()]
        for name in self._folders if on is None else on:
            # In place, because the file is mounted; in one write, so that it is never empty.
            path = Path(f"{self._folders[name]}.hosts")
            with path.open("r+b", buffering=0) as file:
                file.write("".join(lines).encode().ljust(path.stat().st_size, b"\n"))

    def limit_rate(self, name: str, rate: str, queue: str = "100ms") -> None:
        """Slows both directions of the machine's link to a rate of tc, such as "5mbit"."""
        bucket = ["tbf", "rate", rate, "burst", "256kbit", "latency", queue]
        for pid, device in self._cable_ends(name):
            self._run(pid, "tc", "qdisc", "replace", "dev", device, "root", *bucket)

    def limit_packets(self, name: str, mtu: int) -> None:
        """Lets the switch drop larger packets from and to the machine, which is not told."""
        for each in self._folders:  # The switch must see the packets that a real one would.
            self._run(self._pids[each], "ip", "link", "set", "eth0", "gso_max_segs", "1")
        self._run(self._switch, "ip", "link", "set", self._cables[name], "mtu", str(mtu))

    def begin_outage(self, name: str) -> None:
        """Loses all packets from and to the machine. No sender gets an error."""
        for pid, device in self._cable_ends(name):
            self._run(pid, "tc", "qdisc", "add", "dev", device, "ingress")
            drop = ["bpf", "da", "bytecode", DROP_ALL_BUT_NEIGHBOUR_DISCOVERY]
            self._run(pid, "tc", "filter", "add", "dev", device, "ingress", *drop)

    def end_outage(self, name: str) -> None:
        for pid, device in self._cable_ends(name):
            self._run(pid, "tc", "qdisc", "del", "dev", device, "ingress")

    def pull_cable(self, name: str) -> None:
        self._run(self._pids[name], "ip", "link", "set", "eth0", "down")

    def drop_packets(self, name: str, to: Sequence[str]) -> None:
        """Loses what the machine sends to these addresses, and to no others."""
        self._run(self._pids[name], "ip", "route", "flush", "type", "blackhole")
        for address in to:
            self._run(self._pids[name], "ip", "route", "add", "blackhole", address)

    def inside(self, name: str) -> list[str]:
        """A wrapper that executes a command on the machine, in its folder."""
        return [*self._inside(self._pids[name]), "env", "-C", str(self._folders[name])]

    def start(self, name: str, command: str) -> subprocess.Popen[str]:
        """Starts a shell command in the folder of the machine."""
        process = subprocess.Popen(
            [*self.inside(name), "bash", "-euc", command],
            env={**SANITIZER_OPTIONS, "PATH": f"{self._folders[name]}.bin:{SYSTEM_PATH}"},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
        self._started.append(process)
        return process

    def run(self, name: str, command: str) -> str:
        return finish(self.start(name, command))

    def fail(self, name: str, command: str) -> str:
        """Runs a command that must fail."""
        return finish(self.start(name, command), succeeds=False)

    def start_cluster(self, count: int) -> None:
        """Starts node N on machine N. Each machine gets the credentials app.yaml of a writer."""
        names = list(self._folders)[:count]
        text = "cluster: machines\nnodes:\n"
        for node, name in enumerate(names, 1):
            key = self.run(name, f"mkdir data; paxledger keygen data/node-{node}.key").strip()
            text += (
                f"  - {{id: {node}, peer: 10.0.0.{node}:7201, client: 10.0.0.{node}:7101, "
                f'http: 127.0.0.1:7301, key: "{key}"}}\n'
            )
        for name in names:
            (self._folders[name] / "cluster.yaml").write_text(text)
        for started in [self.start(name, "paxledger up --new") for name in names]:
            finish(started)
        self.run(names[0], "umask 077; paxledger user add app --role write >app.yaml")
        for folder in list(self._folders.values())[1:]:
            shutil.copy(self._folders[names[0]] / "app.yaml", folder)

    def page(self, name: str, port: int, path: str) -> str:
        """The body of a page that the machine serves on loopback, or an empty text."""
        get = f"exec 3<>/dev/tcp/127.0.0.1/{port}; printf 'GET {path} HTTP/1.0\\r\\n\\r\\n' >&3"
        return self.run(name, f"({get}; cat <&3) || true").partition("\n\n")[2]

    def close(self) -> None:
        """Stops the nodes, and then whatever still runs on the machines."""
        try:
            for name, folder in self._folders.items():
                if (folder / "cluster.yaml").exists():
                    # It exits with 6 if a test has started the node itself.
                    self.run(name, "paxledger down || test $? = 6")
        finally:
            self._end_processes()

    def _end_processes(self) -> None:
        networks = {_network_of(pid) for pid in self._pids.values()} - {None, _network_of("self")}
        for entry in Path("/proc").glob("[0-9]*"):
            if _network_of(entry.name) in networks:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(int(entry.name), signal.SIGKILL)
        for process in (*self._started, *self._holders):
            with process:  # closes its pipe, and waits for it
                process.kill()


def finish(process: subprocess.Popen[str], succeeds: bool = True) -> str:
    output, _ = process.communicate(timeout=scaled(90))
    assert (process.returncode == 0) == succeeds, output
    return output


def joins(output: str) -> list[str]:
    return re.findall("^paxledger join .+$", output, re.M)
