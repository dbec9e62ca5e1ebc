"""The scripts of the Compose file, run in namespaces."""

from __future__ import annotations

import os
import shlex
import subprocess
from pathlib import Path

import pytest
import yaml

from cluster import BIN_DIR
from cluster_fixtures import MakeCluster
from deployment.test_containers import DEPLOY, Containers, pods  # noqa: F401
from etcd_front import require_front
from failures.test_disk_failures import SmallDisk, small_disk  # noqa: F401
from machines import Machines
from waiting import wait_until

PATH = f"{BIN_DIR}:{os.environ['PATH']}"


@pytest.mark.quick
def test_compose_founds_the_cluster_once(pods: Machines, tmp_path: Path) -> None:  # noqa: F811
    text = (DEPLOY / "compose.yaml").read_text(encoding="utf-8")
    assert "$" not in text.replace("$$", ""), "Compose would replace it"
    services = yaml.safe_load(text.replace("$$", "$"))["services"]
    volumes = tmp_path / "nodes"
    volumes.mkdir()
    for name in Containers.NAMES:
        (volumes / name[-1]).symlink_to(tmp_path / name)
    found = services["found"]["command"][0].replace(" paxledger: ", " root: ")
    nodes = Containers(pods, services["paxledger-1"]["command"][0])

    def up(network: str) -> None:
        pods.run("paxledger-1", f"cd {volumes}; sh -euc {shlex.quote(found)}")
        nodes.give_addresses(network)
        for name in nodes.NAMES:
            nodes.start(name)

    up("10.0.0.")
    pods.run("paxledger-1", "paxledger put k v --timeout 20s")
    nodes.wait_ready()
    for name in nodes.NAMES:
        pods.run(name, shlex.join(services[name]["healthcheck"]["test"][1:]))
    for name in nodes.NAMES:
        nodes.stop(name)
    pods.run("paxledger-3", "rm -r data/node-3")
    up("10.0.7.")
    assert not list(volumes.glob("*/found"))
    nodes.wait_ready()

    require_front()
    add_user = services["etcd-user"]["command"][0].replace("/node/", "")
    pods.run("paxledger-1", f"{add_user}; {add_user}")
    pods.start("paxledger-1", f"HOSTNAME=etcd-1; {services['etcd-1']['command'][0]}")
    probe = shlex.join(services["etcd-1"]["healthcheck"]["test"][1:])
    probe = probe.replace("127.0.0.1", "10.0.7.1").replace("1.0\\r", "1.0\\r\\nHost: etcd-1\\r")
    wait_until("the front serves", lambda: pods.run("paxledger-2", f"{probe}; echo ok") == "ok\n")


def test_compose_adds_no_user_whose_secret_it_cannot_store(
    make_cluster: MakeCluster,
    small_disk: SmallDisk,  # noqa: F811
) -> None:
    cluster = make_cluster(1, with_keys=True).start()
    service = yaml.safe_load((DEPLOY / "compose.yaml").read_bytes())["services"]["etcd-user"]
    script = service["command"][0].replace("/node/", f"{cluster.root}/")
    inside = [*small_disk.inside, "env", "-C", small_disk.folder, f"PATH={PATH}"]
    small_disk.fill()
    assert subprocess.run([*inside, "sh", "-euc", script], check=False).returncode != 0
    assert "etcd" not in cluster.command("user", "list").stdout
    small_disk.grow()
    subprocess.run([*inside, "sh", "-euc", f"{script}; paxledger scan -f credentials"], check=True)


def test_every_server_has_a_memory_limit():
    services = yaml.safe_load((DEPLOY / "compose.yaml").read_bytes())["services"]
    assert [name for name, each in services.items() if "mem_limit" not in each] == ["found"]
