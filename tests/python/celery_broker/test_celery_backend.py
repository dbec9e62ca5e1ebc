"""Results and chords, without a worker."""

from __future__ import annotations

import pickle
from concurrent.futures import ThreadPoolExecutor

import pytest
from celery import exceptions, group
from celery.app.task import Context
from celery_fixtures import SOON, make_shop, shop, url_of

import paxledger
from paxledger.celery import Backend
from paxledger.celery.envelope import unpack
from waiting import wait_until

__all__ = ["make_shop", "shop"]


def end_part(shop, number, body, result=None):
    request = Context(id=f"part{number}", group="g", group_index=number, chord=body)
    shop.app.backend.on_chord_part_return(request, "SUCCESS", result or number)


@pytest.mark.quick
def test_any_state_but_a_success_can_be_replaced(shop):
    seen = []
    for state in ("STARTED", "PROGRESS", "SUCCESS", "STARTED"):
        shop.app.backend.store_result("t", None, state)
        seen.append(shop.app.AsyncResult("t").state)
    assert seen == ["STARTED", "PROGRESS", "SUCCESS", "SUCCESS"]
    assert pickle.loads(pickle.dumps(shop.app.AsyncResult("t"))).state == "SUCCESS"


@pytest.mark.parametrize("expires", [None, 3600])
def test_a_backend_notices_what_another_did_since_its_last_state(shop, expires):
    shop.app.conf.result_expires = expires
    ours, other = Backend(shop.app, shop.url), Backend(shop.app, shop.url)
    ours.mark_as_started("t")
    other.forget("t")
    ours.store_result("t", 1, "PROGRESS")
    assert other.get_result("t") == 1
    other.mark_as_started("t")
    ours.store_result("t", 2, "PROGRESS")
    assert other.get_result("t") == 2
    other.mark_as_done("t", 3)
    for _ in range(2):
        ours.store_result("t", 4, "PROGRESS")
    assert other.get_result("t") == 3


def test_on_message_gets_every_state(shop):
    backend = shop.app.backend
    backend.store_result("t", 0, "PROGRESS")
    seen = []

    def on_message(meta):
        seen.append(meta["result"])
        if seen == [0]:
            backend.store_result("t", 1, "PROGRESS")
            backend.store_result("t", 2, "SUCCESS")

    assert shop.app.AsyncResult("t").get(SOON, on_message=on_message) == 2
    assert seen == [0, 1, 2]


def test_a_group_waits_for_the_missing_results(shop):
    results = shop.app.ResultSet([shop.app.AsyncResult(name) for name in "ac"])
    for name in "bc":
        shop.app.backend.mark_as_done(name, name)
    with pytest.raises(exceptions.TimeoutError):
        results.get(timeout=0)
    values = results.get(SOON, on_message=lambda _: shop.app.backend.mark_as_done("a", "a"))
    assert values == ["a", "c"]


def test_get_ends_with_celerys_timeout_in_an_outage(make_shop, silent):
    shop = make_shop(url_of(silent.removeprefix("tcp://"), "timeout=0.1"))
    with pytest.raises(exceptions.TimeoutError):
        shop.app.AsyncResult("t").get(timeout=0.3)


def test_results_expire_but_the_parts_of_an_open_chord_do_not(make_shop, serving):
    shop = make_shop(url_of(serving.config), result_expires=0.1, result_failure_expires=3600)
    backend = shop.app.backend
    backend.set_chord_size("g", 2)
    end_part(shop, 0, shop.s("total"))
    backend.mark_as_failure("bad", KeyError())
    backend.mark_as_done("good", 1)
    wait_until("the result expires", lambda: backend.get_state("good") == "PENDING")
    assert backend.get_state("bad") == "FAILURE"
    end_part(shop, 1, shop.s("total"))
    assert shop.topic().count() == 1
    assert shop.db.count(shop.store.key("chord")) == 0


def test_repeated_parts_send_the_body_once_and_not_early(shop):
    body = shop.s("total")
    shop.app.backend.set_chord_size("g", 3)
    for number in (2, 2, 0, 0):
        end_part(shop, number, body)
    assert shop.topic().count() == 0
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda _: end_part(shop, 1, body), range(8)))
    assert shop.topic().count() == 1
    with shop.topic().subscribe() as messages:
        assert unpack(messages.next(SOON).value)["body"].startswith(b"[[[0, 1, 2]]")


def test_a_body_that_exceeds_one_transaction_is_sent_in_pieces(shop):
    shop.app.backend.set_chord_size("g", 1)
    end_part(shop, 0, group(shop.s("total"), shop.s("total")), "x" * 1_100_000)
    assert shop.topic().count() == 2


def test_what_is_too_large_fails_with_the_cause(shop):
    with pytest.raises(paxledger.TooLarge, match="cannot store the result"):
        shop.app.backend.mark_as_done("t", "x" * 2_100_000)
    shop.app.backend.set_chord_size("g", 34)  # Together, the results are larger than a message.
    for number in range(34):
        end_part(shop, number, shop.s("total", task_id="body"), "x" * 2_000_000)
    with pytest.raises(exceptions.ChordError, match="cannot send the task total"):
        shop.app.AsyncResult("body").get(SOON)
