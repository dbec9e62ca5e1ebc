"""What calls do while no node answers, and afterwards."""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from coordination_fixtures import LONG, SOON, wait_queue

import paxledger
from cluster_fixtures import MakeCluster
from waiting import scaled, wait_until

BRIEF = 0.2
UNANSWERED = paxledger.Timeout, paxledger.NoQuorum, paxledger.ProcessError
# Each method that takes `timeout`, with its other arguments.
CALLS: list[tuple[str, tuple[Any, ...], dict[str, Any]]] = [
    *((name, ("k",), {}) for name in ("get", "entry", "delete", "delete_prefix", "count", "scan")),
    *((name, ("k",), {}) for name in ("history", "watch", "lock", "cache", "increment")),
    *((name, ("k",), {"verify": True}) for name in ("get", "scan")),
    *((name, (60,), {}) for name in ("lease", "grant", "renew", "revoke")),
    *((name, (), {}) for name in ("leases", "topics", "member_keys", "chain", "delete_all")),
    *((name, (1,), {}) for name in ("as_of", "undo", "plan_undo")),
    *(("diff", (), {"since": 1, "verify": verify}) for verify in (False, True)),
    ("get", ("k",), {"revision": 1}),
    ("get", ("k",), {"node": 1}),
    ("watch", ("k",), {"initial": True}),
    ("put", ("k", "v"), {}),
    ("put", ("k", "v"), {"ttl": 60}),
    ("put", ("k", "v"), {"receipt": "receipt"}),
    ("put_many", ({"k": "v"},), {}),
    ("get_many", (["k"],), {}),
    ("commit", (), {"then": [paxledger.op.put("k", "v")]}),
    ("transact", (lambda txn: txn.get("k"),), {}),
    ("backup", ("monday.backup",), {}),
    ("admin", ("status",), {"node": 1}),
]


async def finish(call: Callable[[], Any], pool: ThreadPoolExecutor) -> Any:
    """Run a call of either client to its end."""

    def block() -> Any:
        result = call()
        if isinstance(result, paxledger.Lock):
            return result.__enter__()
        return list(result) if isinstance(result, Iterator) else result

    result = await asyncio.get_running_loop().run_in_executor(pool, block)
    if inspect.isasyncgen(result):
        return [each async for each in result]
    if isinstance(result, paxledger.AsyncLock):
        return await result.__aenter__()
    return await result if inspect.isawaitable(result) else result


@pytest.mark.quick
def test_the_table_has_every_method_with_a_timeout() -> None:
    methods = inspect.getmembers(paxledger.AsyncClient, inspect.isfunction)
    assert {name for name, _, _ in CALLS} == {
        name
        for name, method in methods
        if not name.startswith("_") and "timeout" in inspect.signature(method).parameters
    }


@pytest.mark.parametrize("outage", ["pause", "kill"])
@pytest.mark.parametrize("kind", [paxledger.Client, paxledger.AsyncClient])
def test_every_timeout_is_kept(
    make_cluster: MakeCluster, monkeypatch: pytest.MonkeyPatch, kind: Any, outage: str
) -> None:
    cluster = make_cluster(1).start()
    monkeypatch.chdir(cluster.root)

    async def main(db: Any, other: paxledger.Client, pool: ThreadPoolExecutor) -> None:
        def start(call: Any, *arguments: Any, **options: Any) -> asyncio.Task[Any]:
            return asyncio.create_task(finish(lambda: call(*arguments, **options), pool))

        try:
            holder = await start(db.lock, "taken", LONG)
            member = await start(lambda: [db.topic("t").subscribe(group="g")])
            assert await start(member[0].next, 0) is None
            queued = start(db.lock("taken", LONG).acquire, scaled(1))
            await start(wait_queue, other, "taken", 2)
            getattr(cluster.node(1), outage)()
            empty = {
                "queued": queued,
                "next": start(member[0].next, BRIEF),
                "wait_lost": start(holder.wait_lost, BRIEF),
            }
            failing = {
                f"{name} {options}": start(getattr(db, name), *arguments, **options, timeout=BRIEF)
                for name, arguments, options in CALLS
                if (name, outage) != ("delete_all", "pause")  # it would delete the lock later
            }
            failing["try"] = start(db.lock("free", LONG).acquire, 0)
            failing["lead"] = start(db.election("e").lead, "me", timeout=BRIEF)
            failing["publish"] = start(db.topic("u").publish, "m", timeout=BRIEF)
            await asyncio.wait((empty | failing).values(), timeout=SOON)
            assert [name for name, task in (empty | failing).items() if not task.done()] == []
            assert not any(task.result() for task in empty.values())
            for name, error in {name: task.exception() for name, task in failing.items()}.items():
                assert isinstance(error, UNANSWERED), name

            cluster.node(1).resume() if outage == "pause" else cluster.start()
            wait_until("the late request arrives", lambda: list(other.history(prefix="free#")))
            wait_queue(other, "free", 0)
            wait_queue(other, "taken", 1)
        finally:
            await start(db.close)

    with ThreadPoolExecutor(64) as pool, paxledger.Client(cluster.config, timeout=SOON) as other:
        # A call that falls back on the timeout of its client outlasts the test.
        asyncio.run(main(kind(cluster.config, timeout=LONG), other, pool))


def test_a_timeout_is_kept_behind_pending_calls(silent: str) -> None:
    async def main() -> None:
        async with paxledger.AsyncClient(silent, timeout=LONG, pending_max=1) as db:
            first = asyncio.create_task(db.get("k"))
            await asyncio.sleep(0)
            with pytest.raises(paxledger.Timeout, match="not sent"):
                await asyncio.wait_for(db.get("k", timeout=BRIEF), SOON)
            first.cancel()

    asyncio.run(main())
    with paxledger.Client(silent, timeout=SOON, pending_max=1) as db:
        db.futures.get("k")
        with pytest.raises(paxledger.Timeout, match="not sent") as raised:
            db.futures.put("k", "v", timeout=BRIEF).result()
        assert not raised.value.outcome_unknown


def test_a_release_that_failed_is_repeated(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1).start()
    db, closing = (paxledger.Client(cluster.endpoints, timeout=scaled(1)) for _ in range(2))
    with db, closing, ThreadPoolExecutor(5) as pool:
        locks = db.lock("a", LONG), db.election("b", LONG).lead("me"), closing.lock("c", LONG)
        assert all(lock.acquire() for lock in locks)
        db.topic("t").publish("m")
        subscription = db.topic("t").subscribe(group="g", ttl=LONG)
        message = subscription.next(SOON)
        assert message is not None
        releases = [db.lease(LONG).revoke, message.release, *(lock.release for lock in locks)]
        cluster.stop()
        for _ in range(2):
            for call in [pool.submit(release) for release in releases]:
                assert isinstance(call.exception(), paxledger.Error)
        closing.close()
        with pytest.raises(paxledger.ShuttingDown, match="will expire"):
            releases.pop()()

        cluster.start()
        wait_until("the client revokes by itself", lambda: len(db.leases(timeout=SOON)) == 1)
        for release in releases:
            release()
