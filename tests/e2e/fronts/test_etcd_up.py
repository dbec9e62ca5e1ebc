"""`paxledger etcd`, and the fronts that `paxledger up` and Python start for a cluster.yaml."""

import contextlib
import os
import re
import shutil
import signal
import socket
import ssl
import subprocess
import sys
from pathlib import Path

import pytest

import paxledger
from cluster import BIN_DIR, ROOT
from etcd_front import Gateway, require_front
from ports import PortBlock
from supervised import kill_supervisors
from typed_input import shell
from waiting import wait_until

USAGE, OTHER = 2, 8
TLS = "etcd: {cert_file: tls.crt, key_file: tls.key, trusted_ca_file: tls.crt}\n"


@pytest.fixture
def add_fronts(make_cluster):
    """Gives nodes of a cluster an address `etcd`, and returns the ports."""
    require_front()
    clusters = []

    def add(cluster, *nodes, settings=""):
        clusters.append(cluster)
        ports = [block.take() for _ in nodes]
        text = cluster.config.read_text()
        for node, port in zip(nodes, ports, strict=True):
            text = text.replace(f"{{id: {node},", f"{{id: {node}, etcd: 127.0.0.1:{port},")
        cluster.config.write_text(text + settings)
        return ports

    with contextlib.closing(PortBlock()) as block:
        yield add
        for cluster in clusters:
            cluster.command("down")


def fronts_of(cluster):
    """The pid of each front that has a pid file, by its node."""
    files = cluster.data_dir.glob("etcd-*.pid")
    return {int(file.stem[5:]): int(file.read_text().split()[0]) for file in files}


def runs(pid):
    with contextlib.suppress(OSError):
        return b"paxledger-etcd" in Path(f"/proc/{pid}/cmdline").read_bytes()
    return False


@pytest.mark.quick
def test_fronts_start_and_stop_with_the_cluster(make_cluster, add_fronts):
    cluster = make_cluster()
    first, third = map(Gateway, add_fronts(cluster, 1, 3))
    urls = [node.get("etcd") for node in cluster.json("up")["nodes"]]
    assert urls == [first.url, None, third.url]
    first.call("kv/put", key=b"a", value=b"1")
    assert cluster.json("get", "a")["value"] == "1"
    members = third.call("cluster/member/list")["members"]
    assert {url for each in members for url in each["clientURLs"]} == {first.url, third.url}
    assert (cluster.data_dir / "etcd-1.log").exists()

    started = fronts_of(cluster)
    cluster.json("fault", "kill", 1)
    assert first.call("kv/range", key=b"a")["kvs"][0]["value"] == b"1"
    assert f"etcd endpoints: {first.url},{third.url}" in cluster.command("up").stdout
    assert fronts_of(cluster) == started and started.keys() == {1, 3}

    text = cluster.config.read_text()
    cluster.config.write_text(text.replace(f"etcd: {third.address},", ""))
    cluster.json("restart")
    restarted = fronts_of(cluster)
    assert restarted.keys() == {1} and not any(map(runs, started.values()))
    assert first.call("kv/range", key=b"a")["count"] == 1

    cluster.config.write_text(re.sub(r"etcd: \S+", "", text))
    assert cluster.json("down")["stopped"] == 3
    assert not fronts_of(cluster) and not runs(restarted[1])


def test_status_shows_a_front_that_does_not_run(make_cluster, add_fronts, open_console):
    def problems():
        return [(each["kind"], each["text"]) for each in cluster.verdict()["attention"]]

    cluster = make_cluster(1)
    add_fronts(cluster, 1)
    cluster.json("up")
    assert cluster.json("status")["nodes"][0]["etcd_front"] == "running"
    pid = fronts_of(cluster)[1]
    os.kill(pid, signal.SIGSTOP)
    wait_until("it is paused", lambda: problems() == [("front_down", "etcd front paused")])
    kill_supervisors(cluster.data_dir)
    os.kill(pid, signal.SIGKILL)
    wait_until("it is dead", lambda: problems() == [("front_down", "etcd front stopped")])
    assert "node 1: etcd front stopped" in cluster.json("status", code=OTHER)["summary"]
    assert "etcd front stopped" in paxledger.Cluster(cluster.config).status().summary
    open_console(cluster).events().wait("health", lambda event: "front" in str(event["warning"]))
    cluster.json("up")
    assert problems() == []


def test_up_and_status_say_whom_the_fronts_let_in(make_cluster, add_fronts):
    cluster = make_cluster(1)
    add_fronts(cluster, 1)
    assert "authentication OFF" in shell(cluster.root, "ETCD_AUTO_TLS=false paxledger up").stdout

    cluster.json("down")
    cluster.config.write_text(cluster.config.read_text() + "etcd: {options: [--require-auth]}\n")
    assert "serve NOBODY" in cluster.command("up").stdout
    assert "node 1: etcd front locked" in cluster.command("status").stdout


def test_no_front_starts_if_the_environment_asks_for_a_protection(
    make_cluster, add_fronts, monkeypatch
):
    cluster = make_cluster(1)
    add_fronts(cluster, 1)
    monkeypatch.setenv("ETCD_CLIENT_CERT_AUTH", "true")
    monkeypatch.setenv("ETCD_ROOT_PASSWORD", "hunter2")
    refusal = pytest.raises(paxledger.ConfigurationError, match="unset ETCD_")
    with refusal, paxledger.Cluster(cluster.config):
        pass
    refused = cluster.command("up")
    assert refused.returncode == USAGE and "hunter2" not in refused.stderr
    assert "ETCD_CLIENT_CERT_AUTH" in refused.stderr and "ETCD_ROOT_PASSWORD" in refused.stderr
    assert not fronts_of(cluster)


def test_fronts_that_had_passwords_serve_nobody_after_an_older_backup(make_cluster, add_fronts):
    cluster = make_cluster(1)
    front = Gateway(*add_fronts(cluster, 1))
    cluster.json("up")
    front.call("kv/put", key=b"k")
    shell(cluster.root, "paxledger backup older")
    front.enable_auth()
    cluster.json("down")
    shutil.rmtree(cluster.data_dir)
    shell(cluster.root, "paxledger restore older")
    assert "has served with authentication" in front.refusal("kv/range", key=b"k")
    assert not front.healthy()

    said = cluster.command("up").stdout
    Path(re.search(r"serve NOBODY.* delete (\S+) and", said)[1]).unlink()
    cluster.json("restart")
    assert front.call("kv/range", key=b"k")["count"] == 1


def test_the_advice_after_a_restore_replaces_a_leaked_user(make_cluster, add_fronts):
    cluster = make_cluster(1, with_keys=True)
    (port,) = add_fronts(cluster, 1)
    advice = shell(cluster.root, "paxledger up --new", USAGE).stderr
    add_user = re.search(r"`(paxledger user add .*?)`", advice)[1]
    shell(cluster.root, f"{add_user} && paxledger up && paxledger backup b")
    (leaked,) = cluster.json("user", "list")["users"]
    cluster.json("user", "remove", "etcd")
    assert "etcd front locked" in cluster.command("status").stdout
    shell(cluster.root, f"{add_user} && paxledger down")
    shutil.rmtree(cluster.data_dir / "node-1")

    advice = shell(cluster.root, "paxledger restore b", USAGE).stderr
    outputs = [shell(cluster.root, each).stdout for each in re.findall("`(paxledger .*?)`", advice)]
    assert "authentication OFF" in outputs[-1]
    assert leaked not in cluster.json("user", "list")["users"]
    Gateway(port).call("kv/put", key=b"a", value=b"1")


def test_status_knows_a_front_that_a_service_runs_by_its_port(make_cluster, add_fronts):
    cluster = make_cluster(1).start()
    (port,) = add_fronts(cluster, 1)
    assert cluster.json("status", code=OTHER)["nodes"][0]["etcd_front"] == "stopped"
    with socket.create_server(("127.0.0.1", port)):
        assert cluster.json("status")["attention"] == []


def test_a_busy_port_is_reported_and_keeps_nothing_else_from_starting(make_cluster, add_fronts):
    cluster = make_cluster()
    busy, free = map(Gateway, add_fronts(cluster, 1, 2))
    with socket.create_server(("127.0.0.1", busy.port)):
        done = cluster.command("up")
    assert done.returncode == OTHER
    for said in (f"front of node 1 at {busy.url} ended", "in use", "the nodes are ready"):
        assert said in done.stderr
    assert fronts_of(cluster).keys() == {2}
    free.call("kv/put", key=b"a", value=b"1")
    cluster.json("up")
    assert busy.call("kv/range", key=b"a")["count"] == 1


def test_with_keys_a_front_is_a_user_and_with_tls_clients_need_a_certificate(
    make_cluster, add_fronts
):
    cluster = make_cluster(1, with_keys=True)
    (port,) = add_fronts(cluster, 1, settings=TLS)
    advice = shell(cluster.root, "paxledger up --new", USAGE).stderr
    shell(cluster.root, re.search(r"`(paxledger user add .*?)`", advice)[1])
    assert "tls.crt" in shell(cluster.root, "paxledger up", OTHER).stderr
    shell(
        cluster.root,
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test "
        "-addext subjectAltName=IP:127.0.0.1 -keyout tls.key -out tls.crt",
    )
    assert f"https://127.0.0.1:{port}" in shell(cluster.root, "paxledger up").stdout
    context = ssl.create_default_context(cafile=cluster.root / "tls.crt")
    with pytest.raises(OSError):
        Gateway(port, context).call("kv/put", key=b"a", value=b"0")
    context.load_cert_chain(cluster.root / "tls.crt", cluster.root / "tls.key")
    Gateway(port, context).call("kv/put", key=b"a", value=b"1")
    assert [each["user"] for each in cluster.json("history", "a")["changes"]] == ["test via etcd"]


@pytest.mark.parametrize("end", ["cluster.close()", "os.kill(os.getpid(), 9)"])
def test_the_fronts_of_python_do_not_outlive_it(make_cluster, add_fronts, end):
    cluster = make_cluster(1)
    front = Gateway(*add_fronts(cluster, 1))
    code = (
        "import os, sys, paxledger; cluster = paxledger.Cluster(sys.argv[1]).start(); "
        f"print(flush=True); input(); {end}; print(flush=True); sys.stdin.read()"
    )
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "bufsize": 0}
    with subprocess.Popen([sys.executable, "-c", code, cluster.config], **pipes) as python:
        assert python.stdout.readline()
        front.call("kv/put", key=b"a", value=b"1")
        (pid,) = fronts_of(cluster).values()
        python.stdin.write(b"\n")
        python.stdout.readline()
        wait_until("the front ends", lambda: not runs(pid))


def test_the_command_passes_its_options_on_or_says_how_to_build_the_front(
    make_cluster, add_fronts, tmp_path
):
    assert re.search(r"^  etcd ", shell(tmp_path, "paxledger --help").stdout, re.M)
    assert "--advertise-client-urls" in shell(tmp_path, "paxledger etcd --help").stdout
    assert "missing.yaml" in shell(tmp_path, "paxledger -f missing.yaml etcd", USAGE).stderr
    cluster = make_cluster(1)
    add_fronts(cluster, 1)
    for name in ("paxledger", "paxledgerd"):
        shutil.copy(BIN_DIR / name, cluster.root)
    for command in ("etcd", "up"):
        said = shell(cluster.root, f"./paxledger {command}", OTHER).stderr
        assert "make etcd" in said


@pytest.mark.parametrize(
    ("address", "settings", "said"),
    [
        ("10.0.0.1:2379", "", "without client certificates"),
        ("0.0.0.0:2379", "etcd: {cert_file: a, key_file: b}", "without client certificates"),
        ("127.0.0.1:2", "", "the address 127.0.0.1:2 a second time"),
        ("127.0.0.1", "", "for nodes.etcd"),
        ("127.0.0.1:4", "etcd: {cert_file: a}", "found no key_file"),
        ("127.0.0.1:4", "etcd: {trusted_ca_file: a}", "found no cert_file"),
        ("127.0.0.1:4", "etcd: {credentials: a}", "only in a secured cluster"),
        ("127.0.0.1:4", "etcd: 127.0.0.1:4", "belongs to a node"),
    ],
)
def test_wrong_settings_are_refused_with_their_place(tmp_path, address, settings, said):
    node = f"{{id: 1, peer: 127.0.0.1:1, client: 127.0.0.1:2, http: 127.0.0.1:3, etcd: {address}}}"
    (tmp_path / "cluster.yaml").write_text(f"cluster: a\nnodes: [{node}]\n{settings}\n")
    message = shell(tmp_path, "paxledger down", USAGE).stderr
    assert said in message and re.search(r"cluster.yaml:\d+:\d+: ", message)


@pytest.mark.parametrize(
    ("line", "is_built"),
    [
        ("", False),
        ("# etcd: 127.0.0.1:2379", False),
        ("data_dir: my-etcd  # no etcd: here", False),
        ("  - {id: 6, etcd: 127.0.0.1:2379}", True),
        ("    etcd: 127.0.0.1:2379", True),
        ('  - {"etcd": "127.0.0.1:2379"}', True),
    ],
)
def test_make_up_builds_the_front_only_if_it_is_named(tmp_path, line, is_built):
    (tmp_path / "scripts/internal").mkdir(parents=True)
    shutil.copy(ROOT / "scripts/up", tmp_path / "scripts")
    (tmp_path / "cluster.yaml").write_text(f"{(ROOT / 'cluster.yaml').read_text()}{line}\n")
    step = tmp_path / "scripts/internal/step"  # tells what would be done, and ends before the start
    step.write_text('#!/bin/sh\nshift\necho "$@"\n[ "$2" != up ]\n')
    step.chmod(0o755)
    install, build, _ = shell(tmp_path, "scripts/up", 1).stdout.splitlines()
    assert ("etcd" in install, "etcd" in build) == (is_built, is_built)
