"""What bench/clients.py compares: builds of Paxledger, etcd, and ZeroMQ's echo."""

from __future__ import annotations

import compileall
import json
import re
import shutil
import socket
import subprocess
import sys
import sysconfig
import tempfile
from abc import ABC, abstractmethod
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from clusters import ETCD, ETCD_LOAD, ROOT, Etcd, Paxledger, System, http_answer, wait_for

RELEASE = "85e0529"
ECHO = ROOT / "build/release/bench/paxledger_echo"
MODULE = f"_core{sysconfig.get_config_var('EXT_SUFFIX')}"


def slow_build_reason(program: Path) -> str | None:
    """Tell from its content why a program must not be measured, or return None.

    The files of CMake cannot tell: a compiler launcher can add flags, and programs get copied.
    """
    content = program.read_bytes()
    if b"\xff Go buildinf:" in content:
        is_slow = re.search(rb"\nbuild\t(-gcflags=.*-[Nl]\b|-race=true)", content)
        return "is not optimised" if is_slow else None
    symbols = subprocess.run(["nm", "--no-sort", program], capture_output=True, text=True).stdout
    return slow_symbols_reason(symbols)


def slow_symbols_reason(symbols: str) -> str | None:
    """Tell the same from what `nm` prints for a C++ program."""
    if not symbols:
        return "has no symbols, which would show whether it is optimised"
    if re.search(r"__[at]san_init|__ubsan_handle", symbols):
        return "has a sanitizer"
    # Every level but -O0 inlines std::forward, and the helper of std::get that unique_ptr uses.
    if re.search(r" _ZSt(7forward|12__get_helper)I", symbols):
        return "is not optimised"
    return None


def python_command(kind: str, system: System) -> list[str]:
    """Return the command of a Python process that connects to the leader."""
    address = f"127.0.0.1:{system.ports[system.leader()]}"
    return [sys.executable, str(ROOT / "bench/clients_python.py"), kind, address]


class Candidate(ABC):
    """A column of the results: servers, and the clients that belong to them."""

    def __init__(self, name: str, programs: list[Path]) -> None:
        self.name = name
        self.programs = programs

    @abstractmethod
    def new_system(self, folder: Path, settings: str) -> System:
        """Return servers that are not started yet."""

    def is_settled(self, system: System) -> bool:
        """Whether new servers offer all their features."""
        return True

    def native_client(self, system: System) -> list[str]:
        """Return the command of the load generator in C++ or Go."""
        return system.generator([system.leader()])

    @contextmanager
    def started(self, settings: str = "") -> Iterator[System]:
        """Run new servers, so that no load inherits sessions or upkeep from an earlier one."""
        with (
            tempfile.TemporaryDirectory(prefix="bench-", dir=ROOT / "build") as folder,
            self.new_system(Path(folder) / "nodes", settings) as system,
        ):
            wait_for(lambda: self.is_settled(system), f"the cluster version of {self.name}")
            yield system


class Database(Candidate):
    """A candidate that also has a Python client, leases and watches."""

    @abstractmethod
    def python_client(self, system: System) -> list[str]:
        """Return the command of the load generator in Python."""

    @abstractmethod
    def idle_client(self, system: System) -> list[str]:
        """Return the command of a generator that has the workload `idle`."""


class Build(Database):
    """A folder with the programs of Paxledger, and with its Python module."""

    def __init__(self, name: str, folder: Path) -> None:
        self.folder = folder.resolve()
        self.python_path: Path | None = None
        super().__init__(name, [self.folder / "paxledgerd", self.folder / "paxledger"])

    def assemble_package(self, destination: Path) -> None:
        """Join this build's Python sources and its module, so that no installed package is used."""
        is_in_tree = self.folder.parts[-2:] == ("build", "bin")
        sources = (self.folder.parents[1] if is_in_tree else self.folder) / "python/paxledger"
        module = self.folder / MODULE
        for needed in (sources / "__init__.py", module):
            if not needed.exists():
                sys.exit(f"{self.name} has no Python client: {needed} is missing")
        package = destination / "paxledger"
        shutil.copytree(sources, package, ignore=shutil.ignore_patterns("*.so", "*.pyc", "bin"))
        shutil.copy(module, package)
        compileall.compile_dir(package, quiet=1)
        self.programs.append(module)
        self.python_path = destination

    def new_system(self, folder: Path, settings: str) -> System:
        """Return three nodes of this build."""
        return Paxledger(folder, programs=self.folder, settings=settings)

    def is_settled(self, system: System) -> bool:
        """Whether the new cluster has raised its version."""
        assert isinstance(system, Paxledger)
        status = http_answer(system.http[system.leader()], "/status")
        return status != "" and json.loads(status)["versions"]["cluster"] > 1

    def python_client(self, system: System) -> list[str]:
        """Return a command that imports the package of `assemble_package`."""
        assert self.python_path
        return ["env", f"PYTHONPATH={self.python_path}", *python_command("paxledger", system)]

    def idle_client(self, system: System) -> list[str]:
        """Return the Python client, whose renewals and watches run in its C++ threads."""
        return self.python_client(system)


class EtcdCandidate(Database):
    """The etcd of bench/etcd."""

    def __init__(self) -> None:
        super().__init__("etcd", [ETCD, ETCD_LOAD])

    def new_system(self, folder: Path, settings: str) -> System:
        """Return three members."""
        return Etcd(folder)

    def native_client(self, system: System) -> list[str]:
        """Return the Go client, which reports only on request."""
        return [*super().native_client(system), "--progress"]

    def python_client(self, system: System) -> list[str]:
        """Return the client on grpcio."""
        return python_command("etcd", system)

    def idle_client(self, system: System) -> list[str]:
        """Return the Go client, since grpcio alone renews no leases."""
        return self.native_client(system)


class Echo(System):
    """The server of bench/echo.cpp."""

    def command(self, node: int) -> list[str]:
        """The command that runs the server."""
        return [str(ECHO), "serve", str(self.ports[node])]

    def is_ready(self, node: int) -> bool:
        """Whether the server listens."""
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.ports[node])) == 0

    def is_leader(self, node: int) -> bool:
        """The only server counts as the leader."""
        return True

    def generator(self, nodes: list[int]) -> list[str]:
        """The load generator, connected to the server."""
        return [str(ECHO), "load", str(self.ports[nodes[0]])]


class EchoCandidate(Candidate):
    """ZeroMQ without a database."""

    def __init__(self) -> None:
        super().__init__("echo", [ECHO])

    def new_system(self, folder: Path, settings: str) -> System:
        """Return one server."""
        return Echo(folder, nodes=1)


def candidate_named(name: str) -> Candidate:
    """Return what the command line names. The release is built when it is first needed."""
    if name == "etcd":
        return EtcdCandidate()
    if name == "echo":
        return EchoCandidate()
    if name == RELEASE:
        command = [str(ROOT / "scripts/build-release"), RELEASE, "bench"]
        return Build(name, Path(subprocess.check_output(command, text=True).strip()))
    return Build(name, Path(name))


def check_optimised(candidate: Candidate, allow_unoptimised: bool) -> None:
    """Refuse a slow build. If it is allowed, mark its name, which every result shows."""
    reasons = []
    for program in candidate.programs:
        if not program.is_file():
            sys.exit(f"cannot measure {candidate.name}: {program} is missing")
        if reason := slow_build_reason(program):
            reasons.append(f"{program} {reason}")
    if reasons and not allow_unoptimised:
        sys.exit(f"{reasons[0]}; build it again, or pass --allow-unoptimised for a trial run")
    if reasons:
        candidate.name += " (UNOPTIMISED)"
