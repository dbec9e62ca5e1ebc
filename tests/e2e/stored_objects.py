"""Objects in the protobuf that kube-apiserver stores, for tests that run without Kubernetes."""

from __future__ import annotations

import uuid

PASSWORD = "correct-horse"


def _varint(number: int) -> bytes:
    if number < 128:
        return bytes([number])
    return bytes([number & 127 | 128]) + _varint(number >> 7)


def _field(number: int, value: int | str | bytes) -> bytes:
    if isinstance(value, int):
        return _varint(number << 3) + _varint(value)
    data = value.encode() if isinstance(value, str) else value
    return _varint(number << 3 | 2) + _varint(len(data)) + data


def _uid(kind: str, space: str, name: str) -> str:
    return str(uuid.uuid5(uuid.NAMESPACE_URL, f"{kind}/{space}/{name}"))


def data(name: str, value: str) -> bytes:
    """Returns the content of a ConfigMap or Secret."""
    return _field(2, _field(1, name) + _field(2, value))


def workload(image: str, replicas: int) -> bytes:
    """Returns the content of a Deployment or StatefulSet."""
    container = _field(1, "main") + _field(2, image)
    return _field(2, _field(1, replicas) + _field(3, _field(2, _field(2, container))))


def stored(
    kind: str, space: str, name: str, content: bytes = b"", *, owner: str = ""
) -> dict[str, bytes]:
    """Returns the key, without the prefix, and the value. `owner` names a Deployment."""
    metadata = _field(1, name) + _field(3, space) + _field(5, _uid(kind, space, name))
    if owner:
        reference = _field(1, "Deployment") + _field(3, owner)
        reference += _field(4, _uid("Deployment", space, owner)) + _field(5, "apps/v1")
        metadata += _field(13, reference)
    version = "apps/v1" if kind in ("Deployment", "StatefulSet") else "v1"
    envelope = _field(1, _field(1, version) + _field(2, kind))
    envelope += _field(2, _field(1, metadata) + content)
    key = "/".join(part for part in (f"{kind.lower()}s", space, name) if part)
    return {key: b"k8s\0" + envelope}


def application(space: str) -> dict[str, bytes]:
    """Returns a namespace with four objects, of which the Deployment owns one."""
    return (
        stored("Namespace", "", space)
        | stored("Deployment", space, "web", workload(f"{space}/web:1.8.2", 3))
        | stored("ConfigMap", space, "routes", data("home", "/"), owner="web")
        | stored("ConfigMap", space, "settings", data("currency", "EUR"))
        | stored("Secret", space, "database", data("password", PASSWORD))
    )


def under(prefix: str, objects: dict[str, bytes]) -> dict[str, bytes]:
    return {prefix + key: value for key, value in objects.items()}


SYSTEM = stored("Namespace", "", "kube-system")
