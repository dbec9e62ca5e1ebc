"""The clients and clusters of the first release work, warn once, and stay out of sight."""

import asyncio
import copy
import pickle
import sys
import warnings
from pathlib import Path

import pytest
from client_fixtures import finish_script, start_script

import paxledger
from paxledger import aio
from paxledger.audit import deprecation
from waiting import scaled

pytestmark = pytest.mark.filterwarnings("ignore:.* is deprecated; :DeprecationWarning")


@pytest.fixture(autouse=True)
def nothing_has_warned(monkeypatch):
    monkeypatch.setattr(deprecation, "_warned", set())


@pytest.fixture(scope="module")
def three():
    with paxledger.Cluster(nodes=3) as cluster:
        yield cluster


# ---- warnings, and the current interface


@pytest.mark.quick
def test_each_old_name_warns_once_at_the_callers_line_with_its_successor(db):
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        for _ in range(2):
            from paxledger import Damaged

            db.put("k", "v", deadline=5)
            assert db.keys() == ["k"] and db.scan()[0].key == "k"
    assert Damaged is paxledger.CorruptionError
    assert {(each.category, each.filename) for each in caught} == {(DeprecationWarning, __file__)}
    assert [str(each.message) for each in caught] == [
        "paxledger.Damaged is deprecated; use CorruptionError",
        "the argument deadline= is deprecated; use timeout=",
        "Client.keys is deprecated; use scan(keys_only=True)",
        "Client.scan() as a list is deprecated; use list(db.scan())",
    ]


def test_a_program_of_today_loads_no_adapter(tmp_path):
    source = """
import asyncio, sys
import paxledger
from paxledger import aio, audit, lab, op, sim

with paxledger.Cluster(nodes=1) as cluster:
    db = cluster.client(codec="str")
    db.put("k", "v"), db.futures.get("k").result(), list(db.scan()), list(db.chain())
    asyncio.run(cluster.async_client().get("k"))
    cluster.chain(1)[:1].verify(), cluster.in_sync(), cluster.kill("leader").undo()
    audit.audit_node(__import__("pathlib").Path(cluster.node(1).directory))
    lab.run(cluster, lab.Workload(rate=50), duration=0.2).summary()
sim.run(seed=1, duration=1.0).summary()
print([name for name in sys.modules if "paxledger.compat." in name and ".hooks" not in name])
"""
    assert finish_script(start_script(tmp_path, source), timeout=60) == "[]\n"


def test_old_names_are_not_listed_even_after_use(three, db):
    for owner, name in [
        (paxledger, "connect"),
        (aio, "Client"),
        (paxledger.audit, "find_nodes"),
        (paxledger.Cluster, "local"),
        (three, "fail_node"),
        (three.node(1), "kill"),
        (db, "pipelined"),
    ]:
        assert getattr(owner, name) and name not in dir(owner)
        with pytest.raises(AttributeError, match="has no attribute 'misspelt'"):
            owner.misspelt  # noqa: B018


def test_results_of_today_are_copied_as_plain_values(three):
    node = three.node(1)
    for same in (pickle.loads(pickle.dumps(node)), copy.deepcopy(node)):
        assert same == node and type(same.directory) is str
    assert vars(node).keys() == node.__dataclass_fields__.keys()


# ---- clients


def test_every_kind_of_client_takes_the_old_calls(db):
    async def awaited(call):
        async with aio.connect(db.endpoints) as client:
            return await call(client)

    kinds = [
        lambda call: call(db),
        lambda call: call(db.pipelined).result(),
        lambda call: asyncio.run(awaited(call)),
    ]
    write = {"codec": "json", "deadline": scaled(5)}
    read = {"consistency": "linearizable", "node": 1, "deadline": scaled(5)}
    for run in kinds:
        revision = run(lambda c: c.compare_and_put("a/1", [1], 0, **write))
        with pytest.raises(paxledger.CompareFailed) as failure:
            run(lambda c: c.compare_and_put("a/1", "2", revision=0))
        assert failure.value.revision == revision
        run(lambda c: c.put("a/2", "", deadline=scaled(5)))
        assert [run(lambda c, k=key: c.contains(k, **read)) for key in ("a/2", "b")] == [
            True,
            False,
        ]
        assert run(lambda c: c.keys(b"a/", **read)) == [b"a/1", b"a/2"]
        assert run(lambda c: c.items("a/1", codec="json", **read)) == [("a/1", [1])]
        assert run(lambda c: c.scan("a/1", codec="json", **read))[0][:3] == ("a/1", [1], revision)
        assert run(lambda c: c.admin("status", node=0, deadline=scaled(5)))["node"] == 1
        assert run(lambda c: c.delete("a/1", deadline=scaled(5)))


def test_bad_old_calls_are_refused(db):
    with pytest.raises(TypeError, match="both timeout= and its old name deadline="):
        db.get("k", timeout=1, deadline=1)
    with pytest.raises(TypeError, match="revision must be"):
        db.compare_and_put("k", "v", None)
    with pytest.raises(TypeError, match="misspelt"):
        paxledger.connect(db.endpoints, misspelt=1)
    with pytest.raises(paxledger.BadRequest, match="session"):
        paxledger.connect(db.endpoints, session_ttl=0.001)
    assert "k" not in db


def test_listings_have_all_pages(db):
    db.put_many((f"{number:04}", "v" * 1000) for number in range(2500))
    assert len(db.keys()) == len(db.items()) == len(db.pipelined.scan().result()) == 2500
    db.delete_prefix("0"), db.delete_prefix("1"), db.delete_prefix("2")


def test_a_scan_is_a_list_until_it_has_begun_as_an_iterator(db):
    db.put_many({"a": "1", "b": "2"})
    entries = db.scan()
    assert len(entries) == 2 and list(entries) == list(entries) == entries
    assert [entry.key for entry in reversed(db.scan())] == ["b", "a"]
    assert db.scan("x") == [] and len([None] + db.scan() + db.scan("a")) == 4
    entries = db.scan()
    assert next(entries).key == "a"
    with pytest.raises(TypeError, match=r"use list\("):
        entries[0]
    entries.close()
    assert list(entries) == []


def test_a_scan_that_failed_as_a_list_does_not_look_empty(db):
    entries = db.scan(5)
    for use in (len, list):
        with pytest.raises(TypeError, match="a key must be"):
            use(entries)


def test_views_share_the_connection_and_its_counters(serving):
    options = {"session_ttl": 30, "attempt_timeout": 1, "outstanding_max": 1 << 20}
    with paxledger.connect(serving.endpoints, connections=2, **options) as db:
        assert set(db.counters().values()) == {0}
        view = db.using("json")
        view.pipelined.put("k", [1]).result()
        assert (db["k"], view["k"]) == (b"[1]", [1])
        counted = db.counters()
        assert counted["sessions_opened"] == 1 and counted["malformed_replies"] == 0
        assert counted["requests_sent"] - counted["retries"] == 4
        assert 4 <= counted["packets_sent"] <= counted["requests_sent"]
    assert view.closed


def test_a_silent_node_counts_as_a_retry(serving, silent):
    with paxledger.connect([silent, *serving.endpoints], attempt_timeout=0.05) as db:
        db.get("k")
        assert db.counters()["requests_sent"] == db.counters()["retries"] + 1


def test_a_wait_for_a_future_ends_with_the_old_timeout(db, silent):
    with paxledger.connect(silent, deadline=60) as nobody:
        never, soon = nobody.pipelined.get("k"), db.pipelined.entry("k")
        assert isinstance(soon.exception(), paxledger.NotFound)
        assert paxledger.wait([never, soon], timeout=0) == ([soon], [never])
        with pytest.raises(paxledger.Timeout):
            never.result(timeout=0)
        assert isinstance(never, paxledger.Future) and not never.done()


def test_a_batch_ends_all_calls_and_raises_the_first_error(db):
    def fill(batch, prefix):
        batch.entry("missing")
        for number in range(50):
            batch.put(f"{prefix}{number}", "v")
        batch.compare_and_put("k", "v", 1)

    async def with_asyncio():
        async with aio.connect(db.endpoints, outstanding_max=4) as client, client.batch() as batch:
            fill(batch, "a")

    with pytest.raises(paxledger.NotFound):
        asyncio.run(with_asyncio())
    with paxledger.connect(db.endpoints, outstanding_max=4) as client:
        with pytest.raises(paxledger.NotFound), client.batch() as batch:
            fill(batch, "b")
        with pytest.raises(paxledger.ClosedError):
            batch.get("k")
    assert len(db.keys()) == 100


def test_an_old_asyncio_call_starts_without_being_awaited(three):
    async def main():
        async with three.aclient("json", deadline=scaled(5)) as db:
            put = db.using("str").put("early", "1")
            await asyncio.wait([put])
            assert (await db.entry("early"))[1:3] == (1, put.result())
            db.put("cancelled", 1).cancel()
            while not await db.contains("cancelled"):
                await asyncio.sleep(0.01)
            assert [block.height async for block in db.chain(1, 1, deadline=5)] == [1]

    asyncio.run(main())


# ---- clusters


@pytest.mark.quick
def test_nodes_have_their_methods(three):
    node, live = three.node(3), three.nodes[2]
    with node.pause() as fault:
        assert (live.state, fault.node, fault.links) == ("paused", 3, {})
        three.fix_node(3)
        assert live.state == "running"
    node.stop()
    assert (live.pid, node.status()["state"], node.status()["height"]) == (None, "stopped", None)
    assert (node.state, node.pid) == ("stopped", None)
    node.wipe()
    assert three.start([3], scaled(30)) is three and live.pid
    assert three.fail_node(live).node == 3
    node.start(rejoin=True)
    assert "node 3" in node.logs() and isinstance(live, paxledger.Node)
    assert (node.directory / "blocks").is_dir() and node.directory.name == "node-3"
    assert live.directory == Path(node.directory) and live.http == node.http
    with pytest.raises(paxledger.BadRequest, match="unknown node"):
        three.start(rejoin=[9])
    three.heal(patience=scaled(30))


def test_links_break_in_the_old_words(three):
    fault = three.fail_link(1, 2, one_way=True)
    assert (fault.node, fault.links) == (None, {(1, 2): paxledger.LinkEffect(block=True)})
    three.fix_link(1, 2)
    assert not fault.active


def test_the_old_views_show_the_cluster(three, capsys, monkeypatch):
    monkeypatch.delitem(sys.modules, "ipykernel", raising=False)  # Other tests import it.
    three.client("json").put("k", 1)
    assert three.in_sync(scaled(20)) and three.in_sync(None) in (True, False)
    with three.kill(3):
        assert list(three.compare().heights) == [1, 2]
    assert three.in_sync(scaled(20))
    first = three.status()[0]
    assert (first["node"], first["abstaining"], first.get("nothing")) == (1, False, None)
    assert first["decided"] >= first["height"] > 0 and first["counters"]["blocks_decided"] > 0
    assert first["ballot"].count(".") == 1 and "abstaining" in first["peers"][0]
    assert isinstance(three.queue(1), list)

    compared = three.compare(last=1)
    chain = compared.chains[0]
    assert compared.first_difference is None and list(compared.heights) == [1, 2, 3]
    assert chain.head.hash.hex()[:10] in compared._repr_html_()
    block = paxledger.Block.of(paxledger.audit.decode_block(chain[0].encode()))
    assert block == paxledger.Block.decode(octets=block.encode()) and chain[:1].node == 1
    assert chain.link_problem(None, block) is None and "height" in chain.link_problem(block, block)
    forged = paxledger.Chain([paxledger.Block(**{**vars(block), "hash": bytes(32)})], node=9)
    assert "differ from height 1 on; node 1" in repr(paxledger.Comparison([chain, forged]))
    assert paxledger.Chain.read(three, 2, last=1) == chain[:1]

    three.watch(seconds=0)
    assert "leader" in capsys.readouterr().out
    same = paxledger.Cluster.from_yaml(three.file)
    assert same.ids == three.ids
    same.close()
