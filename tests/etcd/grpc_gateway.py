"""The calls of a Gateway over gRPC, with the descriptors of etcd's module."""

import base64
import contextlib
import functools
import threading

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

from etcd_front import EtcdError, Gateway, decode, encode
from outside import installed, run
from waiting import scaled

# Where the JSON path does not spell the method.
NAMES = {
    "kv/compaction": "compact",
    "auth/user/changepw": "userchangepassword",
    "auth/user/grant": "usergrantrole",
    "auth/user/revoke": "userrevokerole",
    "auth/role/grant": "rolegrantpermission",
    "auth/role/revoke": "rolerevokepermission",
}


@functools.cache
def methods():
    lines = run(installed("bin/api"), "descriptors").split()
    files = [
        descriptor_pb2.FileDescriptorProto.FromString(base64.b64decode(each)) for each in lines
    ]
    pool = descriptor_pool.DescriptorPool()
    wanted = ("mvccpb", "authpb", "etcdserverpb", "v3lockpb", "v3electionpb")
    found, added = {}, []
    for package in wanted:
        for file in files:
            if file.package == package and (file.service or package in wanted[:2]):
                file.dependency[:] = added  # it imports them under other names
                added.append(file.name)
                for service in pool.Add(file).services_by_name.values():
                    found |= {each.name.lower(): each for each in service.methods}
    return found


class GrpcGateway(Gateway):
    def __init__(self, port):
        super().__init__(port)
        self.channel = grpc.insecure_channel(self.address, [("grpc.enable_http_proxy", 0)])

    @contextlib.contextmanager
    def stream(self, method, **request):
        service, *words = method.split("/")
        name = NAMES.get(method, "".join(words))
        found = methods().get(service + name) or methods()[name]
        asked, answer = map(message_factory.GetMessageClass, (found.input_type, found.output_type))
        message, ended = json_format.Parse(encode(request), asked()), threading.Event()

        def requests():
            yield message
            if found.client_streaming:
                ended.wait()

        path = f"/{found.containing_service.full_name}/{found.name}"
        call = self.channel.stream_stream(path, asked.SerializeToString, answer.FromString)(
            requests(),
            timeout=scaled(280),
            metadata=[("token", each) for each in self.headers.values()],
        )
        as_json = functools.partial(json_format.MessageToDict, preserving_proto_field_name=True)
        try:
            yield (decode(as_json(each)) for each in call)
        except grpc.RpcError as error:
            raise EtcdError(error.code().value[0], error.details(), 0) from None
        finally:
            call.cancel()
            ended.set()

    def call(self, method, **request):
        with self.stream(method, **request) as answers:
            return next(answers)
