"""Checks and converts the arguments that all operations share."""

from __future__ import annotations

import os
import sys
import warnings
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import Any

from paxledger import _core
from paxledger._paths import typed_path
from paxledger.codecs import Codec, least_encoded_bytes, name_of
from paxledger.errors import BadRequest, CodecError, Error, NotFound, UnsupportedType
from paxledger.sizes import (
    COPIED_BYTES_MAX,
    COPIED_KEY_BYTES_MAX,
    KEY_BYTES_MAX,
    MESSAGE_BYTES_MAX,
    VALUE_BYTES_MAX,
    least_bytes,
    too_large,
)
from paxledger.transport.connection import seconds, whole

Key = str | bytes
Moment = int | datetime | str

U64_MAX = (1 << 64) - 1
# datetime.UTC does not exist in Python 3.10.
EPOCH = datetime(1970, 1, 1, tzinfo=timezone.utc)  # noqa: UP017
_MODES = {mode.name: int(mode) for mode in _core.ReadMode}
_SHOWN_MAX = 64  # A message shows this many characters of a key.


def key_bytes(key: Key) -> bytes:
    """Return a key as it is stored. Lone surrogates stand for bytes, as in os.fsencode."""
    if (size := len(key) if type(key) is str else least_bytes(key)) > COPIED_KEY_BYTES_MAX:
        raise too_large(f"the key {named(key)}", size, KEY_BYTES_MAX)
    if isinstance(key, str):
        try:
            return str.encode(key, "utf-8", "surrogateescape")
        except UnicodeEncodeError as failure:
            raise BadRequest(f"key {named(key)} is not valid UTF-8: {failure.reason}") from None
    if isinstance(key, (bytes, bytearray, memoryview)):
        return bytes(key)
    raise TypeError(f"a key must be str or bytes, not {type(key).__qualname__}; use str(key)")


def key_like(named: Key, data: bytes) -> Key:
    """Return a stored key as the type of the key that the caller named."""
    return data.decode("utf-8", "surrogateescape") if isinstance(named, str) else data


def key_range(prefix: Key | None, start: Key | None, stop: Key | None) -> tuple[bytes, bytes]:
    """Return the bounds of the keys that have `prefix`, and lie from `start` up to `stop`.

    The second bound is exclusive. If it is empty, the range has no upper limit.
    """
    first = b"" if prefix is None else key_bytes(prefix)
    stem = first.rstrip(b"\xff")
    end = stem[:-1] + bytes([stem[-1] + 1]) if stem else b""
    if start is not None:
        first = max(first, key_bytes(start))
    if stop is not None:
        # An empty `stop` must select no key, but b"" would mean no limit.
        last = key_bytes(stop) or b"\0"
        end = min(end, last) if end else last
    return first, end


def revision_of(revision: int | None) -> int | None:
    """Check the argument `revision`."""
    return None if revision is None else whole(revision, "revision", 0, U64_MAX)


def named(key: Key) -> str:
    """Return a key as messages show it."""
    return repr(key) if len(key) <= _SHOWN_MAX else f"{key[:_SHOWN_MAX]!r}… ({len(key)} long)"


def missing(key: Key) -> NotFound:
    """Return the error for a key that does not exist."""
    return NotFound(f"key {named(key)} does not exist")


def encode_value(codec: Codec, key: Key, value: Any, most: int = COPIED_BYTES_MAX) -> bytes:
    """Return what the codec makes of a value. Raises CodecError, and TooLarge above `most`."""
    is_small = type(value) in (bytes, str) and len(value) <= most  # the fast path
    if not is_small and (size := least_encoded_bytes(codec, value)) > most:
        raise _too_large_value(key, size, most)
    try:
        data = codec.encode(value)
    except (Error, MemoryError):
        raise
    except Exception as failure:
        kind = UnsupportedType if isinstance(failure, TypeError) else CodecError
        raise kind(
            f"codec {name_of(codec)!r} cannot encode the value of {named(key)}: {failure}"
        ) from failure
    if not isinstance(data, bytes):
        raise UnsupportedType(
            f"encode() of codec {name_of(codec)!r} returned {type(data).__qualname__}, not bytes"
        )
    if len(data) > most:
        raise _too_large_value(key, len(data), most)
    return data


def encode_message(codec: Codec, topic: Key, value: Any) -> bytes:
    """Return what the codec makes of a message. Raises CodecError, TooLarge."""
    return encode_value(codec, topic, value, MESSAGE_BYTES_MAX)


def _too_large_value(key: Key, size: int, most: int) -> Error:
    if most == MESSAGE_BYTES_MAX:
        return too_large(f"the message for {named(key)}", size, most)
    return too_large(f"the value of {named(key)}", size, VALUE_BYTES_MAX)


def decode_value(codec: Codec, key: Key, data: bytes) -> Any:
    """Return what the codec makes of stored bytes. Raises CodecError."""
    try:
        return codec.decode(data)
    except MemoryError:
        raise
    except Exception as failure:
        raise CodecError(
            f"value of {named(key)} is not valid {name_of(codec)}: {failure}; it begins with "
            f"{data[:32]!r}, and codec='bytes' reads anything"
        ) from failure


def timeout_of(timeout: float | None) -> float:
    """Return the argument `timeout` for the C++ client."""
    return -1.0 if timeout is None else seconds(timeout, "timeout")


def mode_of(consistency: str, verify: bool = False) -> int:
    """Return the argument `consistency` for the C++ client."""
    mode = _MODES.get(consistency) if isinstance(consistency, str) else None
    if mode is None:
        if not isinstance(consistency, str):
            raise TypeError(f"consistency must be a str, not {type(consistency).__qualname__}")
        words = ", ".join(map(repr, _MODES))
        raise BadRequest(f"unknown consistency {consistency!r}; choose from {words}")
    if verify and consistency != "linearizable":
        raise BadRequest(f"a verified read is 'linearizable', not {consistency!r}")
    return mode


def limit_of(limit: int | None) -> int:
    """Return the argument `limit` for the C++ client."""
    return U64_MAX if limit is None else whole(limit, "limit", 1, U64_MAX)


def receipt_of(receipt: str | os.PathLike[str] | None) -> Path | None:
    """Return the argument `receipt` for the C++ client."""
    return None if receipt is None else typed_path(receipt, "receipt").absolute()


def proof_of(proof: str | os.PathLike[str] | None, verify: bool) -> Path | None:
    """Return the argument `proof` for the C++ client."""
    if proof is not None and not verify:
        raise BadRequest("a proof needs verify=True")
    return None if proof is None else typed_path(proof, "proof").absolute()


def one_key(key: Key) -> tuple[bytes, bytes]:
    """Return the bounds of a range that has only this key."""
    if not (stored := key_bytes(key)):
        raise BadRequest("invalid key: must not be empty")
    return stored, stored + b"\0"


def warn_caller(message: str) -> None:
    """Warn at the line of the program that called this package."""
    level = 1
    frame = sys._getframe()
    while frame.f_back and frame.f_globals.get("__name__", "").startswith("paxledger."):
        level = level + 1
        frame = frame.f_back
    warnings.warn(message, stacklevel=level)


def moment_of(when: Moment, name: str, *, warn: bool = True) -> tuple[int | None, int | None]:
    """Return a moment as (revision, None) or as (None, time). A bare number is a revision."""
    if isinstance(when, str) and when.isascii() and when.strip().isdecimal():
        when = int(when)
    if isinstance(when, (str, datetime)):
        return None, time_of(when, name) if warn else _microseconds(when, name)
    if not isinstance(when, int) or isinstance(when, bool):
        kind = type(when).__qualname__
        raise TypeError(f"{name} must be a revision, a datetime or a text, not {kind}")
    return whole(when, name, 0, U64_MAX), None


def time_of(at: datetime | str | None, name: str = "at") -> int | None:
    """Return the argument `at` in microseconds, and warn if that is in the future."""
    if at is None:
        return None
    time = _microseconds(at, name)
    if future := _core.describe_future(name, (None, time)):
        warn_caller(future)
    return time


def _microseconds(at: datetime | str, name: str) -> int:
    """A `datetime` without a zone is local."""
    if isinstance(at, str):
        try:
            return _core.parse_time(at)
        except ValueError as failure:
            raise BadRequest(f"invalid {name}: {failure}") from None
    if not isinstance(at, datetime):
        raise TypeError(f"at must be a datetime or a text, not {type(at).__qualname__}")
    if at.year < EPOCH.year:
        return 0
    if at.tzinfo is None:
        at = at.astimezone()
    return max(0, (at - EPOCH) // timedelta(microseconds=1))
