"""`make demo`, in a copy of the scripts: a demo or nodes that run in this clone stay as they are.

The copy has the programs of this clone, so its `scripts/build` does nothing.
"""

from __future__ import annotations

import contextlib
import json
import os
import re
import shlex
import shutil
import signal
import socket
import subprocess
import time
import urllib.request
from pathlib import Path

import pytest

from cluster import BIN_DIR, ROOT, Cluster
from etcd_stores import REAL_ETCD
from kube_apiserver import PROGRAMS
from outside import installed, run
from waiting import scaled, wait_until

pytestmark = pytest.mark.skipif(bool(REAL_ETCD), reason="etcd has no undo")

SERVERS = 8  # The supervisor, three nodes, the front, the console, and two of Kubernetes.
KINDS = "configmaps,secrets,serviceaccounts,services,pvc,deployments,replicasets,statefulsets"


class Clone:
    def __init__(self, folder: Path) -> None:
        self.folder = folder
        shutil.copytree(ROOT / "scripts", folder / "scripts")
        for name in ("Makefile", "cluster.yaml"):
            shutil.copy(ROOT / name, folder)
        (folder / "scripts/build").write_text("#!/bin/sh\n")
        (folder / "build/etcd").mkdir(parents=True)
        (folder / "build/bin").symlink_to(BIN_DIR)
        (folder / "build/etcd/kubernetes").symlink_to(PROGRAMS.parent)
        # The tests may run under make, and with the kubeconfig of a real cluster.
        self.environment = {**os.environ, "MAKEFLAGS": "-s", "KUBECONFIG": os.devnull}

    def shell(self, lines: str, **options) -> str:
        return run("bash", "-ec", lines, cwd=self.folder, env=self.environment, **options)

    def in_demo(self, lines: str, **options) -> str:
        return self.shell(f"source build/demo/env\n{lines}", **options)

    def start_demo(self) -> subprocess.Popen[str]:
        """Runs `make demo` as a terminal does: in a process group of its own, with Ctrl-C."""
        return subprocess.Popen(
            ["env", "--default-signal=INT", "make", "demo"],
            cwd=self.folder,
            env=self.environment,
            stdout=subprocess.PIPE,
            text=True,
            start_new_session=True,
        )

    def processes(self) -> dict[int, str]:
        """The command lines of all processes that work in this copy."""
        found = {}
        for entry in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if (entry / "cwd").readlink().is_relative_to(self.folder):
                    found[int(entry.name)] = (entry / "cmdline").read_text()
        return found

    def shop(self) -> dict:
        """The UID and the content of each object, and the number of Pods."""
        listed = self.in_demo(f"kubectl get -n shop {KINDS},pv,pods -o json")
        items = json.loads(listed)["items"]
        found = {"pods": sum(each["kind"] == "Pod" for each in items)}
        for each in items:
            if each["kind"] != "Pod":
                content = each.get("spec"), each.get("data"), each.get("status", {}).get("phase")
                found[each["kind"], each["metadata"]["name"]] = each["metadata"]["uid"], content
        return found


@pytest.fixture
def clone(tmp_path):
    clone = Clone(tmp_path / "a user's clone")
    yield clone
    clone.shell("make down")
    wait_until("no process is left", lambda: not clone.processes())


def listening_hosts(pids) -> list[str]:
    """The hosts at which these processes listen, in the hexadecimal form of /proc."""
    own = set()
    for pid in pids:
        for descriptor in Path(f"/proc/{pid}/fd").iterdir():
            with contextlib.suppress(FileNotFoundError):
                own.add(str(descriptor.readlink()))
    lines = [
        line for table in Path("/proc/net").glob("tcp*") for line in table.read_text().split("\n")
    ]
    listening = [row for row in map(str.split, lines) if row[3:4] == ["0A"]]
    return [row[1].split(":")[0] for row in listening if f"socket:[{row[9]}]" in own]


def test_the_lines_of_the_readme_bring_the_shop_back(clone):
    blocks = (ROOT / "README.md").read_text(encoding="utf-8").split("```")[1::2]
    (block,) = [block for block in blocks if "kube undelete" in block and "-etcd" not in block]
    start, *lines = [line.split("#")[0].strip() for line in block.splitlines()[1:]]
    assert re.findall(r"^  (\w.*)", clone.shell(start), re.M) == lines
    assert set(listening_hosts(clone.processes())) == {"0100007F"}
    before = clone.shop()
    assert before["pods"] == 3

    said = clone.shell("\n".join(lines), stdin="y\n")
    assert "+ namespace/shop" in said and "blog" not in said
    wait_until("the shop is whole", lambda: clone.shop() == before, 60, 1)
    time.sleep(5)  # No event says that the controllers will delete nothing more.
    assert clone.shop() == before


def test_with_a_mirror_the_shop_returns_into_a_real_etcd(clone):
    (clone.folder / "build/etcd/bin").symlink_to(installed("bin/etcd").parent)
    lines = re.findall(r"^  (\w.*)", clone.shell("make demo MIRROR=1"), re.M)
    assert lines[-1].endswith("--into-etcd")
    assert set(listening_hosts(clone.processes())) == {"0100007F"}
    assert "scripts/demo stop" in clone.shell("make demo", code=2)
    before = clone.shop()

    said = clone.shell("\n".join(lines), stdin="y\n")
    assert "+ namespace/shop" in said and "blog" not in said
    wait_until("the shop is whole", lambda: clone.shop() == before, 60, 1)
    clone.in_demo("paxledger mirror verify")


def test_two_starts_give_one_demo_and_a_later_one_changes_nothing(clone):
    with clone.start_demo() as first, clone.start_demo() as second:
        outputs = [each.communicate(timeout=scaled(120))[0] for each in (first, second)]
    assert (first.returncode, second.returncode) == (0, 0)
    running = clone.processes()
    assert len(running) == SERVERS
    outputs.append(clone.shell("make demo"))
    assert "running already" in outputs[-1] and clone.processes() == running

    (link,) = {re.search(r"http://\S+", each)[0] for each in outputs}
    assert "token=" in link
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(link) as page:
        assert b"<title>Paxledger" in page.read()
    assert "shop" in clone.in_demo("cd /; kubectl paxledger get ns/shop; helm list -n shop")


@pytest.mark.parametrize("victim", ["supervise", "kube-apiserver"])
def test_a_crash_ends_all_and_the_next_start_has_a_new_shop(clone, victim):
    clone.shell("make demo")
    clone.in_demo("kubectl delete -n shop configmap settings")
    (pid,) = [pid for pid, line in clone.processes().items() if f"{victim}\0" in line]
    os.kill(pid, signal.SIGKILL)
    wait_until("no process is left", lambda: not clone.processes())
    assert "running already" not in clone.shell("make demo")
    assert ("ConfigMap", "settings") in clone.shop()


def test_it_runs_beside_busy_ports_and_the_nodes_of_make_up(clone):
    with contextlib.ExitStack() as stack:
        for port in range(7500, 7510):
            with contextlib.suppress(OSError):  # Then it is busy already.
                stack.enter_context(socket.create_server(("127.0.0.1", port)))
        nodes = Cluster(clone.folder, 1)
        stack.callback(nodes.close)
        clone.shell("build/bin/paxledger up; build/bin/paxledger put alice 555-0100; make demo")
        clone.in_demo("paxledger get alice", code=1)
        own = f"paxledger get alice -f {shlex.quote(str(nodes.config))}"
        assert clone.in_demo(own) == "555-0100\n"
        assert "stopped the demo" in clone.shell("make down")


def test_ctrl_c_during_the_start_leaves_nothing_running(clone):
    with clone.start_demo() as make:
        wait_until("it starts", (clone.folder / "build/demo/kubernetes/log").exists, 60)
        os.killpg(make.pid, signal.SIGINT)
        said, _ = make.communicate(timeout=scaled(60))
    assert make.returncode != 0 and "Try:" not in said
    wait_until("no process is left", lambda: not clone.processes())


def test_a_server_that_cannot_start_is_named_with_its_log(clone):
    programs = clone.folder / "build/bin"
    programs.unlink()
    programs.mkdir()
    (programs / "paxledger").symlink_to(BIN_DIR / "paxledger")
    (programs / "paxledgerd").write_text("#!/bin/sh\necho the disk is full\nexit 74\n")
    (programs / "paxledgerd").chmod(0o755)
    said = clone.shell("make demo", code=2)
    assert "paxledgerd has ended with code 74" in said and "the disk is full" in said


def test_a_missing_micromamba_is_reported_before_anything_else(clone):
    (clone.folder / "build/etcd/kubernetes").unlink()
    said = clone.shell("MAMBA_EXE=/missing CONDA_EXE=/missing make demo", code=2)
    assert "micromamba-installation.html" in said
    assert "Install packages" not in said and "Build" not in said
