"""An impossible answer of etcd gives the mirror an error, and never breaks an assertion."""

from __future__ import annotations

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc
import pytest
from aetcd.rpc import rpc_pb2

from etcd_front import Gateway
from mirrors import Mirror


class FaultyEtcd(grpc.GenericRpcHandler):
    """Passes all calls on to a front, but gives the past value of the key "k" the revision 0."""

    def __init__(self, channel: grpc.Channel) -> None:
        self._channel = channel

    def service(self, details: grpc.HandlerCallDetails) -> grpc.RpcMethodHandler:
        def relay(requests: Iterator[bytes], context: grpc.ServicerContext) -> Iterator[bytes]:
            call = self._channel.stream_stream(details.method)(requests)
            context.add_callback(call.cancel)
            yield from call

        def read(request: bytes, _: grpc.ServicerContext) -> bytes:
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
def faulty_url(front: Gateway) -> Iterator[str]:
    with grpc.insecure_channel(front.address, [("grpc.enable_http_proxy", 0)]) as channel:
        server = grpc.server(ThreadPoolExecutor(8), [FaultyEtcd(channel)])
        port = server.add_insecure_port("127.0.0.1:0")
        server.start()
        yield f"http://127.0.0.1:{port}"
        server.stop(None).wait()


def test_a_replaced_value_without_a_revision_is_an_error(
    front: Gateway, faulty_url: str, tmp_path: Path
) -> None:
    since = front.call("kv/put", key=b"k", value=b"replaced")["header"]["revision"]
    front.call("kv/put", key=b"k", value=b"present")
    with Mirror(tmp_path / "mirror") as mirror:
        mirror.prepare(faulty_url, "--since", since)
        printed = mirror.run("mirror", "start", "--from", faulty_url, code=None)
        assert "etcd gives another key or revision than it was asked for" in printed
