"""The numbers of requests and commits in docs/reference/celery.md."""

from __future__ import annotations

from statistics import median_low

import pytest
from celery_fixtures import QUICK_START, SOON, make_shop, shop

from paxledger.celery import Backend

__all__ = ["make_shop", "shop"]

TASK_IDS = [f"task{number}" for number in range(10)]


def requests(shop):
    return shop.db._core.counters()["requests_sent"]


def cost(shop, cluster, action):
    """The usual requests and commits of one call. Timers and retries add some to a few calls."""
    leader = cluster.leader()
    sent, committed = [], []
    for task_id in TASK_IDS:
        blocks_before = leader.metric("blocks_applied_total")
        requests_before = requests(shop)
        action(task_id)
        sent.append(requests(shop) - requests_before)
        committed.append(leader.metric("blocks_applied_total") - blocks_before)
    return median_low(sent), median_low(committed)


@pytest.mark.quick
def test_delay_takes_one_request_and_one_commit(shop, serving):
    assert cost(shop, serving, shop.app.tasks["note"].delay) == (1, 1)
    assert shop.topic().count() == len(TASK_IDS)


def test_each_state_of_a_task_takes_one_request_and_one_commit(shop, serving):
    def store_states(task_id):
        for state in ("STARTED", "PROGRESS", "SUCCESS"):
            shop.app.backend.store_result(task_id, None, state)

    assert cost(shop, serving, store_states) == (3, 3)


def test_replacing_the_state_of_another_process_takes_three_requests(shop, serving):
    other = Backend(shop.app, shop.url)
    for task_id in TASK_IDS:
        other.mark_as_started(task_id)
    assert cost(shop, serving, shop.app.backend.mark_as_started) == (3, 2)


def test_get_reads_once_and_then_waits_without_polling_or_writing(shop, serving):
    def wait(task_id):
        assert not list(shop.app.backend.get_many([task_id], interval=0.002, max_iterations=10))

    def get(task_id):
        assert shop.app.AsyncResult(task_id).get(SOON) == 1

    assert cost(shop, serving, wait) == (2, 0)
    for task_id in TASK_IDS:
        shop.app.backend.mark_as_done(task_id, 1)
    # The request of the watch may be sent after `get` has returned.
    assert cost(shop, serving, get) in [(1, 0), (2, 0)]


def test_a_worker_needs_at_most_three_writes_and_no_read_for_a_task(shop, serving):
    def reads():
        return sum(node.metric("reads_total") for node in serving.nodes)

    count = 100
    spare = count // 2  # This is for the worker's start, its leases and the cluster's timers.
    for _ in range(count):
        shop.s("add", 1, 2).delay()
    leader = serving.leader()
    with shop.db.watch(shop.store.key("result", "")) as results:
        writes_before, reads_before = leader.metric("commands_applied_total"), reads()
        shop.worker(*QUICK_START, "--without-heartbeat")
        assert all(results.next(SOON) for _ in range(count))
    assert reads() - reads_before <= spare
    shop.wait_until_drained()
    assert count < leader.metric("commands_applied_total") - writes_before <= 3 * count + spare
