"""Calls of etcd's API through grpcio, with the message types that aetcd ships."""

from __future__ import annotations

import queue
from collections.abc import Callable, Iterator
from typing import Any

import grpc
import pytest
from aetcd.rpc import rpc_pb2
from google.protobuf import text_format
from google.protobuf.message import Message

from etcd_front import Gateway
from waiting import scaled


def types_of(method: str) -> tuple[type[Message], type[Message]]:
    """The request and the response of a method such as "KV/Range"."""
    if method == "KV/RangeStream":  # newer than aetcd; its response has the layout of a ResponseOp
        return rpc_pb2.RangeRequest, rpc_pb2.ResponseOp
    service, name = method.split("/")
    found = rpc_pb2.DESCRIPTOR.services_by_name[service].methods_by_name[name]
    return getattr(rpc_pb2, found.input_type.name), getattr(rpc_pb2, found.output_type.name)


def error_text(error: grpc.RpcError) -> str:
    return f"{error.code().name}: {error.details()}"


class Stream:
    """One call of any kind. Iteration gives its responses, and raises grpc.RpcError."""

    def __init__(self, channel: grpc.Channel, method: str, **metadata: str) -> None:
        self._request_type, response_type = types_of(method)
        self._requests: queue.SimpleQueue[Message | None] = queue.SimpleQueue()
        self._call = channel.stream_stream(
            f"/etcdserverpb.{method}",
            self._request_type.SerializeToString,
            response_type.FromString,
        )(iter(self._requests.get, None), timeout=scaled(60), metadata=tuple(metadata.items()))

    def send(self, text: str = "", **fields: Any) -> None:
        """Sends a request, given in protobuf's text format or by its fields."""
        self._requests.put(text_format.Merge(text, self._request_type(**fields)))

    def end_requests(self) -> None:
        self._requests.put(None)

    def close(self) -> None:
        self._call.cancel()
        self.end_requests()

    def __iter__(self) -> Stream:
        return self

    def __next__(self) -> Any:
        return next(self._call)

    def events(self, count: int) -> list[Any]:
        """The next events of a watch, however they are spread over responses."""
        found: list[Any] = []
        while len(found) < count:
            response = next(self)
            assert not response.canceled, response
            found += response.events
        return found


class Connection:
    """One gRPC connection to a server."""

    def __init__(self, server: Gateway) -> None:
        options = {
            "grpc.enable_http_proxy": 0,
            "grpc.enable_retries": 0,
            "grpc.use_local_subchannel_pool": 1,
            "grpc.max_receive_message_length": -1,
        }
        self._channel = grpc.insecure_channel(server.address, tuple(options.items()))
        self._streams: list[Stream] = []

    def open(self, method: str, **metadata: str) -> Stream:
        self._streams.append(Stream(self._channel, method, **metadata))
        return self._streams[-1]

    def call(self, method: str, text: str = "", **fields: Any) -> Any:
        """The response of a unary method. Raises grpc.RpcError."""
        request_type, response_type = types_of(method)
        return self._channel.unary_unary(
            f"/etcdserverpb.{method}", request_type.SerializeToString, response_type.FromString
        )(text_format.Merge(text, request_type(**fields)), timeout=scaled(30))

    def begin(self, method: str, **fields: Any) -> grpc.Future:
        """Starts a unary call, and does not wait for it."""
        request_type, response_type = types_of(method)
        return self._channel.unary_unary(
            f"/etcdserverpb.{method}", request_type.SerializeToString, response_type.FromString
        ).future(request_type(**fields), timeout=scaled(60))

    def refusal(self, method: str, text: str = "", **fields: Any) -> str:
        """The code and the text of the error that a call must end with."""
        stream = self.open(method)
        stream.send(text, **fields)
        stream.end_requests()
        with pytest.raises(grpc.RpcError) as raised:
            next(stream)
        return error_text(raised.value)

    def watch(self, **create_request: Any) -> Stream:
        """A stream with one watch, whose creation has been confirmed."""
        stream = self.open("Watch/Watch")
        stream.send(create_request=create_request)
        created = next(stream)
        assert created.created and not created.canceled, created
        return stream

    def close(self) -> None:
        for stream in self._streams:
            stream.close()
        self._channel.close()


Connect = Callable[[Gateway], Connection]


@pytest.fixture
def connect() -> Iterator[Connect]:
    """Opens gRPC connections, which end with the test."""
    made: list[Connection] = []

    def make(server: Gateway) -> Connection:
        made.append(Connection(server))
        return made[-1]

    yield make
    for connection in made:
        connection.close()
