"""What the benchmarks compare: builds of Paxledger, etcd, and ZeroMQ's echo."""

from __future__ import annotations

import compileall
import re
import shutil
import subprocess
import sys
import sysconfig
from abc import ABC, abstractmethod
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from benchmarks import THIS_BUILD
from clusters import ETCD, ETCD_LOAD, Etcd, Paxledger, SingleServer, System, WithFront, new_folder
from command_line import commit_named
from results import OWN, ROOT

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
    """Return the command of a Python process that connects to a system."""
    return [sys.executable, str(ROOT / "bench/clients_python.py"), kind, system.address()]


class Candidate(ABC):
    """A column of the results: servers, and the clients that belong to them."""

    def __init__(self, name: str, programs: list[Path]) -> None:
        self.name = name
        self.programs = programs
        self.clients_know_only_leader = False

    @abstractmethod
    def new_system(self, folder: Path, settings: str = "") -> System:
        """Return servers that are not started yet."""

    def new_system_with_etcd_api(self, folder: Path) -> System:
        """Return servers for the clients of etcd."""
        return self.new_system(folder)

    def native_client(self, system: System) -> list[str]:
        """Return the command of the load generator in C++ or Go."""
        return system.generator(system.client_nodes())

    @contextmanager
    def started(self, settings: str = "") -> Iterator[System]:
        """Run new servers, so that no load inherits sessions or upkeep from an earlier one."""
        with new_folder() as folder, self.new_system(folder / "nodes", settings) as system:
            if isinstance(system, Paxledger):
                system.wait_for_transactions()
            system.clients_know_only_leader = self.clients_know_only_leader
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

    def __init__(self, name: str, folder: Path, is_commit: bool = False) -> None:
        self.is_commit = is_commit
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

    def new_system(self, folder: Path, settings: str = "") -> System:
        """Return three nodes of this build."""
        return Paxledger(folder, programs=self.folder, settings=settings)

    def new_system_with_etcd_api(self, folder: Path) -> System:
        """Return three nodes and a front."""
        return WithFront(folder, self.folder)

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

    def new_system(self, folder: Path, settings: str = "") -> System:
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


class Echo(SingleServer):
    """The server of bench/echo.cpp."""

    def command(self, node: int) -> list[str]:
        """The command that runs the server."""
        return [str(ECHO), "serve", str(self.ports[node])]

    def generator(self, nodes: list[int]) -> list[str]:
        """The load generator, connected to the server."""
        return [str(ECHO), "load", str(self.ports[nodes[0]])]


class EchoCandidate(Candidate):
    """ZeroMQ without a database."""

    def __init__(self) -> None:
        super().__init__("echo", [ECHO])

    def new_system(self, folder: Path, settings: str = "") -> System:
        """Return one server."""
        return Echo(folder)


def build_of_commit(commit: str) -> Build:
    """Return the optimised build of a commit, and build what it lacks."""
    command = [str(ROOT / "scripts/build-release"), commit, "bench"]
    folder = Path(subprocess.check_output(command, text=True).strip())
    build = Build(commit, folder, is_commit=True)
    check_optimised(build, allow_unoptimised=False)
    return build


def candidate_named(name: str) -> Candidate:
    """Return what the command line names: etcd, the echo, a folder of programs, or a commit."""
    if name == "etcd":
        return EtcdCandidate()
    if name == "echo":
        return EchoCandidate()
    if name == THIS_BUILD:
        return Build(OWN, ROOT / THIS_BUILD)
    if Path(name).is_dir():
        return Build(name, Path(name))
    if commit := commit_named(name):
        return build_of_commit(commit)
    sys.exit(f"cannot measure {name}: it is neither etcd, nor a folder, nor a commit")


def candidates_named(names: list[str], against: str | None) -> list[Candidate]:
    """Return these candidates and the commit of `--against`, each once."""
    candidates = map(candidate_named, [*names, against] if against else names)
    return list({each.name: each for each in candidates}.values())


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
