"""The operations that only the first release had, each written once for every kind of client."""

from __future__ import annotations

import dataclasses
import inspect
from collections.abc import Callable
from functools import partial
from typing import Any, cast

from paxledger.client.base import BaseClient
from paxledger.client.operations import Operations
from paxledger.compat.hooks.client import takes_deadline
from paxledger.compat.renamed import OldNames
from paxledger.keys.entries import Entry
from paxledger.transport.arguments import Key
from paxledger.transport.calls import Call, Caller, Outcome, succeeded
from paxledger.transport.styles import operation

# The undecorated functions, which return the call instead of running it.
_put, _get = map(inspect.unwrap, (Operations.put, Operations.get))


def _listing(
    client: Caller, prefix: Key, options: dict[str, Any], pick: Callable[[Entry], Any]
) -> Call[list[Any]]:
    first: Call[Any] = next(BaseClient.scan(client, prefix, **options))

    def await_all(outcome: Outcome) -> Any:
        pages = first.finish(outcome)
        entries = (entry for page in iter(pages.spool.pop, None) for entry in pages.entries(page))
        send = partial(pages.spool.when_ready, True)
        return client._read_call("scan", prefix, send, lambda _: list(map(pick, entries)))

    return dataclasses.replace(first, finish=await_all)


@takes_deadline
@operation
def compare_and_put(self: Any, /, key: Key, value: Any, revision: int, **options: Any) -> Call[int]:
    """Store a value if the key has this revision."""
    if revision is None:  # would be a put without a condition
        raise TypeError("revision must be a whole number, not None")
    call: Call[int] = _put(self, key, value, if_revision=revision, **options)
    return call


@takes_deadline
@operation
def contains(self: Any, /, key: Key, **options: Any) -> Call[bool]:
    """Return whether a key exists."""
    call = _get(self, key, codec="bytes", **options)
    return dataclasses.replace(cast(Call[bool], call), finish=succeeded)


@takes_deadline
@operation
def scan(self: Any, /, prefix: Key = "", **options: Any) -> Call[list[Entry]]:
    """Return all entries whose keys begin with `prefix`."""
    return _listing(self, prefix, options, lambda entry: entry)


@takes_deadline
@operation
def keys(self: Any, /, prefix: Key = "", **options: Any) -> Call[list[Any]]:
    """Return all keys that begin with `prefix`."""
    return _listing(self, prefix, {"keys_only": True, **options}, lambda entry: entry.key)


@takes_deadline
@operation
def items(self: Any, /, prefix: Key = "", **options: Any) -> Call[list[Any]]:
    """Return all (key, value) whose keys begin with `prefix`."""
    return _listing(self, prefix, options, lambda entry: (entry.key, entry.value))


def old_operations(owner: str) -> OldNames:
    """Return a table of the operations that today's clients no longer have."""
    table = OldNames(owner)
    table.add("put(if_revision=)")(compare_and_put)
    table.add("get()")(contains)
    table.add("scan(keys_only=True)")(keys)
    table.add("scan()")(items)
    return table
