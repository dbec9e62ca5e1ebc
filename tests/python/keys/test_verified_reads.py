"""Verified reads, receipts and scans of one state, with real nodes."""

from __future__ import annotations

import asyncio
import fcntl
import shutil
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

import paxledger
from cluster import Cluster
from cluster_fixtures import MakeCluster
from waiting import scaled


@pytest.mark.quick
def test_verified_reads_agree_with_plain_ones(db: paxledger.Client) -> None:
    keys = [b"\0", b"a", b"a\0", b"k" * 4096, b"\xff", b"\xffpaxledger0", b"\xff" * 4096]
    for key in keys:
        assert db.get(key, verify=True) is None
        revision = db.put(key, key)
        assert db.entry(key, verify=True)[:3] == (key, key, revision)
    for prefix in (b"", b"a", b"b", b"\xff", b"\xffpax", b"\xff\xff"):
        expected = [key for key in keys if key.startswith(prefix)]
        for verify in (False, True):
            assert [entry.key for entry in db.scan(prefix, verify=verify)] == expected
            assert [entry.key for entry in db.scan(prefix, verify=verify, limit=2)] == expected[:2]
    with pytest.raises(paxledger.BadRequest, match="linearizable"):
        db.get("a", verify=True, consistency="local")


def test_concurrent_calls_raise_no_false_alarm(serving: Cluster, tmp_path: Path) -> None:
    async def work(db: paxledger.AsyncClient, key: str) -> None:
        for number in range(10):
            await db.put(key, number, receipt=tmp_path / key)
            assert await db.get(key, verify=True, node=number % 3) == number
            assert [entry.value async for entry in db.scan(key, verify=True)] == [number]

    async def client(name: str) -> None:
        async with paxledger.AsyncClient(
            serving.endpoints, codec="json", trust_file=tmp_path / "trust", timeout=scaled(20)
        ) as db:
            await asyncio.gather(*(work(db, f"{name}{task:02}") for task in range(16)))

    async def main() -> None:
        await asyncio.gather(client("x"), client("y"))

    asyncio.run(main())


@pytest.mark.parametrize("verify", [False, True])
def test_a_scan_sees_one_state_during_writes(make_cluster: MakeCluster, verify: bool) -> None:
    cluster = make_cluster().start()
    with (
        paxledger.Client(cluster.endpoints, timeout=scaled(20)) as db,
        ThreadPoolExecutor() as pool,
    ):
        for number in range(8):
            db.put(f"m{number}", bytes(600_000))

        def count(numbers: range) -> None:
            for number in numbers:
                db.put(b"a", str(number))
                db.put(b"\xff\xff", str(number))
                db.get("a", verify=True)

        count(range(1))
        writer = pool.submit(count, range(1, 60))
        while not writer.done():
            first, *others, last = db.scan(verify=verify)
            assert int(first.value) - int(last.value) in (0, 1)
            assert len(others) == 8
        writer.result()
        slow = db.scan(verify=verify)
        next(slow)
        db.close()  # fetches the rest
        cluster.kill()
        assert len(list(slow)) == 9


def test_one_address_is_enough_while_nodes_come_and_go(make_cluster: MakeCluster) -> None:
    cluster = make_cluster().start()
    with paxledger.Client(cluster.node(1).endpoint, timeout=scaled(20)) as db:
        for node in cluster.nodes[1:]:
            node.kill()
            db.put("down", str(node.id))
            assert int(db.get("down", verify=True)) == node.id
            node.start()
            cluster.wait_serving()
        assert db.trusted_keys == cluster.command("member", "keys").stdout


def test_a_locked_trust_file_delays_only_verified_calls(serving: Cluster, tmp_path: Path) -> None:
    timeout = scaled(20)
    with paxledger.Client(serving.endpoints, trust_file=tmp_path / "trust", timeout=timeout) as db:
        db.put("k", "v")
        assert db.get("k", verify=True) == b"v"
        with (tmp_path / "trust.lock").open() as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            waiting = [db.futures.get("k", verify=True)]
            with pytest.raises(paxledger.Timeout, match="holds the lock"):
                db.get("k", verify=True, timeout=scaled(0.5))
            waiting.append(db.futures.put("other", "v", receipt=tmp_path / "receipt"))
            assert db.checkpoint
            assert db.get("k") == b"v"
            assert not any(each.done() for each in waiting), "the plain calls have overtaken them"
        assert all(each.result() for each in waiting)


def test_a_fork_is_refused_with_evidence(make_cluster: MakeCluster, tmp_path: Path) -> None:
    cluster = make_cluster(1).start()
    cluster.stop()
    copy = shutil.copytree(cluster.node(1).directory, tmp_path / "copy")
    with paxledger.Client(cluster.start().endpoints, trust_file=tmp_path / "trust") as db:
        db.put("owner", "alice", receipt=tmp_path / "first")
        remembered = db.checkpoint
    cluster.stop()
    cluster.node(1).wipe()
    copy.rename(cluster.node(1).directory)
    with paxledger.Client(cluster.start().endpoints, trust_file=tmp_path / "trust") as db:
        with pytest.raises(paxledger.ReceiptError, match="the value was written") as written:
            db.put("owner", "mallory", receipt=tmp_path / "second")
        assert written.value.revision == db.entry("owner").revision
        assert not (tmp_path / "second").exists()
        with pytest.raises(paxledger.VerificationError) as refused:
            db.get("owner", verify=True)
        before, after = refused.value.evidence
        assert remembered is not None
        assert before == remembered.note != after
        assert db.checkpoint == remembered
