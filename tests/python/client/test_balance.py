"""Which node a client uses, and what an idle one costs."""

import contextlib
import re
import urllib.request

import pytest
from coordination_fixtures import SOON, as_user, connect

import paxledger
from paxledger import lab
from waiting import wait_until


@pytest.fixture
def cluster(make_cluster):
    return make_cluster(with_keys=True).start()


@pytest.mark.quick
def test_idle_clients_spread_and_busy_ones_follow_the_leader(cluster):
    with contextlib.ExitStack() as stack:
        stack.enter_context(as_user(cluster, "app", "--role", "write", "--prefix", "app/"))
        clients = {}
        for _ in range(60):
            db = paxledger.Client(cluster.root / "app.credentials", timeout=SOON)
            clients[node_of(cluster, stack.enter_context(db))] = db
            if set(clients) >= set(cluster.nodes):
                break
        assert set(clients) >= set(cluster.nodes)

        old = cluster.leader()
        db = clients[cluster.others(old)[0]]
        watch = db.watch(key="app/count")
        sums = []

        def is_at(leader):
            sums.extend(db.increment("app/count") for _ in range(30))
            return node_of(cluster, db) is leader

        wait_until("the client is at the leader", lambda: is_at(cluster.leader()), SOON)
        old.kill()
        rest = cluster.others(old)
        wait_until("it is at the next leader", lambda: is_at(cluster.leader(rest)), SOON)
        assert sums == list(range(1, len(sums) + 1))
        assert [int(watch.next(timeout=SOON).value) for _ in sums] == sums


def node_of(cluster, db):
    """The node that gets a write, or None if the client had to ask several."""
    before = {node: node.metric("commands_total") for node in cluster.nodes if node.running}
    db.put("app/where", "")
    asked = [node for node, count in before.items() if node.metric("commands_total") > count]
    return asked[0] if len(asked) == 1 else None


def test_a_workload_of_the_laboratory_stays_at_its_first_node():
    with paxledger.Cluster(nodes=3) as cluster:
        leader = cluster.wait_for_leader()
        first = next(node for node in cluster.status() if node.id != leader)
        workload = lab.Workload(nodes=[first.id, leader], reads=0, rate=200)
        lab.run(cluster, workload, duration=1)
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"http://{first.http.removeprefix('http://')}/metrics") as reply:
            count = re.search(rb"^paxledger_commands_total\S* (\d+)", reply.read(), re.MULTILINE)
        assert int(count[1]) > 100


def test_a_watch_gets_pulses_and_ends_with_its_user(cluster):
    with as_user(cluster, "app", "--role", "read", "--prefix", "app/") as db:
        watch = db.watch("app/")
        wait_until("a pulse", lambda: any(map(has_sent_a_pulse, cluster.nodes)))
        cluster.json("user", "remove", "app")
        with pytest.raises(paxledger.Unauthorized):
            watch.next(timeout=SOON)


def has_sent_a_pulse(node):
    return node.metric("watch_pulses_total") > 0


def test_a_node_that_is_cut_off_sends_no_more_pulses(make_cluster):
    cluster = make_cluster().start()
    node, other = cluster.others(cluster.leader())
    with connect(cluster, node) as watcher, connect(cluster, other) as db:
        watch = watcher.watch("k")
        wait_until("a pulse", lambda: has_sent_a_pulse(node))
        cluster.isolate(node)
        db.put("k", "1")
        assert watch.next(timeout=SOON).value == b"1"
        # The poll has not ended by itself, which takes at least ten seconds.
        assert node.status()["watches"] >= 1


@pytest.mark.parametrize("interval", ["", "999", "600001", "-1", "1e4", "9" * 30])
def test_a_wrong_interval_of_pulses_is_refused(serving, interval):
    assert "expected 1000 to 600000" in serving.client().admin("pulse", interval).message


@pytest.mark.parametrize("seconds", [-1, 0, 2.9, 601, 1e30, float("nan")])
def test_a_wrong_failover_time_is_refused(silent, seconds):
    with pytest.raises(paxledger.BadRequest, match="watch_failover must be 3 to 600 seconds, not"):
        paxledger.Client(silent, watch_failover=seconds)
