"""The commands of the Compose file, run in namespaces. tests/deploy runs them under Docker."""

from __future__ import annotations

import contextlib
import json
import os
import re
import shlex
import shutil
import subprocess

import pytest
import yaml

from cluster import BIN_DIR, ROOT
from etcd_front import require_front
from failures.test_disk_failures import small_disk
from machines import Machines, finish, joins
from waiting import wait_until

__all__ = ["small_disk"]

TEXT = (ROOT / "deploy/compose.yaml").read_text(encoding="utf-8")
WITH_DEFAULTS = re.sub(r"\$\{\w+:-(.*?)\}", r"\1", TEXT)
SERVICES = yaml.safe_load(WITH_DEFAULTS.replace("$$", "$"))["services"]
NODES = ("1", "2", "3")


def in_container(service, *command):
    """A script with the command of a service, or with another one in its environment."""
    spec = SERVICES[service]
    variables = [f"{name}={value}" for name, value in spec["environment"].items()]
    words = command or [*spec["entrypoint"], *spec["command"]]
    # The namespaces have only one user.
    return (
        f"chown() {{ :; }}; export -f chown; PATH+=:{shlex.quote(str(ROOT / 'deploy/compose'))}; "
        f"exec env HOSTNAME={service} {shlex.join([*variables, *words])}"
    )


class Project:
    """Each volume is a folder, and the nodes and fronts have a machine in theirs."""

    def __init__(self, volumes):
        self.volumes = volumes
        self.machines = Machines(volumes, [*NODES, "etcd"])
        self.machines.set_hosts({f"paxledger-{node}": f"10.0.0.{node}" for node in NODES})
        self._running = {}
        self.lose("keys", "admin", "console", "access")

    def set_up(self, service, *command, succeeds=True):
        script = f"cd ..; {in_container(service, *command)}"
        return finish(self.machines.start("etcd", script), succeeds)

    def up(self, nodes=NODES):
        output = self.set_up("found")
        for node in set(nodes) - set(self._running):
            self._running[node] = self.machines.start(node, in_container(f"paxledger-{node}"))
        self.set_up("users")
        for node in nodes:
            self.wait_healthy(node, f"paxledger-{node}")
        return output

    def wait_healthy(self, machine, service):
        probe = in_container(service, *SERVICES[service]["healthcheck"]["test"][1:])
        wait_until(f"{service} is healthy", lambda: self.machines.run(machine, probe) == "", 30)

    def stop(self, *nodes):
        for node in nodes:
            self._running[node].terminate()
        for node in nodes:
            finish(self._running.pop(node))

    def lose(self, *volumes):
        for name in volumes:
            shutil.rmtree(self.volumes / name, ignore_errors=True)
            (self.volumes / name).mkdir()

    def admin(self, arguments):
        command = f"cd ..; HOME=$PWD paxledger -f admin/credentials --timeout 20s {arguments}"
        return self.machines.run("etcd", command)

    def files(self, pattern):
        return {file: file.read_text() for file in self.volumes.glob(pattern)}

    def name(self):
        return yaml.safe_load((self.volumes / "1/cluster.yaml").read_text())["cluster"]

    def close(self):
        with contextlib.closing(self.machines):
            self.stop(*self._running)


@pytest.fixture
def project(tmp_path):
    with contextlib.closing(Project(tmp_path)) as made:
        yield made


@pytest.mark.quick
def test_a_node_that_lost_its_volume_returns_with_its_key_and_not_as_new(project):
    project.up()
    project.admin("put k v")
    before = project.name(), project.files("?/data/*.key"), project.files("access/*.link")
    project.stop("1")
    project.lose("1")
    assert "node 1 has its key and configuration back" in project.set_up("found")
    assert not project.files("*/found")
    project.up()
    assert project.admin("get k --node 1") == "v\n"
    assert (project.name(), project.files("?/data/*.key"), project.files("access/*.link")) == before


def test_each_cluster_draws_its_name_once(project):
    project.set_up("found")
    first = project.name()
    project.set_up("found")
    assert project.name() == first
    project.lose(*NODES, "keys")
    project.set_up("found")
    assert project.name() != first


def test_a_node_whose_saved_key_is_outdated_can_be_replaced(project):
    project.up()
    project.admin("put k v")
    project.machines.run("1", "paxledger member renew-key")
    project.stop("1")
    project.lose("1")
    assert "no copy of the current key of node 1" in project.up(["2", "3"])
    (join,) = joins(project.machines.run("2", "paxledger member replace 1"))
    project.machines.run("1", f"{join} --advertise paxledger-1 --no-start")
    project.up()
    assert project.admin("get k --node 1") == "v\n"


def test_only_a_restore_follows_the_loss_of_all_nodes(project):
    project.up()
    old = project.name()
    project.admin("put k v")
    project.admin("backup saved")
    project.stop(*NODES)
    assert "never overwrites" in project.set_up("found", "compose-restore", "saved", succeeds=False)
    project.lose(*NODES)
    assert "all nodes have lost their data" in project.set_up("found", succeeds=False)
    project.lose("keys", "admin")
    assert "mistyped" in project.set_up("found", "compose-restore", "mistyped", succeeds=False)
    assert "a restore has not finished" in project.set_up("found", succeeds=False)
    project.set_up("found", "compose-restore", "saved")
    for _ in range(2):
        project.up()
        assert [project.admin(f"get k --node {node}") for node in NODES] == ["v\n"] * 3
    assert project.name() != old


def test_the_last_node_with_data_gives_a_backup(project):
    project.up()
    project.admin("put k v")
    assert project.admin("get k --node 2") == "v\n"
    project.stop(*NODES)
    project.lose("1", "3")
    assert "the nodes 1 and 3 have lost their data" in project.set_up("found", succeeds=False)
    assert "has no data" in project.set_up("found", "compose-recover", "1", "saved", succeeds=False)
    before = {file: file.stat().st_mtime_ns for file in project.volumes.glob("2/**/*")}
    project.set_up("found", "compose-recover", "2", "saved")
    assert {file: file.stat().st_mtime_ns for file in project.volumes.glob("2/**/*")} == before
    project.lose("2")
    project.set_up("found", "compose-restore", "saved")
    project.up()
    assert project.admin("get k") == "v\n"


def test_the_host_gets_private_files_and_the_published_front_demands_them(project):
    require_front()
    project.up()
    project.admin("put k v")
    project.set_up("etcd-user")
    files = project.files("access/*")
    project.set_up("etcd-user")
    assert project.files("access/*") == files
    assert {file.stat().st_mode & 0o777 for file in files} == {0o600}
    nodes = yaml.safe_load(files[project.volumes / "access/admin.credentials"])["nodes"]
    published = [SERVICES[f"paxledger-{node}"]["ports"] for node in NODES]
    assert [[f"{node['client']}:7101"] for node in nodes] == published

    for machine, service in (("etcd", "etcd"), ("1", "etcd-1")):
        project.machines.start(machine, f"cd ../etcd; {in_container(service)}")
        project.wait_healthy(machine, service)
    read = """curl -sS -d '{"key": "aw=="}' """
    assert '"dg=="' in project.machines.run("2", f"{read} -H Host:etcd-1 10.0.0.1:2379/v3/kv/range")
    secure = f"cd ../access; {read} --cacert etcd-ca.crt https://127.0.0.1:2379/v3/kv/range"
    project.machines.fail("etcd", secure)
    answer = project.machines.run("etcd", f"{secure} --cert etcd-client.crt --key etcd-client.key")
    assert json.loads(answer)["kvs"][0]["value"] == "dg=="

    project.lose("console")
    assert "user remove compose-console" in project.set_up("users", succeeds=False)
    project.admin("user remove compose-console")
    project.set_up("users")
    wrong = project.set_up("users", "PAXLEDGER_PORT_2=0", "compose-users", succeeds=False)
    assert "invalid PAXLEDGER_PORT_2 '0'" in wrong


def test_no_user_is_added_whose_secret_cannot_be_stored(make_cluster, small_disk, tmp_path):
    cluster, volumes = make_cluster(1, with_keys=True).start(), tmp_path / "volumes"
    (volumes / "access").mkdir(parents=True)
    (volumes / "keys").symlink_to(cluster.root)
    (volumes / "etcd").symlink_to(small_disk.folder)
    inside = [*small_disk.inside, "env", "-C", volumes, f"PATH={BIN_DIR}:{os.environ['PATH']}"]
    add_user = [*inside, "bash", "-c", in_container("etcd-user")]
    small_disk.fill()
    assert subprocess.run(add_user, check=False).returncode != 0
    assert "etcd" not in cluster.command("user", "list").stdout
    small_disk.grow()
    subprocess.run(add_user, check=True)
    subprocess.run([*inside, "paxledger", "scan", "-f", "etcd/credentials"], check=True)


def test_services_have_limits_ask_no_registry_and_publish_nothing_insecure():
    assert "$" not in WITH_DEFAULTS.replace("$$", ""), "Compose would replace it"
    assert [name for name, each in SERVICES.items() if "mem_limit" not in each] == ["found"]
    for service in SERVICES.values():
        assert service["pull_policy"] == ("build" if "build" in service else "never")
        for port in service.get("ports", []):
            assert port.startswith("127.0.0.1:") and "--insecure" not in service["command"][0]
