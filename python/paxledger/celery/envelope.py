"""A message of kombu as bytes.

    message := head newline body
    head    := a JSON object with "content-type", "content-encoding", "headers" and "properties"

The body stays as its serializer made it. Base64, which kombu would use, makes it a third larger.
"""

from __future__ import annotations

from typing import Any

from kombu.utils import json

Envelope = dict[str, Any]  # the fields of the head, and "body"

_ENCODER = json.JSONEncoder(separators=(",", ":"))


def pack(envelope: Envelope) -> bytes:
    """Return the bytes of a message."""
    head = dict(envelope)
    body = head.pop("body")
    if isinstance(body, str):
        body = body.encode()
    return b"\n".join([_ENCODER.encode(head).encode(), body or b""])


def unpack(data: bytes) -> Envelope:
    """Return the message that `pack` has encoded. Raises ValueError."""
    head, _, body = data.partition(b"\n")
    try:
        envelope = json.loads(head)  # type: ignore[no-untyped-call]
    except Exception as error:  # kombu decodes types of its own, which may raise anything.
        raise ValueError("not a message of Celery: its first line is not valid JSON") from error
    _object_in(envelope, "headers")
    _object_in(_object_in(envelope, "properties"), "delivery_info")
    return {**envelope, "body": body}


def describe(envelope: Envelope) -> str:
    """Return how an error names a message."""
    task = envelope["headers"].get("task")
    return f"the task {task}" if task else "the message"


def _object_in(parent: object, name: str) -> object:
    if not isinstance(parent, dict) or not isinstance(parent.get(name), dict):
        raise ValueError(f"not a message of Celery: it has no {name}")
    return parent[name]
