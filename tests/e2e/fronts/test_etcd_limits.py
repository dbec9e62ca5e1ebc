"""Clients that misbehave harm no other client of an etcd front, and its memory stays bounded.

The limits are those of the real program. tests/unit/etcd_server tests each with small numbers.
"""

from __future__ import annotations

import asyncio
import contextlib
import random
import re
import resource
import socket
import struct
from pathlib import Path

import grpc
import pytest
from aetcd.rpc import rpc_pb2

from etcd_front import EtcdError
from slow_callers import port_connector, slow_callers
from waiting import TIME_SCALE, scaled, wait_until

MIB = 1 << 20
DATA, HEADERS, RST_STREAM, SETTINGS, PING, GOAWAY = 0, 1, 3, 4, 6, 7
END_STREAM = 1
END_HEADERS = 4


def frame(kind, flags, stream, payload=b""):
    return len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload


class Rude:
    """A client of HTTP/2 that writes its frames itself, and grants no window for replies."""

    def __init__(self, front):
        self.socket = socket.create_connection(("127.0.0.1", front.port), scaled(60))
        self.stream = -1
        settings = frame(SETTINGS, 0, 0, struct.pack(">HI", 4, 0))
        self.socket.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + settings)

    def call(self, method, request, flags=END_STREAM):
        """The frames of a new call."""
        self.stream += 2
        fields = {
            ":method": "POST",
            ":scheme": "http",
            ":authority": "localhost",
            ":path": f"/etcdserverpb.{method}",
            "content-type": "application/grpc",
        }
        block = "".join(f"\0{len(n):c}{n}{len(v):c}{v}" for n, v in fields.items()).encode()
        message = request.SerializeToString()
        return frame(HEADERS, END_HEADERS, self.stream, block) + frame(
            DATA, flags, self.stream, struct.pack(">BI", 0, len(message)) + message
        )

    def cancel(self):
        return frame(RST_STREAM, 0, self.stream, struct.pack(">I", 8))

    def is_kept(self):
        """Whether the front still answers a ping, after all that was sent."""
        with contextlib.suppress(ConnectionError), self.socket.makefile("rb") as frames:
            self.socket.sendall(frame(PING, 0, 0, bytes(8)))
            while (head := frames.read(9)) and head[3] != GOAWAY:
                frames.read(int.from_bytes(head[:3], "big"))
                if head[3] == PING:
                    return True
        return False


@pytest.fixture
def keep():
    """Closes sockets at the end of the test."""
    with contextlib.ExitStack() as stack:
        yield stack.enter_context


def assert_peak_below(front, limit):
    status = Path(f"/proc/{front.pid}/status").read_text()
    # Sanitizers, which come with a time scale, keep freed memory.
    assert TIME_SCALE > 1 or int(re.search(r"VmHWM:\s*(\d+)", status)[1]) * 1024 < limit


def assert_serves(front, connect):
    """A write gets through, and so does its event."""
    client = connect(front)
    watch = client.watch(key=b"probe")
    client.call("KV/Put", key=b"probe", value=b"1")
    assert watch.events(1)[0].kv.value == b"1"


@pytest.mark.quick
def test_large_and_deep_requests_are_refused(front, connect):
    client = connect(front)
    assert client.refusal("KV/Put", key=b"a", value=bytes(3 * MIB)).startswith("RESOURCE_EXHAUSTED")
    with pytest.raises(EtcdError, match="larger than max.*HTTP 429"):
        front.call("kv/put", key=b"a", value=bytes(8 * MIB))
    assert "too many operations" in client.refusal("KV/Txn", success=[{}] * 100_000)
    nested = '{"success":[{"request_txn":' * 50_000 + "{}" + "}]}" * 50_000
    for body in nested, '{"compare":[' + "{}," * 900_000 + "{}]}":
        status, answer = front.http("/v3/kv/txn", body)
        assert status == 400 and "too many operations" in answer
    assert client.call("KV/Range", key=b"a").count == 0
    assert_peak_below(front, 128 * MIB)


def test_a_client_that_asks_for_gigabytes_and_reads_nothing(
    make_cluster, make_front, connect, keep
):
    # Calls that time out leave nothing to read, so a slow front would never reach its limit.
    front = make_front(make_cluster(1).start(), "--timeout", f"{scaled(60):.0f}s")
    front.call("kv/put", key=b"large", value=bytes(MIB))
    rude = Rude(front)
    request = rpc_pb2.RangeRequest(key=b"large")
    # The limit is 512 MiB. The reads beyond it still run, which takes minutes under a sanitizer.
    calls = 2000 if TIME_SCALE == 1 else 600
    keep(rude.socket).sendall(b"".join(rude.call("KV/Range", request) for _ in range(calls)))
    assert_serves(front, connect)
    wait_until("it is dropped", lambda: "has not read" in front.log_text(), 60)
    assert not rude.is_kept()
    assert len(connect(front).call("KV/Range", key=b"large").kvs[0].value) == MIB
    assert_peak_below(front, 1024 * MIB)


def test_a_client_with_many_large_ranges_leaves_memory_for_those_of_others(front, connect, keep):
    for number in range(8):
        front.call("kv/put", key=b"k/%d" % number, value=bytes(MIB))
    rude, client = Rude(front), connect(front)
    everything = {"key": b"k/", "range_end": b"k0"}
    request = rpc_pb2.RangeRequest(**everything)
    keep(rude.socket).sendall(b"".join(rude.call("KV/Range", request) for _ in range(300)))
    for _ in range(3):
        assert len(client.call("KV/Range", **everything).kvs) == 8
    assert_peak_below(front, 1024 * MIB)


def test_watches_that_are_not_read_hold_little_and_delay_no_other(front, connect, keep):
    rude = Rude(front)
    request = rpc_pb2.WatchRequest(create_request={"key": b"a"})
    keep(rude.socket).sendall(b"".join(rude.call("Watch/Watch", request, 0) for _ in range(200)))
    client = connect(front)
    watch = client.watch(key=b"a")
    for _ in range(40):
        revision = client.call("KV/Put", key=b"a", value=bytes(MIB // 4)).header.revision
        assert watch.events(1)[0].kv.mod_revision == revision
    assert rude.is_kept()
    assert_peak_below(front, 256 * MIB)


@pytest.mark.parametrize(
    ("method", "message"),
    [
        ("KV/Range", rpc_pb2.RangeRequest(key=b"a")),
        ("Lease/LeaseKeepAlive", rpc_pb2.LeaseKeepAliveRequest(ID=1)),
        ("Watch/Watch", rpc_pb2.WatchRequest(create_request={"key": b"a"})),
    ],
    ids=["range", "keep-alive", "watch"],
)
def test_a_client_that_cancels_in_a_loop(front, connect, keep, method, message):
    rude = Rude(front)
    keep(rude.socket)
    for _ in range(3):
        rude.socket.sendall(
            b"".join(rude.call(method, message, 0) + rude.cancel() for _ in range(10_000))
        )
        assert_serves(front, connect)
    assert rude.is_kept()
    assert_peak_below(front, 256 * MIB)


def test_requests_that_never_end_hold_a_bounded_amount(front, connect, keep):
    start = b"POST /v3/kv/put HTTP/1.1\r\nContent-Length: 3000000\r\n\r\n" + b" " * 2_900_000
    for _ in range(200):
        with contextlib.suppress(ConnectionError):
            keep(socket.create_connection(("127.0.0.1", front.port), scaled(60))).sendall(start)
    assert_serves(front, connect)
    assert_peak_below(front, 448 * MIB)


def test_without_free_descriptors_silent_connections_make_way(front, connect, keep):
    client = connect(front)
    watch = client.watch(key=b"a")
    # UBSan needs descriptors to check the first virtual call on each type.
    front.call("kv/put", key=b"a", value=b"0")
    assert watch.events(1)[0].kv.value == b"0"
    used = max(int(entry.name) for entry in Path(f"/proc/{front.pid}/fd").iterdir())
    resource.prlimit(front.pid, resource.RLIMIT_NOFILE, (used + 20, used + 20))
    for _ in range(100):
        keep(socket.create_connection(("127.0.0.1", front.port), scaled(60)))
    front.call("kv/put", key=b"a", value=b"1")
    assert watch.events(1)[0].kv.value == b"1"


def test_livez_answers_behind_more_slow_connections_than_descriptors(front):
    front.call("kv/put", key=b"a", value=b"0")
    used = max(int(entry.name) for entry in Path(f"/proc/{front.pid}/fd").iterdir())
    resource.prlimit(front.pid, resource.RLIMIT_NOFILE, (used + 20, used + 20))
    with contextlib.ExitStack() as stack, slow_callers(port_connector(stack, front.port), 100):
        assert front.http("/livez") == (200, "ok\n")


def test_accepting_goes_on_when_descriptors_are_free_again(front, keep):
    limits = resource.prlimit(front.pid, resource.RLIMIT_NOFILE)
    resource.prlimit(front.pid, resource.RLIMIT_NOFILE, (3, limits[1]))
    waiting = keep(contextlib.closing(front.connect()))
    waiting.request("GET", "/livez")
    wait_until("it says so", lambda: re.search("cannot accept|too many conn", front.log_text()))
    resource.prlimit(front.pid, resource.RLIMIT_NOFILE, limits)
    assert waiting.getresponse().read() == b"ok\n"


def test_garbage_does_not_flood_the_log(front, connect):
    generator = random.Random(1)
    for start in [b"", b"PRI ", b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", b"POST /v3/watch "] * 50:
        with socket.create_connection(("127.0.0.1", front.port), scaled(60)) as garbage:
            garbage.sendall(start + generator.randbytes(200))
    assert_serves(front, connect)
    assert 1 <= front.log_text().count("closed the connection") < 25


def test_a_connection_with_thousands_of_watch_streams_still_writes(front):
    async def run():
        async with grpc.aio.insecure_channel(
            front.address, [("grpc.enable_http_proxy", 0)]
        ) as channel:
            watch = channel.unary_stream(
                "/etcdserverpb.Watch/Watch",
                rpc_pb2.WatchRequest.SerializeToString,
                rpc_pb2.WatchResponse.FromString,
            )
            requests = [
                rpc_pb2.WatchRequest(create_request={"key": b"%d" % n}) for n in range(5000)
            ]
            streams = [watch(request, timeout=scaled(60)) for request in requests]
            for stream in streams:
                assert (await stream.read()).created
            put = channel.unary_unary("/etcdserverpb.KV/Put", rpc_pb2.PutRequest.SerializeToString)
            await put(rpc_pb2.PutRequest(key=b"4999"), timeout=scaled(30))
            assert (await streams[-1].read()).events

    asyncio.run(run())


def test_a_page_that_does_not_fit_is_shorter_and_other_ranges_are_refused(front, connect):
    client = connect(front)
    keys = [b"k/%02d" % number for number in range(20)]
    for key in keys:
        client.call("KV/Put", key=key, value=bytes(MIB))
    everything = {"key": b"k/", "range_end": b"k0"}

    def after_240_mib(**options):
        return [{"request_range": everything}] * 12 + [{"request_range": everything | options}]

    page = client.call("KV/Txn", success=after_240_mib(limit=500)).responses[-1].response_range
    assert page.more and page.count == 20 and 0 < len(page.kvs) < 20
    assert [kv.key for kv in page.kvs] == keys[: len(page.kvs)]
    for options in {}, {"limit": 500, "sort_target": "MOD"}:
        assert "no memory left" in client.refusal("KV/Txn", success=after_240_mib(**options))
