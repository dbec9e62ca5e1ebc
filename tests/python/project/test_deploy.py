"""What deploy/ has for production works with the real programs."""

from __future__ import annotations

import contextlib
import os
import re
import socket
import subprocess
from pathlib import Path

import pytest
import yaml
from outside_project import build_project, example_of_the_guide

from cluster import COMMAND, ROOT
from cluster_fixtures import MakeCluster
from etcd_front import Server, make_front
from mirrors import Mirror
from ports import PortBlock
from waiting import wait_until
from zeromq_probe import fetch, publish

__all__ = ["make_front"]

DEPLOY = ROOT / "deploy"


def specs(kind: str, manifest: str) -> list:
    objects = yaml.safe_load_all((DEPLOY / manifest).read_bytes())
    return [each["spec"] for each in objects if each["kind"] == kind]


def test_alerts_and_dashboard_name_metrics_that_a_node_has(make_cluster, make_front, tmp_path):
    cluster = make_cluster().start()
    text = cluster.node(1).http("/metrics")[1]
    http = f"127.0.0.1:{cluster.take_port()}"
    entry = ["scans", "--bind", f"tcp://127.0.0.1:{cluster.take_port()}", "--http", http]
    with subprocess.Popen([COMMAND, "zeromq", "-f", cluster.config, *entry]) as front:
        try:
            text += wait_until("the front serves", lambda: fetch(http, "/metrics"))[1]
        finally:
            front.terminate()
    with Mirror(tmp_path / "mirror") as mirror:
        mirror.prepare(make_front(cluster).url)
        mirror.start()
        mirror.wait_for(1)
        text += mirror.http("/metrics")
    real = set(re.findall(r"^(?:# TYPE )?(paxledger_\w+)", text, re.M))
    for file in ("prometheus/alerts.yml", "grafana/dashboard.json"):
        named = set(re.findall(r"\bpaxledger_\w+", (DEPLOY / file).read_text(encoding="utf-8")))
        assert named, file
        assert named <= real, file


def test_a_service_that_listens_can_tell_local_users_apart() -> None:
    for unit in ("paxledger", "paxledger-etcd", "paxledger-zeromq"):
        text = (DEPLOY / f"systemd/{unit}.service").read_text(encoding="utf-8")
        assert "\nPrivateUsers=" not in text
        assert re.search(r"^RestrictAddressFamilies=.*AF_NETLINK", text, re.M)


def test_every_server_has_a_memory_limit() -> None:
    for unit in ("paxledger", "paxledger-etcd", "paxledger-zeromq"):
        assert "\nMemoryMax=" in (DEPLOY / f"systemd/{unit}.service").read_text(encoding="utf-8")
    (nodes,) = specs("StatefulSet", "kubernetes.yaml")
    (node,) = nodes["template"]["spec"]["containers"]
    assert node["resources"]["limits"]["memory"] == "2Gi"
    assert node["resources"]["requests"]["memory"] == node["resources"]["limits"]["memory"]


def test_a_scheduled_backup_is_repeated_only_if_the_cluster_did_not_answer(
    make_cluster: MakeCluster, tmp_path: Path
) -> None:
    unit = (DEPLOY / "systemd/paxledger-backup.service").read_text(encoding="utf-8")
    settings = dict(re.findall(r"^(Restart\w*)=(.+)$", unit, re.M))
    (cron_job,) = specs("CronJob", "kubernetes-backup.yaml")
    job = cron_job["jobTemplate"]["spec"]
    (rule,) = job["podFailurePolicy"]["rules"]
    final = rule["onExitCodes"]["values"]
    assert settings["Restart"] == "on-failure" and job["backoffLimit"] > 0
    assert (rule["action"], rule["onExitCodes"]["operator"]) == ("FailJob", "In")
    assert settings["RestartPreventExitStatus"].split() == [str(code) for code in final]

    cluster = make_cluster(1).start()
    backup = ["backup", tmp_path / "backups", "--history", "--keep=1"]
    Path(cluster.json(*backup)["file"]).write_bytes(b"damaged")
    assert cluster.command(*backup).returncode in final
    cluster.node(1).pause()
    assert cluster.command(*backup, "--timeout=100ms").returncode not in [0, *final]
    cluster.kill()
    assert cluster.command(*backup, "--timeout=100ms").returncode not in [0, *final]


def test_nodes_and_fronts_have_disruption_budgets() -> None:
    for kind, file in (("StatefulSet", "kubernetes.yaml"), ("Deployment", "kubernetes-etcd.yaml")):
        (servers,) = specs(kind, file)
        (budget,) = specs("PodDisruptionBudget", file)
        assert (budget["selector"], budget["maxUnavailable"]) == (servers["selector"], 1)


@pytest.mark.parametrize(
    ("searched", "given", "domain"),
    [
        ("shop.svc.east.test svc.east.test east.test svc.other.test", "", "east.test"),
        ("other.test", "", "cluster.local"),
        ("shop.svc.east.test svc.east.test", "west.test", "west.test"),
    ],
)
def test_the_certificate_of_the_fronts_has_all_names_of_their_service(
    tmp_path: Path, searched: str, given: str, domain: str
) -> None:
    (tmp_path / "resolv.conf").write_text(f"search {searched}\noptions ndots:5\n")
    (tmp_path / "kubectl").write_text(
        """#!/bin/bash
case "$1 $2" in
  "get service") echo -n shop ;;
  "create secret") cp -r "${5#--from-file=}" "$4" ;;
  "exec paxledger-1") shift 3; [[ $1 == paxledger ]] || "${@#/etc/}" ;;
esac
"""
    )
    (tmp_path / "kubectl").chmod(0o755)
    variables = {"PATH": f"{tmp_path}:{os.environ['PATH']}", "CLUSTER_DOMAIN": given}
    subprocess.run([DEPLOY / "kubernetes-found-etcd"], check=True, env=variables, cwd=tmp_path)
    show = ["openssl", "x509", "-text", "-in", tmp_path / "paxledger-etcd/tls.crt"]
    names = re.findall(r"DNS:paxledger-etcd([\w.]*)", subprocess.check_output(show, text=True))
    assert names == ["", ".shop", ".shop.svc", f".shop.svc.{domain}"]


def test_each_alert_fires_when_it_should() -> None:
    rules = DEPLOY / "prometheus/alerts_test.yml"
    subprocess.run([ROOT / "scripts/internal/promtool", "test", "rules", rules], check=True)


def test_the_service_and_the_client_of_the_debian_package_run(
    make_cluster: MakeCluster, tmp_path: Path
) -> None:
    pack = ["cpack", "--config", ROOT / "build/release/CPackConfig.cmake", "-B", tmp_path]
    subprocess.run(pack, check=True)
    (package,) = tmp_path.glob("*.deb")
    installed = tmp_path / "installed"
    subprocess.run(["dpkg-deb", "--extract", package, installed], check=True)

    cluster = make_cluster(1)
    state = installed / "var/lib/paxledger"
    state.parent.mkdir(parents=True)
    state.symlink_to(cluster.root)
    unit = (installed / "usr/lib/systemd/system/paxledger.service").read_text(encoding="utf-8")
    (command,) = re.findall(r"^ExecStart=(.+)$", unit, re.M)
    command = command.replace("$OPTIONS", "--node 1 --initialise")
    words = re.sub(r"(?<!\S)/", f"{installed}/", command).split()
    node = cluster.node(1)
    node.process = subprocess.Popen(words)
    node.wait_ready()

    example = build_project(example_of_the_guide(), tmp_path / "app", installed / "usr")
    subprocess.run([example], cwd=cluster.root, check=True)
    assert cluster.command("get", "visits").stdout == "1\n"

    assert b"undelete" in subprocess.check_output([installed / "usr/bin/kubectl-paxledger", "-h"])

    for name in ("paxledger-backup.service", "paxledger-backup.timer"):
        assert (installed / "usr/lib/systemd/system" / name).is_file()

    for name in (
        "man/man1/paxledger.1.gz",
        "man/man1/paxledger-lease-grant.1.gz",
        "man/man1/paxledgerd.1.gz",
        "bash-completion/completions/paxledger",
        "zsh/vendor-completions/_paxledger",
        "fish/vendor_completions.d/paxledger.fish",
    ):
        assert (installed / "usr/share" / name).stat().st_size > 100

    address = f"tcp://127.0.0.1:{cluster.take_port()}"
    with cluster.config.open("a") as file:
        file.write(f"history: 7d\nzeromq: [{{topic: scans, bind: {address}}}]\n")
    unit = (installed / "usr/lib/systemd/system/paxledger-zeromq.service").read_text("utf-8")
    (command,) = re.findall(r"^ExecStart=(.+)$", unit, re.M)
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.bind("")
        systemd.settimeout(60)
        variables = {"NOTIFY_SOCKET": "@" + systemd.getsockname()[1:].decode()}
        words = re.sub(r"(?<!\S)/", f"{installed}/", command).split()
        with subprocess.Popen(words, env=variables) as service:
            try:
                assert b"READY=1" in systemd.recv(100)
                assert publish(address, b"hello") > 0
            finally:
                service.terminate()
    assert service.returncode == 0

    defaults = "/etc/default/paxledger-etcd"
    assert "CREDENTIALS=" in (installed / defaults[1:]).read_text(encoding="utf-8")
    kept = subprocess.check_output(["dpkg-deb", "--info", package, "conffiles"], text=True)
    assert kept.split() == [defaults]
    unit = (installed / "usr/lib/systemd/system/paxledger-etcd.service").read_text(encoding="utf-8")
    (command,) = re.findall(r"^ExecStart=/(.+)$", unit, re.M)
    with contextlib.closing(PortBlock()) as ports:
        front = Server(ports.take(), tmp_path / "front.log")
        command = command.replace("${CREDENTIALS}", str(cluster.config))
        command = command.replace("$OPTIONS", f"--listen {front.address}")
        front.arguments = [*f"{installed}/{command}".split()]
        front.start()
        assert front.call("kv/range", key=b"visits")["kvs"][0]["value"] == b"1"
        front.stop()
