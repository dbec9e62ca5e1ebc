"""Writes any number of items, one batch after the other."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from functools import partial
from typing import Any

from paxledger import _core
from paxledger.codecs import Codec, find_codec
from paxledger.errors import Error
from paxledger.transport.arguments import encode_value, key_bytes
from paxledger.transport.calls import ALL_CODES, Call, Caller, Outcome, error_from
from paxledger.transport.lock_scopes import RawGuard


def first_batch(
    client: Caller, items: Any, chosen: Codec, guards: list[RawGuard], timeout: float | None
) -> Call[int]:
    """Return the call that writes the first batch of `Client.put_many`.

    The result of each call is the call for the next batch, and finally the number of items. So all
    kinds of clients can run the chain, and only one batch is in memory at a time.
    """

    def convert(item: Any) -> tuple[bytes, bytes]:
        is_sequence = isinstance(item, Iterable) and not isinstance(item, (str, bytes))
        pair = tuple(item) if is_sequence else ()
        if len(pair) != 2:
            raise TypeError(f"an item must be a (key, value), not {item!r:.64}")
        key, value = pair
        return key_bytes(key), encode_value(chosen, key, value)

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
        send = partial(client._core.put_batch, source, guards)
        then = partial(finish, count)
        return client._write_call("put_many", None, send, then, timeout, handles=ALL_CODES)

    def finish(count: int, outcome: Outcome) -> Any:
        nonlocal written
        if outcome.code:
            raise tell_progress(error_from(outcome, "put_many"))
        written += count
        return next_batch() if count else written

    return next_batch()
