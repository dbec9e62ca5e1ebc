"""The services Lock and Election, where calls have to wait."""

import contextlib
from concurrent.futures import ThreadPoolExecutor

import pytest

from etcd_front import encode
from waiting import wait_until


def grant(server):
    return server.call("lease/grant", TTL=600)["ID"]


def await_line(server, count):
    def length():
        return server.call("kv/range", key=b"n/", range_end=b"n0").get("count", 0)

    wait_until(f"{count} stand in line", lambda: length() == count)


@pytest.mark.quick
def test_a_lock_protects_a_counter_at_all_fronts(store):
    def count(number):
        server = store.servers[number % 2]
        lease = grant(server)
        for _ in range(10):
            key = server.call("lock/lock", name=b"n", lease=lease)["key"]
            assert key == b"n/%x" % lease
            value = int(server.call("kv/range", key=b"sum")["kvs"][0]["value"])
            server.call("kv/put", key=b"sum", value=b"%d" % (value + 1))
            server.call("lock/unlock", key=key)

    store.servers[0].call("kv/put", key=b"sum", value=b"0")
    with ThreadPoolExecutor(6) as pool:
        list(pool.map(count, range(6)))
    assert store.servers[0].call("kv/range", key=b"sum")["kvs"][0]["value"] == b"60"


def test_waiters_that_leave_or_lose_their_lease_get_no_lock(server):
    first, lost = grant(server), grant(server)
    server.call("lock/lock", name=b"n", lease=first)
    with ThreadPoolExecutor(2) as pool:
        with contextlib.closing(server.connect()) as impatient:
            impatient.request("POST", "/v3/lock/lock", encode({"name": b"n"}))
            await_line(server, 2)
            refused = pool.submit(server.refusal, "lock/lock", name=b"n", lease=lost)
            await_line(server, 3)
            last = pool.submit(server.call, "lock/lock", name=b"n")
            await_line(server, 4)
        await_line(server, 3)
        server.call("lease/revoke", ID=lost)
        assert not last.done()
        server.call("lease/revoke", ID=first)
        assert refused.result() == "mutex: session is expired"
        own = int(last.result()["key"][2:], 16)
    assert server.call("lease/timetolive", ID=own)["grantedTTL"] == 60


def test_an_observer_sees_each_leader_and_all_that_it_says(store):
    leading = store.leader()
    one, other = [each for each in store.servers if each is not leading][:2]
    assert one.refusal("election/leader", name=b"n") == "election: no leader"
    first = one.call("election/campaign", name=b"n", lease=grant(one), value=b"a")["leader"]
    with other.stream("election/observe", name=b"n") as seen, ThreadPoolExecutor(1) as pool:
        second = pool.submit(other.call, "election/campaign", name=b"n", value=b"z")
        await_line(one, 2)
        for value in (b"b", b"c", b"d"):
            one.call("election/proclaim", leader=first, value=value)
        leading.kill()
        store.leader()
        one.wait_healthy()
        assert not second.done()
        one.call("election/resign", leader=first)
        assert b"".join(next(seen)["kv"]["value"] for _ in range(5)) == b"abcdz"
        assert one.refusal("election/proclaim", leader=first) == "election: not leader"
        one.call("election/resign", leader=second.result()["leader"])
        one.call("election/campaign", name=b"n", value=b"again")
        assert next(seen)["kv"]["value"] == b"again"
