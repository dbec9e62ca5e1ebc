"""The asyncio client against a real cluster."""

from __future__ import annotations

import asyncio
import gc
import threading
from collections.abc import Callable, Coroutine
from typing import Any

import pytest

import paxledger
from paxledger import AsyncClient


def run(body: Callable[[], Coroutine[Any, Any, None]]) -> None:
    """Runs it in an event loop that complains about everything."""
    asyncio.run(body(), debug=True)


@pytest.mark.quick
def test_it_has_the_operations_of_the_blocking_client(db: paxledger.Client) -> None:
    async def body() -> None:
        async with AsyncClient(db.endpoints, codec="json", cluster="e2e") as adb:
            revision = await adb.put("a/1", {"x": 1})
            assert await adb.get("a/1") == {"x": 1}
            assert (await adb.entry("a/1")).revision == revision
            with pytest.raises(paxledger.CompareFailed) as caught:
                await adb.put("a/1", 3, if_revision=revision + 1)
            assert caught.value.revision == revision
            assert [entry.value async for entry in adb.scan("a/")] == [{"x": 1}]
            assert await adb.delete("a/1") is True
            assert (await adb.admin("status", node=2))["node"] == 3
            assert [block.height async for block in adb.chain(1, 3)] == [1, 2, 3]
            assert adb.endpoints == db.endpoints
            assert "open" in repr(adb)
        assert adb.closed

    run(body)


def test_any_number_of_operations_may_be_awaited_together(db: paxledger.Client) -> None:
    async def body() -> None:
        async with AsyncClient(db.endpoints, pending_max=100) as adb:
            revisions = await asyncio.gather(*(adb.put(f"k{n:04}", str(n)) for n in range(2000)))
            assert len(set(revisions)) == 2000
            assert [entry.value async for entry in adb.scan("k", codec="json")] == [*range(2000)]

    run(body)


def test_a_cancelled_wait_leaves_the_request_to_end_by_itself(db: paxledger.Client) -> None:
    async def body() -> None:
        async with AsyncClient(db.endpoints) as adb:
            puts = [asyncio.ensure_future(adb.put(f"k{n}", "v")) for n in range(50)]
            await asyncio.sleep(0)
            for put in puts[::2]:
                put.cancel()
            ended = await asyncio.gather(*puts, return_exceptions=True)
            assert all(isinstance(each, asyncio.CancelledError) for each in ended[::2])
            assert all(isinstance(each, int) for each in ended[1::2])
            while len([entry async for entry in adb.scan("k")]) < 50:
                await asyncio.sleep(0.01)

    run(body)


def test_calls_that_are_cancelled_around_their_turn_pass_it_on(db: paxledger.Client) -> None:
    async def body() -> None:
        async def put_and_cancel() -> None:
            await adb.put("a", "v")  # this has just given its turn to the second
            for put in puts[:3]:
                put.cancel()

        async with AsyncClient(db.endpoints, pending_max=1) as adb:
            first = asyncio.ensure_future(put_and_cancel())
            puts = [asyncio.ensure_future(adb.put(f"k{n}", "v")) for n in range(6)]
            await asyncio.sleep(0)
            puts[4].cancel()
            await asyncio.wait([first, *puts], timeout=30)
            assert puts[3].result() < puts[5].result() < await adb.put("b", "v")

    run(body)


def test_wait_for_ends_in_time_and_the_client_still_works(silent: str) -> None:
    async def body() -> None:
        async with AsyncClient(silent) as adb:
            with pytest.raises(asyncio.TimeoutError):
                await asyncio.wait_for(adb.put("k", "v"), 0.05)
            with pytest.raises(paxledger.Error):
                await adb.get("k", timeout=0.05)

    run(body)


@pytest.mark.quick
def test_two_loops_in_two_threads_share_a_client(db: paxledger.Client) -> None:
    adb = AsyncClient(db.endpoints)
    failures: list[BaseException] = []
    both = threading.Barrier(2)

    async def work(name: str) -> None:
        both.wait()
        for n in range(20):
            await asyncio.gather(*(adb.put(f"{name}/{n}/{m}", name) for m in range(20)))

    def thread(name: str) -> None:
        try:
            asyncio.run(work(name), debug=True)
        except BaseException as failure:
            failures.append(failure)

    threads = [threading.Thread(target=thread, args=(name,)) for name in ("a", "b")]
    for each in threads:
        each.start()
    for each in threads:
        each.join()
    assert failures == []
    assert len(list(db.scan())) == 800
    asyncio.run(adb.close())


def test_a_client_outlives_a_loop(db: paxledger.Client) -> None:
    adb = AsyncClient(db.endpoints)

    async def put(key: str) -> None:
        asyncio.ensure_future(adb.put(f"abandoned/{key}", "v"))
        await adb.put(key, "v")

    for n in range(3):
        asyncio.run(put(f"k{n}"))
        gc.collect()
    assert [entry.key for entry in db.scan("k")] == ["k0", "k1", "k2"]
    assert len(adb._bridges) <= 2, "those of loops that have ended do not pile up"
    asyncio.run(adb.close())


def test_close_ends_pending_reads_and_leaves_the_loop(silent: str) -> None:
    async def body() -> None:
        adb = AsyncClient(silent, timeout=30)
        pending = [asyncio.ensure_future(each) for each in (adb.count(), adb.get("k"))]
        await asyncio.sleep(0.01)
        (bridge,) = adb._bridges.values()
        await adb.close()
        ended = await asyncio.wait_for(asyncio.gather(*pending, return_exceptions=True), 2)
        assert all(isinstance(each, paxledger.ShuttingDown) for each in ended), ended
        await asyncio.sleep(0)
        assert not asyncio.get_running_loop().remove_reader(bridge._queue.fileno())
        await adb.close()
        with pytest.raises(paxledger.ClosedError):
            await adb.put("k", "v")

    run(body)


def test_close_works_when_the_loop_has_shut_down_its_threads(db: paxledger.Client) -> None:
    async def body() -> None:
        adb = AsyncClient(db.endpoints)
        await adb.put("k", "v")
        await asyncio.get_running_loop().shutdown_default_executor()
        await adb.close()
        assert adb.closed

    run(body)


def test_ctrl_c_while_results_are_delivered_loses_none_of_them(db: paxledger.Client) -> None:
    class Interrupted:
        def encode(self, value: Any) -> bytes:
            return b"v"

        def decode(self, data: bytes) -> Any:
            raise KeyboardInterrupt

    calls: list[asyncio.Future[Any]] = []

    async def begin_and_wait(adb: AsyncClient) -> None:
        for number in range(200):
            codec = Interrupted() if number == 5 else None
            calls.append(asyncio.ensure_future(adb.get("k", codec=codec)))
        await asyncio.wait(calls)

    loop = asyncio.new_event_loop()
    try:
        db.put("k", "v")
        adb = AsyncClient(db.endpoints)
        with pytest.raises(KeyboardInterrupt):
            loop.run_until_complete(begin_and_wait(adb))
        assert isinstance(calls.pop(5).exception(), KeyboardInterrupt)
        values = loop.run_until_complete(asyncio.wait_for(asyncio.gather(*calls), 5))
        assert values == [b"v"] * 199
        loop.run_until_complete(adb.close())
        loop.run_until_complete(loop.shutdown_default_executor())
    finally:
        loop.close()
