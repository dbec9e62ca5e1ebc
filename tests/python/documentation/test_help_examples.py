"""Every command has an example in its help, and every example works."""

import contextlib
import functools
import re
import select
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

import help_text
from etcd_front import FRONT, make_front
from fronts.test_etcd_tls import Authority
from kube_objects import stored
from machines import Machines
from mirrors import Mirror
from ports import PortBlock
from typed_input import environment, run, shell
from waiting import scaled

__all__ = ["make_front"]

# These run until they are stopped.
ENDLESS = {"watch", "leader", "console", "etcd"}
# The second test runs these, which make and change clusters of several machines.
ON_MACHINES = {"init", "join", "restore", "recover", "upgrade", "down"}
ON_MACHINES |= {f"member {each}" for each in ("add", "renew-key", "move", "replace", "remove")}


@functools.cache
def examples(*path: str) -> dict[str, list[str]]:
    """The lines for a command and for all below it, in the order of the help."""
    sections = help_text.sections(run(["paxledger", "help", *path], "/").stdout)
    found = {" ".join(path): re.findall(r"^  ([^#].*)", sections.get("examples", ""), re.M)}
    below = re.findall(r"^  (\S+)", sections.get("subcommands", ""), re.M)
    assert below or found[" ".join(path)], f"{path} has no example"
    for name in below:
        if name != "etcd" or FRONT.exists():
            found |= examples(*path, name)
    return found


@pytest.fixture
def ports(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[PortBlock]:
    """Also gives the test a home folder, and stops its clusters."""
    monkeypatch.setenv("HOME", str(tmp_path))
    with contextlib.closing(PortBlock()) as block:
        yield block
        for file in tmp_path.glob("*/cluster.yaml"):
            run(["paxledger", "down"], file.parent)


def run_until_it_prints(folder: Path, line: str) -> None:
    with subprocess.Popen(
        ["bash", "-c", f"exec {line} 2>&1"],
        cwd=folder,
        env=environment(folder),
        stdout=subprocess.PIPE,
    ) as process:
        has_printed = select.select([process.stdout], [], [], scaled(20))[0]
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(0.2)
        code = process.poll()
        process.kill()
        assert has_printed and code is None, (line, process.communicate())


def test_the_examples_for_one_machine_work(tmp_path: Path, ports: PortBlock) -> None:
    folder = tmp_path / "cluster"
    folder.mkdir()
    (folder / "settings.csv").write_text("key,value\ntimeout,60\n")
    shell(folder, examples()["up"][0])
    shell(folder, "paxledger scan --verify")  # It remembers the keys that `member trust` replaces.
    for name, lines in examples().items():
        if name == "kube":
            versions = [stored("Deployment", "web", "shop", spec={"replicas": n}) for n in (2, 0)]
            records = [stored("Secret", f"sh.helm.release.v1.web.v{n}", "shop") for n in (1, 2)]
            for each in (stored("Namespace", "shop"), *versions, *records):
                run(["paxledger", "put", *each], folder)
        if name in ("fault lead", "fault delay"):  # The faults before them remove the leader.
            shell(folder, "paxledger fault heal")
        has_own_test = name in ON_MACHINES or name == "zeromq" or name.startswith("mirror ")
        for line in [] if has_own_test else lines:
            if name in ENDLESS:
                run_until_it_prints(folder, line.replace(":2379", f":{ports.take()}"))
            elif name == "notebooks":
                shell(folder, f"{sys.executable} -m {line}")
            else:
                # One variable lives on, and each question gets a yes.
                before = "set -e; touch lease; LEASE=$(<lease); exec <<<y"
                shell(folder, f'{before}; {line}; echo "$LEASE" >lease')


def test_the_examples_for_the_zeromq_front_work(make_cluster) -> None:
    cluster = make_cluster(1, settings="history: keep\n", with_keys=True).start()
    cluster.add_user("app", "--role", "write", "--prefix", "scans#")
    with cluster.config.open("a") as file:
        file.write(f"zeromq: [{{topic: scans, bind: 'tcp://127.0.0.1:{cluster.take_port()}'}}]\n")
    for line in examples()["zeromq"]:
        run_until_it_prints(cluster.root, line.replace(":5577", f":{cluster.take_port()}"))


def test_the_examples_for_a_mirror_work(tmp_path: Path, make_cluster, make_front) -> None:
    with Mirror(tmp_path / "mirror") as mirror:
        authority = Authority(mirror.folder, "ca")
        cert, key = authority.issue("server")
        tls = authority.context(authority.issue("client"))
        front = make_front(make_cluster(1).start(), "--cert-file", cert, "--key-file", key, tls=tls)
        (start,) = examples()["mirror start"]
        start = start.replace(":2379", f":{front.port}")
        shell(mirror.folder, f"{start} --no-start")
        mirror.use_own_ports()
        run_until_it_prints(mirror.folder, *examples()["mirror run"])
        for line in (start, *examples()["mirror verify"], *examples()["mirror promote"]):
            shell(mirror.folder, f"{line} <<<y")
        mirror.run("put", "k", "v")


@pytest.mark.long
def test_the_examples_for_several_machines_work(tmp_path: Path) -> None:
    left = set(ON_MACHINES)
    with contextlib.closing(Machines(tmp_path, ["m1", "m2", "m3", "m4"])) as machines:

        def follow(name: str, machine: str, token: str = "") -> str:
            left.discard(name)
            (line,) = examples()[name]
            return str(machines.run(machine, line.replace("$TOKEN", token)))

        tokens = re.findall(r"pax\.[\w.-]+", follow("init", "m1"))
        follow("join", "m2", tokens[0])
        follow("join", "m3", tokens[1])
        machines.run("m1", "paxledger put k v && paxledger backup ../m4/monday.backup")
        follow("member renew-key", "m2")
        follow("down", "m3")
        for name in ("member move", "member replace", "member remove", "member add"):
            follow(name, "m1")
        follow("down", "m2")
        for name in ("down", "upgrade", "recover"):
            follow(name, "m1")
        machines.run("m4", "paxledger init --listen 10.0.0.4 --no-start")
        follow("restore", "m4")
        for machine in ("m1", "m4"):
            assert machines.run(machine, "paxledger get k") == "v\n"
    assert not left
