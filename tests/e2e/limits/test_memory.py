"""Data that outgrows the memory, and keys that make the tree deep."""

import contextlib

import pytest

from cluster import DAEMON
from plain_client import (
    GET,
    LINEARIZABLE,
    LOCAL,
    OK,
    PUT,
    REMOVE,
    SCAN,
    TOO_LARGE,
    Connection,
    Pipeline,
)
from waiting import TIME_SCALE, scaled, wait_until

PROVE = 6


def write_all(endpoints, kind, keys, value=b"", window=1000):
    """The code of the result for each key."""
    pipeline = Pipeline(endpoints, attempt=scaled(5))
    pipeline.open()
    waiting, sent, codes = list(reversed(keys)), {}, {}

    def progress():
        while waiting and pipeline.has_room(window):
            key = waiting.pop()
            sent[pipeline.submit(kind, key, value)] = key
        codes.update((sent[sequence], reply.code) for sequence, reply in pipeline.poll(0.05))
        return len(codes) == len(keys)

    try:
        wait_until("all writes are answered", progress, timeout=60, interval=0)
    finally:
        pipeline.close()
    return codes


@pytest.mark.parametrize(
    ("value_bytes", "count"), [(100_000, 1500), pytest.param(0, 200_000, marks=pytest.mark.long)]
)
def test_a_follower_with_little_memory_limits_the_data(make_cluster, value_bytes, count):
    program = DAEMON.read_bytes()
    if b"__asan_init" in program or b"__tsan_init" in program:
        pytest.skip("a sanitizer needs terabytes of address space")
    cluster = make_cluster().start()
    small = cluster.node(3)
    small.stop()
    limited = ("prlimit", f"--as={150 << 20}")
    small.start(wrapper=limited)
    cluster.wait_serving()
    for node in cluster.nodes:
        node.wait_status("knows the lowest limit", lambda status: status["data_limit_node"] == 3)

    keys = [b"%d" % number for number in range(count)]
    codes = write_all([cluster.leader().endpoint], PUT, keys, bytes(value_bytes))
    assert set(codes.values()) == {OK, TOO_LARGE}
    written = [key for key in keys if codes[key] == OK]
    status = small.wait_status("has all keys", lambda status: status["keys"] == len(written))
    assert status["data_full"]
    assert status["data_bytes"] <= status["data_bytes_max"]

    small.kill()
    small.start(wrapper=limited)
    cluster.wait_serving()
    client = small.client()
    assert client.get(written[0]).ok
    assert "node 3 allows 21 MiB" in client.put(b"new", bytes(200_000)).message
    assert set(write_all([small.endpoint], REMOVE, written[:2000]).values()) == {OK}
    assert client.put(b"new", bytes(200_000)).ok


@pytest.mark.quick
def test_data_above_the_limit_opens_and_shrinks(make_cluster, make_front):
    cluster = make_cluster(1).start()
    client = cluster.client()
    for key in (b"a", b"b", b"c"):
        assert client.put(key, bytes(600_000)).ok
    cluster.stop()
    cluster.config.write_text(cluster.yaml(False, "limits: {data_bytes: 1MiB}\n"))
    cluster.start()
    assert client.get(b"a").ok
    refused = cluster.command("put", "d", "1")
    assert refused.returncode != 0
    assert "the data has reached its limit" in refused.stderr
    front = make_front(cluster, wait=False)
    wait_until("a front tells", lambda: "NOSPACE" in front.http("/health")[1])
    assert client.put(b"a", b"smaller").ok
    assert client.remove(b"b").ok
    assert cluster.command("put", "d", "1").returncode == 0
    front.wait_healthy()


def work_during_one_put(node, connection, other, kind, *fields):
    """Sends 300 reads in one packet, and returns the most that the loop worked during a put."""
    connection.post(*([kind, connection.new_id(), 60_000, *fields] for _ in range(300)))
    replies, longest = [], 0.0
    while len(replies) < 300:
        before = node.loop_seconds()
        assert other.put(b"other", b"").ok
        longest = max(longest, node.loop_seconds() - before)
        while packet := connection.receive(0):
            replies += [reply.code for reply in packet]
    assert OK in replies
    return longest


def test_a_packet_of_deep_reads_does_not_hold_up_other_clients(make_cluster):
    cluster = make_cluster(1).start()
    node = cluster.node(1)
    keys = [
        b"d/" + b"\xff" * size + bytes([255 << bit & 255])
        for size in range(1500)
        for bit in range(8, 0, -1)
    ]
    assert set(write_all(cluster.endpoints, PUT, keys).values()) == {OK}
    deepest, other = keys[-1], node.client()
    with contextlib.closing(Connection(node.endpoint)) as connection:
        for read in [
            (GET, LOCAL, deepest),
            (GET, LINEARIZABLE, deepest),
            (SCAN, LINEARIZABLE, deepest, b"", 1, 0),
            (PROVE, deepest, deepest + b"\0", 0, 0),
        ]:
            before = node.loop_seconds()
            longest = work_during_one_put(node, connection, other, *read)
            # Without a sanitizer, 0.15 s are a fifteenth of the proofs. ThreadSanitizer makes
            # them 18 times slower, which is more than waits are scaled.
            share = (node.loop_seconds() - before) / 15 if TIME_SCALE > 1 else 0
            assert longest < max(scaled(0.15), share), read[0]
