"""Caches follow their keys, whatever happens to nodes and processes."""

import socket
import subprocess
import sys
from http.client import HTTPConnection

import pytest
from coordination_fixtures import SOON, as_user, connect, with_async

import paxledger
from waiting import wait_until


@pytest.mark.quick
def test_it_is_a_read_only_mapping_that_follows(db):
    db.put_many({"f/a": "1", "f/bad": "{", "g": "2"})
    with db.cache("f/", codec="json") as flags:
        assert (list(flags), len(flags)) == (["f/a", "f/bad"], 2)
        assert (flags["f/a"], flags.get("g", 7), "f/bad" in flags) == (1, 7, True)
        with pytest.raises(paxledger.CodecError):
            flags.get("f/bad")
        with pytest.raises(TypeError):
            flags["f/a"] = 2
        db.delete("f/bad")
        assert flags.wait(revision := db.put("f/b", "[]"), SOON)
        flags["f/b"].append("not shared")
        assert (flags, flags.revision) == ({"f/a": 1, "f/b": []}, revision)
        assert not flags.wait(revision + 1000, 0.01)
    with pytest.raises(paxledger.ClosedError):
        flags.get("f/a")


def test_it_never_shows_half_a_transaction(db):
    with db.cache("f/") as cache:
        for letter in "abcde":  # each has more than one page of a watch
            written = db.futures.put_many({f"f/{i}": letter * 1000 for i in range(400)})
            while cache.get("f/0") != letter.encode() * 1000:
                assert len(set(cache.values())) <= 1
            assert (written.result(), len(set(cache.values())), len(cache)) == (400, 1, 400)


def test_it_serves_asyncio_until_its_client_closes(db):
    async def main(adb):
        cache = await adb.cache(b"f/")
        assert await cache.wait(await adb.put("f/a", "1"))
        assert cache == {b"f/a": b"1"}
        return cache

    cache = with_async(db, main)
    with pytest.raises(paxledger.ClosedError):
        wait_until("it has ended", lambda: not cache)


@pytest.mark.quick
def test_it_outlasts_an_outage_and_a_wipe(make_cluster):
    cluster = make_cluster(1).start()
    with (
        paxledger.Client(cluster.endpoints, timeout=1) as db,
        db.cache("f/", timeout=SOON) as cache,
    ):
        assert cache.wait(db.put("f/a", "1", timeout=SOON), SOON)
        cluster.stop()
        assert cache == {"f/a": b"1"}
        with connect(cluster.start()) as other:
            assert cache.wait(other.put("f/b", "2"), SOON) and len(cache) == 2
        cluster.stop()
        cluster.node(1).wipe()
        cluster.start()
        wait_until("the old keys are gone", lambda: not cache)
        assert cache.wait(db.put("f/c", "3", timeout=SOON), SOON) and list(cache) == ["f/c"]


def test_it_refuses_reads_while_no_majority_has_confirmed_it_for_its_max_age(make_cluster):
    def is_too_old():
        try:
            assert cache["f/a"] == b"1"
        except paxledger.NoQuorum as error:
            assert "max_age" in str(error)
            return True
        return False

    cluster = make_cluster().start()
    node = cluster.leader()
    with paxledger.Client(node.endpoint, timeout=SOON) as db:
        revision = db.put("f/a", "1")
        with db.cache("f/", max_age=1) as cache, db.cache("f/", max_age=None) as unlimited:
            for other in cluster.others(node):
                other.pause()
            wait_until("it is too old", is_too_old)
            assert unlimited["f/a"] == b"1" and cache.revision >= revision
            for other in cluster.others(node):
                other.resume()
            wait_until("it is confirmed without a change", lambda: not is_too_old())
        with pytest.raises(paxledger.BadRequest, match="max_age must be 1 to"):
            db.cache("f/", max_age=0)


def test_it_raises_once_its_user_is_removed(make_cluster):
    cluster = make_cluster(1, with_keys=True).start()
    with as_user(cluster, "app", "--role", "read") as db, db.cache("f/") as cache:
        cluster.json("user", "remove", "app")
        with pytest.raises(paxledger.Unauthorized):
            cache.wait(cluster.json("put", "f/secret", "1")["revision"], SOON)


APP = """
import paxledger

db = paxledger.Client({endpoints}, timeout={timeout})
flags, visits, lock = db.cache("f/"), db.topic("visits"), db.lock("master", 600)
lock.acquire()
db.get("f/a", verify=True)

def app(environment, respond):
    assert db.checkpoint and not lock.held and not lock.acquire(0)
    visits.publish("one")
    flags.wait(db.put("f/a", str(db.futures.increment("n").result())))
    respond("200 OK", [])
    return [flags["f/a"]]
"""


def test_the_workers_of_gunicorn_use_what_it_has_preloaded(db, tmp_path):
    (tmp_path / "site_app.py").write_text(APP.format(endpoints=db.endpoints, timeout=SOON))
    with socket.create_server(("127.0.0.1", 0)) as door:
        options = f"--preload --workers 2 --max-requests 2 --bind fd://{door.fileno()} site_app:app"
        command = [sys.executable, "-m", "gunicorn", *options.split()]
        with subprocess.Popen(command, cwd=tmp_path, pass_fds=[door.fileno()]) as server:
            try:
                for number in range(1, 7):
                    browser = HTTPConnection(*door.getsockname(), timeout=SOON)
                    browser.request("GET", "/")
                    assert browser.getresponse().read() == str(number).encode()
                    browser.close()
                assert db.topic("visits").count() == 6
                assert not db.lock("master").acquire(0), "workers that end release nothing"
            finally:
                server.terminate()
