"""Closing a client whose node does not answer can be interrupted."""

from __future__ import annotations

import asyncio
import signal
from collections.abc import Callable, Iterator

import pytest

import paxledger
from cluster_fixtures import MakeCluster


@pytest.fixture
def mute(make_cluster: MakeCluster) -> Iterator[Callable[[int], list[paxledger.Client]]]:
    """Makes clients that have a session, and whose only node then falls silent."""
    cluster = make_cluster(1).start()

    def open_clients(count: int) -> list[paxledger.Client]:
        clients = [paxledger.Client(cluster.endpoints) for _ in range(count)]
        for each in clients:
            each["k"] = "v"
        cluster.node(1).pause()
        return clients

    yield open_clients
    cluster.node(1).resume()


@pytest.fixture
def interrupted() -> Iterator[None]:
    """A timer stands for Ctrl-C, so that it comes while a wait of 250 ms lasts."""
    before = signal.signal(signal.SIGALRM, signal.default_int_handler)
    yield
    signal.setitimer(signal.ITIMER_REAL, 0)
    signal.signal(signal.SIGALRM, before)


@pytest.mark.usefixtures("interrupted")
@pytest.mark.quick
def test_ctrl_c_ends_also_the_wait_of_close(
    mute: Callable[[int], list[paxledger.Client]],
) -> None:
    (db,) = mute(1)
    signal.setitimer(signal.ITIMER_REAL, 0.02)
    with pytest.raises(KeyboardInterrupt):
        db.close()
    assert db.closed
    db.close()


def test_a_close_that_is_cancelled_does_not_hold_up_the_event_loop(
    mute: Callable[[int], list[paxledger.Client]],
) -> None:
    async def close() -> None:
        adb = paxledger.AsyncClient(db.endpoints)
        adb._connection = db._connection
        with pytest.raises(asyncio.TimeoutError):
            await asyncio.wait_for(adb.close(), 0.02)
        assert adb.closed

    (db,) = mute(1)
    asyncio.run(close())
