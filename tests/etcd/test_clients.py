"""etcdctl, the concurrency package of etcd's Go client, and the Python client aetcd."""

from __future__ import annotations

import asyncio
import json
import signal
import time

import aetcd
import pytest

from etcd_stores import EtcdStore
from outside import background, installed, run
from waiting import wait_until


def command(server, *arguments):
    return installed("bin/etcdctl"), "--endpoints", server.address, *arguments


def etcdctl(server, *arguments, **options) -> str:
    return run(*command(server, *arguments), **options).strip()


def test_etcdctl_reads_and_writes(store):
    one, other = store.servers[:2]
    assert etcdctl(one, "put", "k/a", "1") == etcdctl(one, "put", "k/b", "2") == "OK"
    assert etcdctl(other, "get", "k/a") == "k/a\n1"
    assert etcdctl(other, "get", "--prefix", "k/", "--order=DESCEND", "--limit=1") == "k/b\n2"
    swap = 'value("k/a") = "1"\n\nput k/a 3\n\nget k/a\n\n'
    assert etcdctl(one, "txn", stdin=swap).split() == ["SUCCESS", "OK"]
    assert etcdctl(one, "txn", stdin=swap).split() == ["FAILURE", "k/a", "3"]
    assert etcdctl(other, "get", "k/a", "--rev=2", "--print-value-only") == "1"
    assert etcdctl(other, "del", "--prefix", "k/") == "2"
    assert etcdctl(one, "compact", 4) == "compacted revision 4"
    assert "has been compacted" in etcdctl(other, "get", "k/a", "--rev=2", code=1)


def test_etcdctl_watches(store):
    one, other = store.servers[:2]
    etcdctl(one, "put", "k/a", "1")
    with background(*command(other, "watch", "--prefix", "k/", "--rev=2", "--prev-kv")) as watch:
        assert [watch.line() for _ in range(3)] == ["PUT", "k/a", "1"]
        etcdctl(one, "del", "k/a")
        assert [watch.line() for _ in range(5)] == ["DELETE", "k/a", "1", "k/a", ""]


def test_etcdctl_keeps_leases(store):
    one, other = store.servers[:2]
    lease = etcdctl(one, "lease", "grant", 600).split()[1]
    etcdctl(one, "put", "a", "1", "--lease", lease)
    assert etcdctl(other, "lease", "list").splitlines() == ["found 1 leases", lease]
    assert "attached keys([a])" in etcdctl(other, "lease", "timetolive", lease, "--keys")
    assert "TTL(600)" in etcdctl(other, "lease", "keep-alive", "--once", lease)
    assert etcdctl(other, "lease", "revoke", lease) == f"lease {lease} revoked"
    assert etcdctl(one, "get", "a") == ""


def wait_for_two(server, name):
    keys = {"key": name + b"/", "range_end": name + b"0"}
    wait_until("two wait in line", lambda: server.call("kv/range", **keys).get("count") == 2)


def test_etcdctl_locks(store):
    one, other = store.servers[:2]
    with background(*command(one, "lock", "job")) as holder:
        assert holder.line().startswith("job/")
        with background(*command(other, "lock", "job", "echo", "mine")) as waiter:
            wait_for_two(one, b"job")
            time.sleep(0.5)
            assert waiter.silent
            holder.process.send_signal(signal.SIGINT)
            assert waiter.rest() == ["mine"]


def test_etcdctl_elects(store):
    one, other = store.servers[:2]
    with background(*command(one, "elect", "boss", "alice")) as alice:
        assert alice.line().startswith("boss/") and alice.line() == "alice"
        with (
            background(*command(other, "elect", "boss", "bob")) as bob,
            background(*command(other, "elect", "--listen", "boss")) as observer,
        ):
            assert observer.line().startswith("boss/") and observer.line() == "alice"
            wait_for_two(one, b"boss")
            assert bob.silent
            alice.process.send_signal(signal.SIGINT)
            for program in (bob, observer):
                assert program.line().startswith("boss/") and program.line() == "bob"


def test_etcdctl_inspects_endpoints(store):
    server = store.servers[0]
    (health,) = json.loads(etcdctl(server, "endpoint", "health", "-w", "json"))
    assert health["health"]
    everyone = json.loads(etcdctl(server, "endpoint", "health", "--cluster", "-w", "json"))
    assert everyone and all(health["health"] for health in everyone)
    assert "3.7." in etcdctl(server, "endpoint", "status", "-w", "table")
    assert server.url in etcdctl(server, "member", "list")
    assert etcdctl(server, "alarm", "list") == ""
    assert "Finished defragmenting" in etcdctl(server, "defrag")


def test_make_mirror_moves_the_keys_of_a_running_etcd(store, tmp_path):
    target = store.servers[0]

    def entries(server):
        return server.call("kv/range", key=b"\0", range_end=b"\0").get("kvs", [])

    def mirrored():
        old, new = ({kv["key"]: kv["value"] for kv in entries(one)} for one in (source, target))
        return old == new

    with EtcdStore(installed("bin/etcd"), tmp_path, 1) as etcd:
        (source,) = etcd.servers
        for batch in range(12):
            puts = [{"key": b"k/%d/%d" % (batch, n), "value": b"%d" % n} for n in range(100)]
            source.call("kv/txn", success=[{"request_put": put} for put in puts])
        lease = source.call("lease/grant", TTL=600)["ID"]
        source.call("kv/put", key=b"leased", value=b"1", lease=lease)
        source.call("kv/put", key=b"leased", value=b"2", lease=lease)
        with background(*command(source, "make-mirror", target.address)):
            wait_until("the keys are copied", mirrored, 120, interval=0.5)
            # Revisions and versions begin anew, and leases stay behind.
            copy = entries(target)[-1]
            assert (copy["key"], copy["version"], copy["mod_revision"]) == (b"leased", 1, 1202)
            assert "lease" not in copy and "leases" not in target.call("lease/leases")

            source.call("kv/put", key=b"later", value=b"1")
            source.call("kv/deleterange", key=b"k/3/", range_end=b"k/30")
            source.call("lease/revoke", ID=lease)
            wait_until("the changes follow", mirrored, 60, interval=0.5)
            assert len(entries(target)) == 1101


PROGRAM = "bin/concurrency"


@pytest.mark.parametrize("name", run(installed(PROGRAM), "-test.list", ".").split())
def test_concurrency(store, name):
    arguments = ("-test.v", "-test.run", f"^{name}$", "-endpoints", store.addresses)
    assert f"--- PASS: {name} (" in run(installed(PROGRAM), *arguments)


def test_aetcd(store):
    async def use(one: aetcd.Client, other: aetcd.Client) -> None:
        watch = await other.watch_prefix(b"k/")
        events = aiter(watch)
        await one.put(b"k/a", b"1")
        assert (await other.get(b"k/a")).value == (await anext(events)).kv.value == b"1"

        swap = {
            "compare": [one.transactions.value(b"k/a") == b"1"],
            "success": [one.transactions.put(b"k/a", b"2")],
            "failure": [one.transactions.get(b"k/a")],
        }
        assert [(await one.transaction(**swap))[0] for _ in range(2)] == [True, False]
        assert (await anext(events)).kv.value == b"2"
        await watch.cancel()

        lease = await one.lease(600)
        await one.put(b"k/b", b"1", lease=lease)
        assert (await lease.refresh()).TTL == 600 and list(await lease.keys()) == [b"k/b"]
        await lease.revoke()
        assert [entry.key for entry in await other.get_prefix(b"k/")] == [b"k/a"]

        rival = other.lock(b"job")
        async with one.lock(b"job"):
            assert not await rival.acquire(timeout=1)
        assert await rival.acquire(timeout=20)

        status = await one.status()
        assert status.version.startswith("3.7.") and status.leader is not None
        assert [alarm async for alarm in one.list_alarms()] == []

    async def main() -> None:
        one, other = (aetcd.Client("127.0.0.1", server.port) for server in store.servers[:2])
        async with one, other:
            await asyncio.wait_for(use(one, other), 120)

    asyncio.run(main())
