"""A backup of a running cluster becomes a new cluster, or is refused as a whole."""

from __future__ import annotations

import contextlib
import os
import re
import struct
import subprocess
import sys
import threading
from collections.abc import Iterator
from pathlib import Path

import msgpack
import pytest
import zmq

from cluster import COMMAND, ROOT, Cluster
from cluster_fixtures import MakeCluster
from load import Load
from plain_client import VALUE_REPLY
from waiting import wait_until

USAGE, REFUSED, CORRUPT = 2, 6, 7
PROVE, PRUNED = 19, 12
MAGIC = b"paxledger/backup/2\n"
# More than one page, and keys on both sides of the system keys.
DATA = {b"\0": b"", b"alice": b"555-0100", b"\xff\xff": b"last"}
DATA |= {b"large/%d" % n: bytes([n]) * (1 << 20) for n in range(5)}


def back_up(cluster: Cluster) -> Path:
    """Returns the backup; the keys of the cluster are beside it, with the suffix .pub."""
    file = cluster.root / "monday.backup"
    file.with_suffix(".pub").write_text(cluster.command("member", "keys").stdout)
    cluster.json("backup", file, "--keys", file.with_suffix(".pub"))
    return file


@pytest.fixture
def old(make_cluster: MakeCluster) -> Cluster:
    cluster = make_cluster().start()
    client = cluster.client()
    assert all(client.put(key, value).ok for key, value in DATA.items())
    return cluster


def zstd(data: bytes, *options: str) -> bytes:
    return subprocess.run(["zstd", *options], input=data, capture_output=True, check=True).stdout


def audit(content: bytes, keys: Path) -> bytes:
    """What the auditor in Python prints about a decompressed backup."""
    command = [sys.executable, "-m", "audit", "/dev/stdin", "--keys", str(keys)]
    folder = ROOT / "python/paxledger"
    return subprocess.run(
        command, input=content, cwd=folder, capture_output=True, check=False
    ).stdout


@contextlib.contextmanager
def without_old_checkpoints(endpoint: str) -> Iterator[str]:
    """Yields a proxy of a node that answers `pruned` to each request for a consistency proof."""
    stop = threading.Event()
    context: zmq.Context[zmq.Socket[bytes]] = zmq.Context.instance()

    def serve() -> None:
        while not stop.is_set():
            if not front.poll(10):
                continue
            sender, packet = front.recv_multipart()
            version, cluster, requests = msgpack.unpackb(packet)
            kind, request, *fields = requests[0]
            if kind == PROVE and fields[3]:
                refusal = [VALUE_REPLY, request, PRUNED, 0, 0, b"", "", 0]
                front.send_multipart([sender, msgpack.packb([version, cluster, 1, [refusal]])])
            else:
                back.send(packet)
                front.send_multipart([sender, back.recv()])

    with context.socket(zmq.ROUTER) as front, context.socket(zmq.DEALER) as back:
        port = front.bind_to_random_port("tcp://127.0.0.1")
        back.rcvtimeo = 60_000
        back.connect(endpoint)
        thread = threading.Thread(target=serve)
        thread.start()
        try:
            yield f"127.0.0.1:{port}"
        finally:
            stop.set()
            thread.join()


@pytest.mark.quick
def test_a_backup_is_written_although_the_remembered_checkpoint_is_pruned(
    make_cluster: MakeCluster,
) -> None:
    cluster = make_cluster(1).start()
    file, trust = back_up(cluster), cluster.data_dir / "client.trust"
    remembered = trust.read_text()
    cluster.json("put", "later", "saved")
    with without_old_checkpoints(cluster.node(1).endpoint) as proxy:
        run = cluster.command("backup", file, "--endpoint", proxy)
        assert run.returncode == 0, run.stderr
        assert "warning" in run.stderr and f"move {trust} aside" in run.stderr
        assert cluster.json("verify", file, "--keys", file.with_suffix(".pub"))["keys"] == 1
        assert trust.read_text() == remembered
        assert not cluster.json("backup", file, "--endpoint", proxy)["history_checked"]

        lines = remembered.split("\n")
        lines[4] = "1000000"  # the height: `pruned` must not hide a rollback
        trust.write_text("\n".join(lines))
        assert cluster.command("backup", file, "--endpoint", proxy).returncode == CORRUPT


def test_one_node_cannot_hide_a_rewritten_history_from_a_backup(make_cluster: MakeCluster) -> None:
    cluster = make_cluster().start()
    file, trust = back_up(cluster), cluster.data_dir / "client.trust"
    saved = file.read_bytes()
    lines = trust.read_text().split("\n")
    lines[7] = "A" * 43 + "="  # the digest of another chain
    trust.write_text("\n".join(lines))
    cluster.json("put", "owner", "mallory")
    with without_old_checkpoints(cluster.node(1).endpoint) as liar:
        endpoints = [liar, cluster.node(2).endpoint, cluster.node(3).endpoint]
        run = cluster.command("backup", file, *(f"--endpoint={each}" for each in endpoints))
    assert "rewritten or forked" in run.stderr
    assert (run.returncode, file.read_bytes()) == (CORRUPT, saved)


def test_a_restored_cluster_has_the_data_and_higher_revisions(
    old: Cluster, make_cluster: MakeCluster
) -> None:
    with Load(old, writers=1) as load:
        load.wait_progress()
        file = back_up(old)
    assert file.stat().st_mode & 0o777 == 0o600
    assert file.stat().st_size < 1 << 20
    later = old.json("put", "later", "lost")["revision"]

    new = make_cluster()
    restored = new.json("restore", file, "--keys", file.with_suffix(".pub"))
    assert restored["cluster"] != old.name
    assert f"cluster: {restored['cluster']}\n" in new.config.read_text()
    data = new.client().scan()
    assert len(data) == restored["keys"] and b"later" not in data
    assert all(new.client().get(key).value == value for key, value in DATA.items())
    revision = new.json("get", "alice", "--verify")["revision"]
    assert revision > later + 10**11

    assert new.json("verify", back_up(new))["revision"] >= revision
    assert new.command("down").returncode == 0
    again = new.command("restore", file)
    assert again.returncode == REFUSED and "never overwrites" in again.stderr
    assert "start it if it is stopped" in again.stderr.splitlines()[-1]

    second = make_cluster(1, settings="archive_dir: old\n")
    (second.root / "old/node-1/1.blocks").mkdir(parents=True)
    assert "move the folder away" in second.command("restore", file).stderr
    (second.root / "old").rename(second.root / "older")
    second.json("restore", file)
    assert second.json("get", "alice")["revision"] > revision + len(data)


def test_a_changed_backup_is_refused_before_anything_is_written(
    old: Cluster, make_cluster: MakeCluster
) -> None:
    file, new = back_up(old), make_cluster(1)
    keys, packed = file.with_suffix(".pub"), file.read_bytes()
    content = zstd(packed, "-d")
    assert new.json("verify", file, "--keys", keys)["keys"] == len(DATA)
    assert "NOT checked" in new.command("verify", file).stdout
    assert b"a complete backup of %d keys" % len(DATA) in audit(content, keys)

    pages, rest = [], content.removeprefix(MAGIC)
    while rest:
        size = 4 + struct.unpack_from("<I", rest)[0]
        pages.append(rest[:size])
        rest = rest[size:]
    assert len(pages) > 2
    orders = (pages[1:], pages[:-1], [pages[0], *pages[2:]], [pages[0], *pages], pages * 2)
    forged = [MAGIC + b"".join(order) for order in orders]
    forged += [content.replace(b"555-0100", b"555-0666"), content.replace(b" node-", b" mode-")]
    assert all(audit(each, keys).startswith(b"PROBLEM") for each in forged)
    before = sorted(new.root.rglob("*"))
    for changed in (*map(zstd, forged), packed[:-1], packed + b"\0"):
        file.write_bytes(changed)
        for command in ("verify", "restore"):
            assert new.command(command, file, "--keys", keys).returncode == CORRUPT
    assert sorted(new.root.rglob("*")) == before


def test_a_failed_backup_keeps_the_file_before_it(old: Cluster) -> None:
    file = back_up(old)
    before = file.read_bytes()
    assert old.client().put(b"random", os.urandom(1 << 20)).ok
    limited = ["bash", "-c", 'trap "" XFSZ; ulimit -f 100; exec "$@"', "-", str(COMMAND)]
    run = subprocess.run([*limited, "backup", file], cwd=old.root, capture_output=True, check=False)
    assert b"File too large" in run.stderr
    assert file.read_bytes() == before
    assert not list(old.root.glob("*.partial-*"))


def test_an_interrupted_restore_serves_nothing(old: Cluster, make_cluster: MakeCluster) -> None:
    file, new = back_up(old), make_cluster(1)
    incomplete = Path(f"{new.config}.incomplete")
    # Killed when it rewinds the backup, to write it into the running node.
    kill = ["strace", "-P", str(file), "-e", "inject=lseek:signal=KILL"]
    subprocess.run(
        [*kill, COMMAND, "restore", file], cwd=new.root, capture_output=True, check=False
    )
    pid = int(new.data_dir.joinpath("node-1.pid").read_text().split()[0])
    wait_until("the node has ended", lambda: not Path(f"/proc/{pid}/exe").exists())
    for command in (["up"], ["get", "alice"], ["restore", str(file)]):
        run = new.command(*command)
        assert run.returncode == USAGE and "INCOMPLETE" in run.stderr
    assert new.node(1).start().wait_exit() != 0
    # What the message advises.
    incomplete.unlink()
    new.node(1).wipe()
    assert new.json("restore", file)["keys"] == len(DATA)


def test_users_are_restored_but_not_nodes_or_invitations(make_cluster: MakeCluster) -> None:
    old, new = make_cluster(with_keys=True).start(), make_cluster(1, with_keys=True)
    credentials = old.root / "reader.credentials"
    credentials.touch(0o600)
    credentials.write_text(old.command("user", "add", "reader").stdout)
    assert "`paxledger user remove reader`" in old.command("user", "add", "reader").stderr
    users = old.json("user", "list")
    old.json("put", "alice", "555-0100")
    old.json("member", "add")

    def as_reader(*arguments: str) -> subprocess.CompletedProcess[bytes]:
        command = [str(COMMAND), *arguments, "-f", str(credentials)]
        return subprocess.run(command, cwd=old.root, capture_output=True, check=False)

    empty = as_reader("diff", "--since", "1h", "--user", "raeder")
    assert empty.returncode == 0 and b"was not checked" in empty.stderr
    assert as_reader("backup", "stolen").returncode == REFUSED
    file = back_up(old)
    restored = new.command("restore", file)
    assert restored.returncode == 0, restored
    assert "only if you serve etcd" in restored.stdout and "the contents of" in restored.stdout
    assert new.json("user", "list") == users
    assert len(new.json("member", "list")["members"]) == 1
    secret = credentials.read_text().partition("cluster:")[0]
    new.json("user", "update", credentials)
    assert as_reader("get", "alice").stdout == b"555-0100\n"
    nodes = (new.data_dir / "nodes.yaml").read_text()
    credentials.write_text(secret + re.sub(r"(?m)^cluster: .*", "cluster: earlier", nodes))
    assert b"keep the line `secret:`" in as_reader("get", "alice").stderr

    new.json("down")
    new.data_dir.rename(new.root / "lost")
    for refused in (new.command("restore", file), new.command("up")):
        assert refused.returncode == USAGE and "node-N.key are missing" in refused.stderr
    (new.root / "lost").rename(new.data_dir)
