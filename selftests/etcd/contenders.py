# SPDX-License-Identifier: GPL-2.0
"""Clients of etcd's services Lock and Election, for which python3-etcd3 has no stubs."""
import http.client
import json
from typing import Any

import grpc
from cases import WAIT_MAX, Server, pb
from google.protobuf import (descriptor_pb2, descriptor_pool, json_format,  # type: ignore
                             message_factory)

# The fields of each message, in the order of their numbers.
MESSAGES = {
    "Header": "cluster_id:uint64 member_id:uint64 revision:int64 raft_term:uint64",
    "Kv": "key:bytes create_revision:int64 mod_revision:int64 version:int64 value:bytes "
          "lease:int64",
    "LeaderKey": "name:bytes key:bytes rev:int64 lease:int64",
    "Contender": "name:bytes lease:int64 value:bytes",
    "Key": "key:bytes",
    "AsLeader": "leader:LeaderKey value:bytes",
    "Done": "header:Header",
    "Locked": "header:Header key:bytes",
    "Elected": "header:Header leader:LeaderKey",
    "Leading": "header:Header kv:Kv",
}
# The service, the request and the response of each method.
METHODS = {
    "Lock": ("Lock", "Contender", "Locked"),
    "Unlock": ("Lock", "Key", "Done"),
    "Campaign": ("Election", "Contender", "Elected"),
    "Proclaim": ("Election", "AsLeader", "Done"),
    "Resign": ("Election", "AsLeader", "Done"),
    "Leader": ("Election", "Contender", "Leading"),
    "Observe": ("Election", "Contender", "Leading"),
}


def message_classes() -> dict[str, Any]:
    file = descriptor_pb2.FileDescriptorProto(name="contenders.proto", syntax="proto3")
    for name, fields in MESSAGES.items():
        message = file.message_type.add(name=name)
        for number, text in enumerate(fields.split(), 1):
            field_name, kind = text.split(":")
            field = message.field.add(name=field_name, number=number, label="LABEL_OPTIONAL")
            if kind in MESSAGES:
                field.type, field.type_name = field.TYPE_MESSAGE, "." + kind
            else:
                field.type = getattr(field, "TYPE_" + kind.upper())
    pool = descriptor_pool.DescriptorPool()
    pool.Add(file)
    factory = message_factory.MessageFactory(pool)
    return {name: factory.GetPrototype(pool.FindMessageTypeByName(name)) for name in MESSAGES}


CLASSES = message_classes()


def grpc_method(server: Server, method: str, fields: dict[str, Any]) -> tuple[Any, bytes]:
    service, request, response = METHODS[method]
    kind = server.channel.unary_stream if method == "Observe" else server.channel.unary_unary
    stub = kind(f"/v3{service.lower()}pb.{service}/{method}",
                response_deserializer=CLASSES[response].FromString)
    return stub, CLASSES[request](**fields).SerializeToString()


class GrpcCall:
    """A call that is under way. Its result is the response, or the code and text of an error."""

    def __init__(self, server: Server, method: str, **fields: Any) -> None:
        stub, request = grpc_method(server, method, fields)
        self.future = stub.future(request, 5 * WAIT_MAX)

    def result(self) -> Any:
        try:
            return self.future.result(WAIT_MAX)
        except grpc.RpcError as error:
            return error.code().value[0], error.details()

    def cancel(self) -> None:
        self.future.cancel()


class JsonCall:
    """The same in JSON, where the loss of the connection cancels a call."""

    def __init__(self, server: Server, method: str, timeout: str = "", **fields: Any) -> None:
        service, request, self.response = METHODS[method]
        self.connection = http.client.HTTPConnection(server.endpoint, timeout=WAIT_MAX)
        self.connection.request("POST", f"/v3/{service}/{method}".lower(),
                                json_format.MessageToJson(CLASSES[request](**fields)),
                                {"Grpc-Timeout": timeout} if timeout else {})

    def result(self) -> Any:
        reply = json.load(self.connection.getresponse())
        self.connection.close()
        if "code" in reply:
            return reply["code"], reply["message"]
        return json_format.ParseDict(reply, CLASSES[self.response]())

    def cancel(self) -> None:
        self.connection.close()


def observe(server: Server, name: bytes) -> Any:
    stub, request = grpc_method(server, "Observe", {"name": name})
    return stub(request, 5 * WAIT_MAX)


def candidates(server: Server, name: bytes) -> list[Any]:
    """Return the keys of a lock or an election, the oldest first."""
    request = pb.RangeRequest(key=name + b"/", range_end=name + b"0")
    return sorted(server.kv.Range(request, WAIT_MAX).kvs, key=lambda kv: int(kv.create_revision))
