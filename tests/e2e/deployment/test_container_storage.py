"""Backups, restores and full volumes, with the scripts of the manifests run as processes."""

from __future__ import annotations

import contextlib
import os
import shlex
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

from cluster import BIN_DIR
from cluster_fixtures import MakeCluster
from deployment.secrets_api import SecretsApi, api  # noqa: F401
from deployment.test_containers import DEPLOY, Containers, container_script, pods  # noqa: F401
from failures.test_disk_failures import NO_RESERVE, SmallDisk, small_disk  # noqa: F401
from machines import Machines
from ports import PortBlock
from waiting import scaled

PATH = f"{BIN_DIR}:{os.environ['PATH']}"


def run_cron_job(machines: Machines, secret: Path, folder: Path, backups: Path) -> None:
    objects = yaml.safe_load_all((DEPLOY / "kubernetes-backup.yaml").read_bytes())
    (cron_job,) = (each for each in objects if each["kind"] == "CronJob")
    pod = cron_job["spec"]["jobTemplate"]["spec"]["template"]["spec"]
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
    api: SecretsApi,  # noqa: F811
    tmp_path: Path,
) -> None:
    old, backups = make_cluster(1, with_keys=True), tmp_path / "saved"
    secret = api.secrets / "paxledger"
    credentials = old.start().command("user", "add", "app", "--role", "write").stdout
    good = old.json("put", "k", "v")["revision"]
    old.json("put", "k", "a mistake")
    file = old.json("backup", backups, "--history", "--keep", 1)["file"]
    old.stop()

    enter = "\n".join(
        f'  "exec {name}") exec {shlex.join(pods.inside(name))} "${{@:5}}" ;;'
        for name in Containers.NAMES
    )
    prepare = shlex.join(api.command("prepare-node", FOUND="false"))
    kubectl = tmp_path / "kubectl"
    kubectl.write_text(
        f"""#!/bin/bash
case "$1 $2" in
  "get service") echo -n shop ;;
  "get statefulset") echo -n 3 ;;
  "get secret") [[ ! -e {secret} ]] || echo paxledger ;;
  "create secret") cp -r "${{5#--from-file=}}" {secret}.new && mv {secret}.new {secret} ;;
  "wait "*) cd {tmp_path}/${{2#pod/}} && HOSTNAME=${{2#pod/}} {prepare} && touch prepared ;;
  "patch secret") rm {secret}/restoring ;;
{enter}
esac
"""
    )
    kubectl.chmod(0o755)
    wait = "until [ -e prepared ]; do sleep 0.1; done\n"
    nodes = Containers(pods, wait + container_script("kubernetes.yaml"), ".shop.svc")
    nodes.give_addresses("10.0.0.")
    for name in nodes.NAMES:
        nodes.start(name)
    restore = [DEPLOY / "kubernetes-restore", file, "--at", str(good)]
    with contextlib.closing(PortBlock()) as ports:
        free = " ".join(str(ports.take()) for _ in range(9))
        environment = {**os.environ, "PATH": f"{tmp_path}:{PATH}", "PORTS": free}
        advice = subprocess.check_output(restore, env=environment, timeout=scaled(60), text=True)
        again = subprocess.run(restore, env=environment, capture_output=True, check=False)
    assert "paxledger-1 -- cat cluster.yaml" in advice and "nodes.yaml" not in advice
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
    api: SecretsApi,  # noqa: F811
) -> None:
    cluster = make_cluster(1, with_keys=True, settings=NO_RESERVE)
    secret = api.secrets / "paxledger"
    secret.mkdir()
    for file in (cluster.config, cluster.data_dir / "node-1.key"):
        shutil.copy(file, secret)
    (secret / "http.token").write_text("a" * 40)
    pod = ["env", "-C", str(small_disk.folder), "HOSTNAME=paxledger-1", f"PATH={PATH}"]
    drawn = ["install", "-D", "-m600", secret / "node-1.key", "data/drawn.key"]
    subprocess.run([*small_disk.inside, *pod, *drawn], check=True)
    prepare = shlex.join(api.command("prepare-node", SIZE=1))
    script = f"{prepare}\n{container_script('kubernetes.yaml')}".replace("--bind ::", "")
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
