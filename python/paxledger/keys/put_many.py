"""Writes any number of items, one batch after the other."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from functools import partial
from typing import Any

from paxledger import _core
from paxledger.codecs import Codec, find_codec
from paxledger.errors import Error
from paxledger.transport.arguments import encode_value, key_bytes
from paxledger.transport.calls import Call, Caller, Outcome, error_from


def first_batch(client: Caller, items: Any, chosen: Codec, timeout: float | None) -> Call[int]:
    """Return the call of `Client.put_many`."""

    def convert(item: Any) -> tuple[bytes, bytes]:
        if (
            isinstance(item, (str, bytes))
            or not isinstance(item, Iterable)
            or len(pair := tuple(item)) != 2
        ):
            raise TypeError(f"an item must be a (key, value), not {item!r:.64}")
        return key_bytes(pair[0]), encode_value(chosen, pair[0], pair[1])

    pairs = iter(items.items() if isinstance(items, Mapping) else items)
    source = _core.PutSource(pairs, convert, chosen is find_codec("bytes"))
    written = 0

    def tell_progress(error: Error) -> Error:
        error.written = written
        error.message += f" (the first {written} items of put_many were written before)"
        return error

    def next_batch() -> Call[int]:
        try:
            count = source.fill()
        except Error as error:
            raise tell_progress(error) from error.__cause__
        except TypeError as error:
            raise TypeError(f"{error}; the first {written} items were written") from error
        send = partial(client._core.put_batch, source)
        return client._call("", None, send, partial(finish, count), timeout, handles=range(256))

    def finish(count: int, outcome: Outcome) -> Any:
        nonlocal written
        if outcome.code:
            raise tell_progress(error_from(outcome, "put_many"))
        written += count
        return next_batch() if count else written

    return next_batch()
