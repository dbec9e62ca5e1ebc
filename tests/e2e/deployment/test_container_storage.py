"""Backups, restores and full volumes, with the scripts of the manifests run as processes."""

from __future__ import annotations

import contextlib
import os
import shlex
import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest
import yaml

from cluster import BIN_DIR
from cluster_fixtures import MakeCluster
from deployment.test_containers import DEPLOY, Containers, pods  # noqa: F401
from failures.test_disk_failures import SmallDisk, small_disk  # noqa: F401
from machines import Machines
from ports import PortBlock
from waiting import scaled

PATH = f"{BIN_DIR}:{os.environ['PATH']}"


def first_spec(manifest: str) -> Any:
    return next(yaml.safe_load_all((DEPLOY / manifest).read_bytes()))["spec"]


def node_script(secret: Path) -> str:
    (script,) = first_spec("kubernetes.yaml")["template"]["spec"]["containers"][0]["args"]
    return script.replace("/etc/paxledger", str(secret))


def run_cron_job(machines: Machines, secret: Path, folder: Path, backups: Path) -> None:
    pod = first_spec("kubernetes-backup.yaml")["jobTemplate"]["spec"]["template"]["spec"]
    (container,) = pod["containers"]
    mounted = folder / "secret"
    mounted.mkdir(parents=True)
    for item in pod["volumes"][-1]["secret"]["items"]:
        if (secret / item["key"]).exists():
            shutil.copy(secret / item["key"], mounted / item["path"])
    script = container["args"][0].replace("/etc/paxledger", str(mounted))
    script = script.replace("/var/backups/paxledger", str(backups))
    variables = [f"{each['name']}={each['value']}" for each in container["env"]]
    command = ["env", "-C", str(folder), *variables, *container["command"], script]
    machines.run("paxledger-2", shlex.join(command))


def test_kubernetes_restores_a_backup_and_its_cron_job_makes_new_ones(
    make_cluster: MakeCluster,
    pods: Machines,  # noqa: F811
    tmp_path: Path,
) -> None:
    old, backups, secret = make_cluster(1, with_keys=True), tmp_path / "saved", tmp_path / "secret"
    credentials = old.start().command("user", "add", "app", "--role", "write").stdout
    good = old.json("put", "k", "v")["revision"]
    old.json("put", "k", "a mistake")
    file = old.json("backup", backups, "--history", "--keep", 1)["file"]
    old.stop()

    enter = "\n".join(
        f'  "exec {name}") exec {shlex.join(pods.inside(name))} "${{@:5}}" ;;'
        for name in Containers.NAMES
    )
    kubectl = tmp_path / "kubectl"
    kubectl.write_text(
        f"""#!/bin/bash
case "$1 $2" in
  "get service") echo -n shop ;;
  "get secret") [[ ! -e {secret} ]] || echo paxledger ;;
  "create secret") cp -r "${{5#--from-file=}}" {secret}.new && mv {secret}.new {secret} ;;
  "wait "*) until [[ -e {tmp_path}/${{2#pod/}}/data/node-${{2##*-}}.key ]]; do sleep 0.1; done ;;
  "patch secret") rm {secret}/restoring ;;
{enter}
esac
"""
    )
    kubectl.chmod(0o755)
    mount = f"until [ -e {secret} ]; do sleep 0.1; done\n"
    nodes = Containers(pods, mount + node_script(secret), ".shop.svc")
    nodes.give_addresses("10.0.0.")
    for name in nodes.NAMES:
        nodes.start(name)
    restore = [DEPLOY / "kubernetes-restore", file, "--at", str(good)]
    with contextlib.closing(PortBlock()) as ports:
        free = " ".join(str(ports.take()) for _ in range(9))
        environment = {**os.environ, "PATH": f"{tmp_path}:{PATH}", "PORTS": free}
        subprocess.run(restore, check=True, env=environment, timeout=scaled(60))
        again = subprocess.run(restore, env=environment, capture_output=True, check=False)
    assert again.returncode == 1 and b"never overwrites" in again.stderr
    nodes.wait_ready()

    (line,) = (each for each in credentials.splitlines() if each.startswith("secret:"))
    (tmp_path / "app").touch(0o600)
    (tmp_path / "app").write_text(f"{line}\n{(secret / 'cluster.yaml').read_text()}")
    for value in ("1", "2"):
        pods.run("paxledger-3", f"paxledger put new {value} -f {tmp_path}/app")
        run_cron_job(pods, secret, tmp_path / f"job-{value}", backups)
    (made,) = set(backups.glob("*.backup")) - {Path(file)}
    changes = old.json("history", "new", "--backup", made)["changes"]
    assert [(each["value"], each["user"]) for each in changes] == [("2", "app"), ("1", "app")]


@pytest.mark.quick
def test_a_pod_starts_its_node_on_a_full_volume(
    make_cluster: MakeCluster,
    small_disk: SmallDisk,  # noqa: F811
    tmp_path: Path,
) -> None:
    cluster, secret = make_cluster(1, with_keys=True), tmp_path / "secret"
    secret.mkdir()
    for file in (cluster.config, cluster.data_dir / "node-1.key"):
        shutil.copy(file, secret)
    (secret / "http.token").write_text("a" * 40)
    (secret / "found").write_text("--initialise")
    pod = ["env", "-C", str(small_disk.folder), "HOSTNAME=paxledger-1", f"PATH={PATH}"]
    script = node_script(secret).replace("--bind ::", "")
    wrapper = [*small_disk.inside, *pod, "sh", "-euc", script]
    node = cluster.node(1).start(wrapper=wrapper)
    cluster.json("put", "k", "v", "--timeout=20s")
    assert node.stop() == 0

    small_disk.fill()
    with (secret / "cluster.yaml").open("a") as file:
        file.write("# It has grown.\n" * 1000)
    node.start(wrapper=wrapper)
    assert cluster.json("get", "k", "--timeout=20s")["value"] == "v"
    assert "cannot update cluster.yaml" in node.log_text()
    assert "cannot update http.token" not in node.log_text()
    node.kill()
