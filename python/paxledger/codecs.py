"""How Python values become the bytes that the database stores.

Choose a codec for a client, as in `Client(address, codec="json")`, or for one call, as in
`db.put(key, value, codec="json")`:

| codec | takes | returns |
|---|---|---|
| `"bytes"` | `bytes`, `bytearray`, `memoryview`; `str` as UTF-8 | `bytes` |
| `"str"` | `str` | `str` |
| `"json"` | `dict` with `str` keys, `list`, `str`, numbers, `bool`, `None` | the same |
| `"msgpack"` | the same, and `bytes`; keys may be numbers, `bytes`, `bool` or `None` | the same |
| `"frames"` | a `list` of what `"bytes"` takes, or one such value | a `list` of `bytes` |

`"frames"` reads and writes the messages of ZeroMQ programs. It stores a single frame as it is.

A codec refuses values that it could not read again. Only a tuple comes back as a list.

Any object with the two methods of `Codec` is a codec, too.
"""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Protocol, runtime_checkable

import msgpack

from paxledger import _core
from paxledger.errors import BadRequest
from paxledger.sizes import least_bytes


@runtime_checkable
class Codec(Protocol):
    """Two methods that undo each other.

    A TypeError of `encode` becomes an UnsupportedType, and every other exception a CodecError.

    Example:
        >>> class Upper:
        ...     def encode(self, value):
        ...         return value.upper().encode()
        ...     def decode(self, data):
        ...         return data.decode()
        >>> _ = db.put("shout", "hello", codec=Upper())
        >>> db.get("shout")
        b'HELLO'
    """

    def encode(self, value: Any, /) -> bytes:
        """Return the bytes to store for a value."""
        ...

    def decode(self, data: bytes, /) -> Any:
        """Return the value of stored bytes."""
        ...


@dataclass(frozen=True)
class Undecodable:
    """A stored value that a codec cannot decode.

    Attributes:
        data: The stored bytes.
        reason: The codec's error message.

    Example:
        >>> paxledger.Lenient("json").decode(b"{").data
        b'{'
    """

    data: bytes
    reason: str


class Lenient:
    """A codec that returns an `Undecodable` where the given one would raise CodecError.

    Example:
        >>> _ = db.put_many({"n/1": "{", "n/2": "2"})
        >>> [entry.value for entry in db.scan("n/", codec=paxledger.Lenient("json"))]
        [Undecodable(data=b'{', reason=...), 2]
    """

    def __init__(self, codec: str | Codec) -> None:
        self._codec = find_codec(codec)

    def encode(self, value: Any, /) -> bytes:
        """Return the bytes to store for a value; for an `Undecodable`, those that it had."""
        return value.data if isinstance(value, Undecodable) else self._codec.encode(value)

    def decode(self, data: bytes, /) -> Any:
        """Return the value of stored bytes, or an `Undecodable`."""
        try:
            return self._codec.decode(data)
        except MemoryError:
            raise
        except Exception as failure:
            return Undecodable(data, str(failure))


class _Bytes:
    def encode(self, value: Any, /) -> bytes:
        if isinstance(value, str):
            return value.encode()
        if isinstance(value, (bytes, bytearray, memoryview)):
            return bytes(value)
        raise TypeError(f"unsupported type: {type(value).__qualname__}; try codec='json'")

    def decode(self, data: bytes, /) -> bytes:
        return data


class _Str:
    def encode(self, value: Any, /) -> bytes:
        if isinstance(value, str):
            return value.encode()
        raise TypeError(f"unsupported type: {type(value).__qualname__}; try codec='json'")

    def decode(self, data: bytes, /) -> str:
        return data.decode()


class _Json:
    def encode(self, value: Any, /) -> bytes:
        _check_keys(value, (str,))
        text = json.dumps(value, ensure_ascii=False, allow_nan=False, separators=(",", ":"))
        return text.encode()

    def decode(self, data: bytes, /) -> Any:
        return json.loads(data.decode())


class _MsgPack:
    def encode(self, value: Any, /) -> bytes:
        _check_keys(value, (str, bytes, int, float, bool, type(None)))
        packed: bytes = msgpack.packb(value)
        return packed

    def decode(self, data: bytes, /) -> Any:
        return msgpack.unpackb(data, strict_map_key=False)


class _Frames:
    def encode(self, value: Any, /) -> bytes:
        frames = _frames_in(value)
        for frame in frames:
            if not isinstance(frame, (bytes, str, bytearray, memoryview)):
                kind = type(frame).__qualname__
                raise TypeError(f"unsupported type of a frame: {kind}; use bytes or str")
        return _core.encode_frames([_BY_NAME["bytes"].encode(frame) for frame in frames])

    def decode(self, data: bytes, /) -> list[bytes]:
        return _core.decode_frames(data)


def _frames_in(value: Any) -> Sequence[Any]:
    return value if isinstance(value, (list, tuple)) else [value]


def _check_keys(value: Any, types: tuple[type, ...]) -> None:
    """Raise TypeError for keys that would come back as something else, or not at all."""
    if isinstance(value, dict):
        for key in value:
            if not isinstance(key, types):
                raise TypeError(
                    f"unsupported type of a key: {type(key).__qualname__}; use str(key)"
                )
        value = value.values()
    elif not isinstance(value, (list, tuple)):
        return
    for each in value:
        _check_keys(each, types)


_BY_NAME: dict[str, Codec] = {
    "bytes": _Bytes(),
    "str": _Str(),
    "json": _Json(),
    "msgpack": _MsgPack(),
    "frames": _Frames(),
}


def find_codec(codec: str | Codec) -> Codec:
    """Return the codec of a name, or the given codec.

    Raises:
        BadRequest: The name is unknown.
        TypeError: The object lacks `encode` or `decode`.

    Example:
        >>> find_codec("json").encode({"a": 1})
        b'{"a":1}'
    """
    if isinstance(codec, str):
        if codec not in _BY_NAME:
            raise BadRequest(f"unknown codec: {codec!r}; choose from {', '.join(_BY_NAME)}")
        return _BY_NAME[codec]
    if isinstance(codec, Codec) and not isinstance(codec, type):
        return codec
    raise TypeError(f"a codec needs encode() and decode(); {type(codec).__qualname__} lacks them")


def least_encoded_bytes(codec: Codec, value: Any) -> int:
    """Return how many bytes the codec makes of a value at least, as far as that is cheap to see."""
    if isinstance(codec, Lenient):
        return least_encoded_bytes(codec._codec, value)
    if type(codec) is _Frames:
        return sum(map(least_bytes, _frames_in(value)))
    # A codec of the user may compress.
    return least_bytes(value) if type(codec) in (_Bytes, _Str, _Json, _MsgPack) else 0


def name_of(codec: Codec) -> str:
    """Return the name of a codec for messages."""
    names = (name for name, known in _BY_NAME.items() if known is codec)
    return next(names, type(codec).__qualname__)
