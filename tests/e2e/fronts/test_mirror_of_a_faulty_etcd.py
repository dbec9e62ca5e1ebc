"""A mirror whose etcd gives an impossible answer, or answers late at a bad moment."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc
import pytest
from aetcd.rpc import rpc_pb2

from etcd_front import Gateway
from mirrors import Mirror
from waiting import wait_until


class FaultyEtcd(grpc.GenericRpcHandler):
    """Passes all calls on to a front, but gives the past value of the key "k" the revision 0."""

    def __init__(self, channel: grpc.Channel) -> None:
        self._channel = channel
        self.url = ""
        self.before_read: Callable[[], None] = lambda: None

    def service(self, details: grpc.HandlerCallDetails) -> grpc.RpcMethodHandler:
        def relay(requests: Iterator[bytes], context: grpc.ServicerContext) -> Iterator[bytes]:
            call = self._channel.stream_stream(details.method)(requests)
            context.add_callback(call.cancel)
            yield from call

        def read(request: bytes, _: grpc.ServicerContext) -> bytes:
            self.before_read()
            answer = rpc_pb2.RangeResponse.FromString(
                self._channel.unary_unary(details.method)(request)
            )
            if rpc_pb2.RangeRequest.FromString(request).key == b"k":
                answer.kvs[0].mod_revision = 0
            return answer.SerializeToString()

        if details.method == "/etcdserverpb.KV/Range":
            return grpc.unary_unary_rpc_method_handler(read)
        return grpc.stream_stream_rpc_method_handler(relay)


@pytest.fixture
def etcd(front: Gateway) -> Iterator[FaultyEtcd]:
    with grpc.insecure_channel(front.address, [("grpc.enable_http_proxy", 0)]) as channel:
        faulty = FaultyEtcd(channel)
        server = grpc.server(ThreadPoolExecutor(8), [faulty])
        port = server.add_insecure_port("127.0.0.1:0")
        faulty.url = f"http://127.0.0.1:{port}"
        server.start()
        yield faulty
        server.stop(None).wait()


def test_a_replaced_value_without_a_revision_is_an_error(
    front: Gateway, etcd: FaultyEtcd, tmp_path: Path
) -> None:
    since = front.call("kv/put", key=b"k", value=b"replaced")["header"]["revision"]
    front.call("kv/put", key=b"k", value=b"present")
    with Mirror(tmp_path / "mirror") as mirror:
        mirror.prepare(etcd.url, "--since", since)
        printed = mirror.run("mirror", "start", "--from", etcd.url, code=None)
        assert "etcd gives another key or revision than it was asked for" in printed


def test_a_promotion_succeeds_although_a_starting_follower_takes_the_mirror_back(
    front: Gateway, etcd: FaultyEtcd, tmp_path: Path
) -> None:
    with Mirror(tmp_path / "mirror") as mirror:

        def height() -> int:
            return json.loads(mirror.http("/status"))["height"]

        mirror.prepare(etcd.url)
        mirror.start()
        mirror.wait_for(front.call("kv/put", key=b"a", value=b"v")["header"]["revision"])
        wait_until("the keys have been compared", lambda: mirror.status()["comparison"])
        assert mirror.follower.stop() == 0
        before = height()

        def start_follower_once_the_promotion_has_taken_over() -> None:
            if height() > before and not mirror.follower.running:
                etcd.before_read = lambda: None
                mirror.start()
                wait_until("the follower has the mirror", lambda: not mirror.status()["problem"])

        etcd.before_read = start_follower_once_the_promotion_has_taken_over
        mirror.run("mirror", "promote", "--yes", "--still", "10ms")
        assert mirror.follower.wait_exit() == 0
        assert mirror.follower.log_file.read_text().count("nothing to follow") == 1
        mirror.run("put", "a", "own")
