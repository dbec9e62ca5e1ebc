"""Real workers, beat and Flower."""

from __future__ import annotations

import contextlib
import itertools
import json
import socket
import time
import urllib.request
from collections import Counter
from functools import partial

import pytest
from celery import chord, group
from celery.exceptions import ChordError
from celery_fixtures import QUICK_START, SOON, make_shop, shop, url_of, wait_for_version_4

import paxledger
from paxledger.celery import send
from paxledger.lab.gate import Gate
from waiting import wait_until

__all__ = ["make_shop", "shop"]

long = pytest.mark.long
each_pool = pytest.mark.parametrize("pool", ["prefork", "threads", "gevent"])


def credentials(cluster, name, role):
    file = cluster.root / f"{name}.credentials"
    file.touch(0o600)
    added = cluster.command("user", "add", name, "--role", role, "--prefix", "shop/")
    file.write_text(added.stdout)
    return file


def restart(cluster, nodes):
    for node in nodes:
        node.start()
    cluster.wait_serving(timeout=90)


@pytest.mark.quick
def test_a_chord_of_a_user_with_a_prefix_outlasts_a_killed_leader(make_cluster, make_shop):
    cluster = make_cluster(with_keys=True).start()
    wait_for_version_4(cluster)
    shop = make_shop(f"paxledger://{credentials(cluster, 'shop', 'write')}?prefix=shop/&ttl=60")
    shop.worker()
    names = [f"part{number}" for number in range(20)]
    work = chord([shop.s("late", name, "go") for name in names], shop.s("total"))
    result = shop.db.transact(lambda txn: send(txn, work))
    shop.wait_for_start("part0")
    cluster.leader().kill()
    (shop.folder / "go").touch()
    assert result.get(SOON) == 20
    shop.wait_until_drained()
    assert Counter(shop.starts()) == Counter([*names, "total"])


@long
def test_a_missing_right_is_named_by_senders_and_workers(make_cluster, make_shop):
    cluster = make_cluster(1, with_keys=True).start()
    wait_for_version_4(cluster)
    for name, role, options in (("outside", "write", ""), ("reader", "read", "?prefix=shop/")):
        shop = make_shop(f"paxledger://{credentials(cluster, name, role)}{options}")
        with pytest.raises(paxledger.Unauthorized, match=rf"user {name} may .*role write.*prefix="):
            shop.s("add", 1, 2).delay()
        worker = shop.spawn("worker", "-Psolo")
        assert worker.wait(SOON) != 0
        assert "Celery needs the role write" in shop.log(worker)


@long
@pytest.mark.parametrize("pool", ["prefork", "threads", "gevent", "solo"])
def test_a_pool_runs_workflows_and_stops_without_repeating_a_task(shop, pool):
    worker = shop.worker("-P", pool, "--max-tasks-per-child=10")
    assert (shop.s("add", 1, 2) | shop.s("add", 3))().get(SOON) == 6
    assert group([shop.s("add", n, 0) for n in range(30)])().get(SOON) == list(range(30))
    assert chord([shop.s("add", n, n) for n in range(5)], shop.s("total"))().get(SOON) == 20
    assert shop.s("second_time").delay().get(SOON) == 1
    assert shop.app.control.ping(limit=1, timeout=SOON) == [{"w0@shop": {"ok": "pong"}}]

    for _ in range(6):
        shop.s("late", "last", "go").delay()
    shop.wait_for_start("last", 1 if pool == "solo" else 2)
    worker.terminate()
    shop.wait_for_log(worker, "Warm shutdown")
    (shop.folder / "go").touch()
    assert worker.wait(SOON) == 0
    assert shop.starts().count("last") + shop.topic().groups()["workers"].waiting == 6
    assert "Traceback" not in shop.log(worker)


@long
def test_a_worker_takes_urgent_tasks_first(shop):
    shop.worker("-c1", "--prefetch-multiplier=1", *QUICK_START)
    shop.s("late", "first", "go").delay()
    shop.wait_for_start("first")
    results = group([shop.s("late", number, priority=number) for number in (9, 0, 6, 3) * 2])()
    (shop.folder / "go").touch()
    results.get(SOON)
    assert shop.starts() == ["first", *"00336699"]


@long
def test_malformed_tasks_become_dead_letters_and_the_worker_goes_on(shop):
    shop.worker("-c1", *QUICK_START)
    task = {"task": "add", "id": "1"}
    good = "[[1, 2], {}, {}]"
    malformed = [
        ("{", task),
        ("7", task),
        ("{}", {}),
        (good, {"task": "add"}),
        (good, {**task, "task": []}),
        (good, {**task, "task": "unknown"}),
        (good, {**task, "timelimit": 5}),
        (good, {**task, "stamped_headers": 5}),
        (good, {**task, "stamped_headers": [[]]}),
        (good, {**task, "stamped_headers": ["a"], "stamps": 5}),
        (good, {**task, "id": 7}),
        (good, {**task, "id": None}),
        ("[1, 2, 3]", task),
        ("[[1], {}, 3]", task),
        (good, {**task, "compression": "application/x-gzip"}),
    ]
    shop.topic().publish("hello")
    with shop.app.producer_or_acquire() as producer:
        for body, headers in malformed:
            producer.publish(body, "celery", headers=headers, content_type="application/json")
    assert shop.s("add", 1, 2).delay().get(SOON) == 3
    wait_until("all are dead", lambda: shop.topic().groups()["workers"].dead == len(malformed) + 1)


@long
def test_a_new_worker_learns_of_revoked_tasks_and_lists_delayed_ones(shop):
    shop.worker("-c1")
    assert shop.app.control.revoke("unwanted", reply=True, limit=1, timeout=SOON)
    # Celery gives the neighbours one second to answer, which a busy machine may miss.
    wait_until("a worker mingles", lambda: "sync complete" in shop.log(shop.worker("-c1")), 60)
    *others, last = shop.logs
    for worker in others:
        shop.kill(worker)
    shop.s("note", "unwanted", task_id="unwanted").delay()
    shop.wait_for_log(last, "Discarding revoked task")
    assert not shop.starts()

    later = shop.s("add", 1, 2, countdown=3600).delay()
    (rows,) = shop.app.control.inspect(limit=1, timeout=SOON).scheduled().values()
    assert [(row["request"]["id"], row["request"]["args"]) for row in rows] == [(later.id, [1, 2])]


def test_a_revocation_deletes_a_task_with_a_distant_eta(shop):
    tasks = [shop.s("add", n, 0, countdown=3600, priority=n) for n in range(4)]
    tasks[1].stamp(order="17")
    kept, *revoked = [each.delay() for each in tasks]
    worker = shop.worker("-P", "threads", *QUICK_START)
    answered = {"reply": True, "limit": 1, "timeout": SOON}
    shop.app.control.revoke_by_stamped_headers({"order": "17"}, **answered)
    shop.app.control.revoke(revoked[1].id)
    shop.app.control.terminate(revoked[2].id, **answered)
    worker.terminate()
    assert worker.wait(SOON) == 0
    assert [each.state for each in revoked] == ["REVOKED"] * 3
    assert sum(each.delayed for each in shop.db.topics(shop.store.root).values()) == 1
    assert kept.id.encode() in next(shop.topic().delayed()).value


def test_the_pool_eventlet_is_refused(shop):
    worker = shop.spawn("worker", "-P", "eventlet")
    assert worker.wait(SOON) != 0
    assert "does not support the pool eventlet" in shop.log(worker)


@long
def test_flower_shows_the_tasks_that_beat_sends(make_shop, serving):
    schedule = {"tick": {"task": "note", "schedule": 0.5, "args": ["tick"]}}
    addresses = ",".join(serving.endpoints).replace("tcp://", "")
    shop = make_shop(url_of(addresses), beat_schedule=schedule)
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    shop.worker("-E")
    shop.spawn("beat")
    shop.spawn("flower", "--address=127.0.0.1", f"--port={port}", "--basic-auth=a:b")
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    opener.addheaders = [("Authorization", "Basic YTpi")]

    def ask(path):
        with opener.open(f"http://127.0.0.1:{port}/api/{path}", timeout=SOON) as answer:
            return json.load(answer)

    wait_until("tasks succeed", lambda: len(ask("tasks?state=SUCCESS&taskname=note")) > 1, 90, 0.5)
    wait_until("it knows the worker", lambda: "w0@shop" in ask("workers?refresh=1"), 90, 0.5)


@long
@each_pool
def test_an_outage_beyond_the_ttl_starts_no_task_and_repeats_none(make_cluster, make_shop, pool):
    cluster = make_cluster(1).start()
    wait_for_version_4(cluster)
    shop = make_shop(url_of(cluster.config, "ttl=6&timeout=2"))
    worker = shop.worker("-P", pool, "-c3", *QUICK_START)
    running = shop.s("late", "running", "after").delay()
    chained = (shop.s("late", "ending", "during") | shop.s("add", 1))()
    timed = shop.s("note", "timed", countdown=12).delay()
    shop.wait_for_start("ending")
    shop.wait_for_log(worker, timed.id)
    cluster.kill()
    (shop.folder / "during").touch()
    shop.wait_for_log(worker, "waits until the cluster confirms")
    assert "timed" not in shop.starts()
    shop.wait_for_log(worker, "waiting for the cluster")
    assert "OperationalError" not in shop.log(worker)  # Celery would give the chain up soon.
    restart(cluster, cluster.nodes)
    assert (timed.get(SOON), chained.get(SOON)) == (1, 2)
    (shop.folder / "after").touch()
    assert running.get(SOON) == 1
    shop.wait_until_drained()
    assert sorted(shop.starts()) == ["ending", "running", "timed"]


@long
@each_pool
def test_a_worker_that_was_cut_off_drops_the_tasks_that_it_has_lost(make_cluster, make_shop, pool):
    cluster = make_cluster(1).start()
    wait_for_version_4(cluster)
    (endpoint,) = cluster.endpoints
    shop = make_shop(url_of(endpoint.removeprefix("tcp://"), "ttl=4"))
    with contextlib.closing(Gate()) as link:
        relayed = shop.url.replace(endpoint[3:], link.route(endpoint)[3:])
        worker = shop.worker("-P", pool, "-c1", *QUICK_START, url=relayed)
        shop.s("note", "running", "go", ignore_result=True).delay()
        shop.wait_for_start("running")
        shop.wait_until_drained()
        shop.wait_for_log(worker, shop.s("note", "prefetched").delay().id)
        link.cut()
        with shop.topic().subscribe("workers") as other:
            other.next(SOON).ack()
        (shop.folder / "go").touch()
        shop.wait_for_log(worker, "waits until the cluster confirms")
        link.mend()
        assert shop.s("note", "next").delay().get(SOON) == 1
    assert shop.starts() == ["running", "next"]
    assert "Traceback" not in shop.log(worker)


@long
def test_a_new_worker_drains_a_full_queue(make_cluster, make_shop):
    cluster = make_cluster(1, settings="limits: {message_bytes: 1MiB}").start()
    wait_for_version_4(cluster)
    shop = make_shop(url_of(cluster.config))
    results = []
    with pytest.raises(paxledger.DataLimit, match="cannot send the task late"):
        while True:
            results.append(shop.s("late", len(results)).delay())
    shop.worker()
    assert shop.app.ResultSet(results).get(SOON) == [1] * len(results)


def fill(db):
    """Leaves no room for any further key."""
    names = (f"fill/{number}" for number in itertools.count())
    for size in (100_000, 10_000, 1000, 100, 0):
        with contextlib.suppress(paxledger.DataLimit):
            while True:
                db.put(next(names), bytes(size))


def test_a_result_that_does_not_fit_fails_its_task_and_its_chord(make_cluster, make_shop):
    cluster = make_cluster(1, settings="limits: {data_bytes: 1MiB}").start()
    wait_for_version_4(cluster)
    shop = make_shop(url_of(cluster.config))
    worker = shop.worker("--without-heartbeat", *QUICK_START)
    with pytest.raises(paxledger.DataLimit, match="cannot store the result"):
        shop.s("text", 1_500_000).delay().get(SOON)
    # The result fits once, but not again as a part.
    with pytest.raises(ChordError, match="cannot store the result of the part"):
        chord([shop.s("text", 600_000), shop.s("add", 1, 2)], shop.s("note"))().get(SOON)

    result = shop.s("late", "last", str(shop.folder / "end")).delay()
    shop.wait_for_start("last")
    fill(shop.db)
    (shop.folder / "end").touch()
    shop.wait_for_log(worker, "waiting for room")
    shop.db.delete("fill/0")
    with pytest.raises(paxledger.DataLimit, match="no room for the result"):
        result.get(SOON)


@long
def test_a_task_leaves_no_key_behind_once_its_result_has_expired(make_shop, serving):
    shop = make_shop(url_of(serving.config, "timeout=2"), result_expires=1)
    shop.worker("--without-heartbeat", *QUICK_START)
    lasting = shop.db.count(shop.store.root) + 1  # A topic keeps the time of its last message.
    chord([shop.s("add", n, n) for n in range(100)], shop.s("total"))()
    shop.wait_for_start("total")
    wait_until("the keys are gone", lambda: shop.db.count(shop.store.root) == lasting, 60, 0.5)


@long
@each_pool
def test_an_idle_worker_can_be_stopped_in_an_outage(make_cluster, make_shop, pool):
    cluster = make_cluster(1).start()
    wait_for_version_4(cluster)
    shop = make_shop(url_of(cluster.config, "ttl=4&timeout=2"))
    worker = shop.worker("-P", pool)
    shop.wait_for_log(worker, shop.s("note", "timed", countdown=10).delay().id)
    cluster.kill()
    shop.wait_for_log(worker, "waits until the cluster confirms")
    worker.terminate()
    assert worker.wait(SOON) == 0
    assert not shop.starts()


def run_10000_tasks(shop, strike):
    """Calls `strike` with 1 to 9 while tasks run. Returns how often each has started."""
    results = []
    for number in range(1, 11):
        # One task keeps running during the fault. Many others arrive at once, just before it.
        results.append(shop.s("late", f"slow{number}", f"go{number}").delay())
        shop.wait_for_start(f"slow{number}")
        tasks = [shop.s("late", f"{number}-{each}") for each in range(999)]
        results += [task.delay() for task in tasks[:500]]
        results += shop.db.transact(partial(send, signature=group(tasks[500:])))
        shop.wait_for_start(f"{number}-520")
        if number < 10:
            strike(number)
        (shop.folder / f"go{number}").touch()
    assert shop.app.ResultSet(results).get(10 * SOON) == [1] * 10_000
    shop.wait_until_drained()
    return Counter(shop.starts())


@long
@pytest.mark.timeout(1800)
def test_10000_tasks_run_once_among_killed_leaders_and_an_outage(make_cluster, make_shop):
    cluster = make_cluster().start()
    wait_for_version_4(cluster)
    shop = make_shop(url_of(cluster.config))
    for pool in ("prefork", "threads"):
        shop.worker("-P", pool)

    def strike(number):
        nodes = cluster.nodes if number == 5 else [cluster.leader(timeout=90)]
        cluster.kill(nodes)
        time.sleep(45 if number == 5 else 1)
        restart(cluster, nodes)

    starts = run_10000_tasks(shop, strike)
    assert Counter(starts.values()) == {1: 10_000}


@long
@pytest.mark.timeout(1800)
def test_none_of_10000_tasks_is_lost_among_killed_workers(make_cluster, make_shop):
    cluster = make_cluster().start()
    wait_for_version_4(cluster)
    shop = make_shop(url_of(cluster.config))
    workers = [shop.worker("-c3", *QUICK_START)]

    def strike(number):
        shop.kill(workers.pop())
        workers.append(shop.worker("-c3", *QUICK_START))

    starts = run_10000_tasks(shop, strike)
    assert len(starts) == 10_000
    assert all(starts[f"slow{number}"] > 1 for number in range(1, 10))
