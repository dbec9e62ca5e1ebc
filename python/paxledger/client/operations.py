"""The operations of the database, each written once for every kind of client.

A method of `Operations` checks its arguments and returns a `Call`. `Client` waits for the result of
the call, `Client.futures` returns a future, and `AsyncClient` a coroutine.
"""

from __future__ import annotations

import base64
import json
import logging
import os
from collections.abc import Callable
from datetime import datetime, timedelta
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

from paxledger import _core
from paxledger._paths import typed_path
from paxledger.client.many_keys import ManyKeys
from paxledger.codecs import Codec, find_codec
from paxledger.coordination.holds import Held, Ttl, guard_of, lease_and_ttl, lock_lost
from paxledger.coordination.leases import LeaseCalls
from paxledger.errors import BadRequest, CompareFailed, ReceiptError
from paxledger.keys.block_reader import BlockReader, ChainPage
from paxledger.keys.entries import Entry, make_entry
from paxledger.transport.calls import (
    EPOCH,
    U64_MAX,
    Call,
    Key,
    Outcome,
    RawOutcome,
    ReturnsCoroutines,
    ReturnsFutures,
    Waits,
    decode_value,
    encode_value,
    error_from,
    key_bytes,
    missing,
    mode_of,
    named,
    operation,
    revision_of,
    timeout_of,
)
from paxledger.transport.connection import whole

__all__ = [
    "Asynchronous",
    "BlockReader",
    "Blocking",
    "Call",
    "ChainPage",
    "Checkpoint",
    "Entry",
    "Futures",
    "Key",
    "Operations",
    "Outcome",
    "RawOutcome",
]

_log = logging.getLogger("paxledger")
_NOT_FOUND = _core.ErrorCode.not_found.value
_COMPARE_FAILED = _core.ErrorCode.compare_failed.value
_GUARD_FAILED = _core.ErrorCode.session_expired.value  # cpp/client/keys/guarded_write.hpp


class Checkpoint(NamedTuple):
    """A state and its history, which a majority of the voters has signed.

    Attributes:
        height: The number of blocks.
        chain: The digest of these blocks.
        state: The digest of all keys and values after them.
        note: The same as a text with the signatures, in the C2SP signed-note format.
    """

    height: int
    chain: bytes
    state: bytes
    note: str


class _Put(Call[int]):
    """One object instead of closures, which would keep the garbage collector busy."""

    expected: int | None = None
    timeout = timeout_of(None)
    receipt: Path | None = None

    def __init__(self, core: _core.Client, key: Key, stored: bytes, data: bytes) -> None:
        self.core, self.key, self.stored, self.data = core, key, stored, data

    def start(self, queue: _core.CompletionQueue | None = None) -> Any:
        if self.receipt is None:
            return self.core.put(self.stored, self.data, self.expected, self.timeout, -1, queue)
        return self.core.put_with_receipt(
            self.stored, self.data, self.expected, self.receipt, self.timeout, queue
        )

    def _finish(self, outcome: Outcome) -> int:
        if outcome.code == _COMPARE_FAILED:
            raise _compare_failed(outcome, self.key, self.expected)
        if outcome.code:
            raise error_from(outcome, "put", self.key)
        if outcome.message:
            message = f"put {named(self.key)}: {outcome.message}"
            raise ReceiptError(message, revision=outcome.revision)
        return outcome.revision


class _LeasedPut(_Put):
    """One with a lease, a time to live or a guard."""

    lease = (0, 0)
    guard: tuple[bytes, int, int] | None = None

    def start(self, queue: _core.CompletionQueue | None = None) -> Any:
        write = self.stored, self.data, self.expected, *self.lease, self.guard
        return self.core.write_key(*write, self.receipt, self.timeout, queue)

    def _finish(self, outcome: Outcome) -> int:
        if outcome.code == _GUARD_FAILED and self.guard is not None:
            raise lock_lost(self.guard[0])
        return super()._finish(outcome)


class Operations(ManyKeys, LeaseCalls):
    """Reads and writes of one connection with one codec."""

    @operation
    def put(
        self,
        key: Key,
        value: Any,
        *,
        if_revision: int | None = None,
        ttl: Ttl | None = None,
        lease: Held | int | None = None,
        guard: Held | None = None,
        receipt: str | os.PathLike[str] | None = None,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> Call[int]:
        """Store a value.

        Args:
            key: 1 to 4,096 bytes.
            value: What the codec takes; at most 2 MiB when encoded.
            if_revision: Only if the key has this revision; 0: only if it does not exist.
            ttl: Delete the key after so many seconds, unless it is written again before.
            lease: Instead: delete it when this lease ends.
            guard: Only while this lock is held.
            receipt: Save a proof of the write in this file, which can be checked without a node.
            codec: Instead of the client's.
            timeout: Seconds; by default the client's.

        Returns:
            The key's new revision.

        Raises:
            CompareFailed: The key has another revision, which is in `.revision`.
            LockLost: The guard has failed.
            NotFound: The lease has ended.
            Timeout: The outcome is unknown.
            ReceiptError: The value was written, but there is no receipt.
            Error: Any other one: nothing was changed.

        Example:
            >>> revision = db.put("counter", "1", if_revision=0)
            >>> db.put("counter", "2", if_revision=revision) > revision
            True
        """
        stored = key_bytes(key)
        data = encode_value(self._codec if codec is None else find_codec(codec), key, value)
        if ttl is None and lease is None and guard is None:
            call = _Put(self._connection.core, key, stored, data)
        else:
            call = _LeasedPut(self._connection.core, key, stored, data)
            call.lease = lease_and_ttl(lease, ttl)
            call.guard = None if guard is None else guard_of(guard)
        if if_revision is not None:
            call.expected = whole(if_revision, "if_revision", 0, U64_MAX)
        if timeout is not None:
            call.timeout = timeout_of(timeout)
        if receipt is not None:
            call.receipt = typed_path(receipt, "receipt").absolute()
        return call

    @operation
    def delete(
        self,
        key: Key,
        *,
        if_revision: int | None = None,
        guard: Held | None = None,
        timeout: float | None = None,
    ) -> Call[bool]:
        """Delete a key.

        Args:
            key: See `put`.
            if_revision: Only if the key has this revision.
            guard: See `put`.
            timeout: Seconds; by default the client's.

        Returns:
            Whether it existed.

        Raises:
            CompareFailed: The key has another revision, which is in `.revision`.
            Timeout: The outcome is unknown.
            Error: Any other one: nothing was changed.

        Example:
            >>> _ = db.put("k", "v")
            >>> db.delete("k"), db.delete("k")
            (True, False)
        """
        expected = 0 if if_revision is None else whole(if_revision, "if_revision", 1, U64_MAX)

        lock = None if guard is None else guard_of(guard)

        def finish(outcome: Outcome) -> bool:
            if outcome.code == _GUARD_FAILED and lock is not None:
                raise lock_lost(lock[0])
            if outcome.code == _COMPARE_FAILED:
                raise _compare_failed(outcome, key, expected)
            if outcome.code not in (0, _NOT_FOUND):
                raise error_from(outcome, "delete", key)
            return outcome.code == 0

        if lock is not None:
            write = key_bytes(key), None, expected or None, 0, 0, lock, None, timeout_of(timeout)
            return Call(partial(self._connection.core.write_key, *write), finish)
        remove = self._connection.core.remove
        return Call(partial(remove, key_bytes(key), expected, timeout_of(timeout), -1), finish)

    @operation
    def get(
        self,
        key: Key,
        default: Any = None,
        *,
        revision: int | None = None,
        at: datetime | None = None,
        verify: bool = False,
        consistency: str = "linearizable",
        node: int | None = None,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> Call[Any]:
        """Return the value of a key, or `default` if it does not exist.

        Args:
            key: See `put`.
            default: For a key that does not exist.
            revision: What the key had at this revision, as far back as the ledger is kept.
            at: The same at this time, by the clocks of the leaders.
            verify: Demand a proof of the value, or that the key does not exist.
            consistency: `"linearizable"` sees every write that was acknowledged before;
                `"local"` sees what the asked node has applied, maybe long ago; `"ledger"` is
                linearizable and records the read as a block of the chain.
            node: Ask only this node: its id, or for a list of addresses the index.
            codec: Instead of the client's.
            timeout: Seconds; by default the client's.

        Raises:
            CodecError: The codec cannot read the stored value.
            VerificationError: The proof is wrong, or the history has changed since the last one.
            Pruned: No node has the history that far back.
            Error: The cluster did not answer.

        Example:
            >>> _ = db.put("k", "v")
            >>> db.get("k"), db.get("k", codec="str"), db.get("x", "nothing")
            (b'v', 'v', 'nothing')
        """
        reader = self._choose(codec)

        def finish(outcome: Outcome) -> Any:
            if outcome.code == _NOT_FOUND:
                return default
            if outcome.code:
                raise error_from(outcome, "get", key)
            return decode_value(reader, key, outcome.value)

        if revision is not None or at is not None:
            return Call(
                self._read_entry(key, revision, at, verify, consistency, node, timeout), finish
            )
        return Call(self._read(key, verify, consistency, node, timeout), finish)

    @operation
    def entry(
        self,
        key: Key,
        *,
        revision: int | None = None,
        at: datetime | None = None,
        verify: bool = False,
        consistency: str = "linearizable",
        node: int | None = None,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> Call[Entry]:
        """Return a key's value with its revision; the arguments are those of `get`.

        Raises:
            NotFound: The key does not exist.

        Example:
            >>> revision = db.put("k", "v")
            >>> db.entry("k").revision == revision
            True
        """
        reader = self._choose(codec)

        def finish(outcome: Outcome) -> Entry:
            if outcome.code == _NOT_FOUND:
                raise missing(key)
            if outcome.code:
                raise error_from(outcome, "get", key)
            value = decode_value(reader, key, outcome.value)
            created, version, _, lease = outcome.details
            return make_entry(key, value, outcome.revision, outcome.height, created, version, lease)

        return Call(self._read_entry(key, revision, at, verify, consistency, node, timeout), finish)

    @operation
    def admin(
        self, action: str, argument: Any = None, *, node: int, timeout: float | None = None
    ) -> Call[Any]:
        """Query or control one node.

        Args:
            action: `"status"`, `"queue"`, `"verify"`, `"fault"` or `"faults"`.
            argument: Anything that JSON can express.
            node: See `get`.
            timeout: Seconds; `"verify"` reads the whole chain from the node's disk.

        Returns:
            The answer, from JSON.

        Example:
            >>> db.admin("status", node=1)["role"] in ("leader", "follower")
            True
        """
        if not isinstance(action, str):
            raise TypeError(f"action must be a str, not {type(action).__qualname__}")
        if not action.isascii():
            raise BadRequest(f"unknown action: {named(action)}")
        text = b"" if argument is None else find_codec("json").encode(argument)
        limit, endpoint = timeout_of(timeout), self._connection.endpoint_of(node)
        start = partial(self._connection.core.admin, action, text.decode(), limit, endpoint)

        def finish(outcome: Outcome) -> Any:
            if outcome.code:
                raise error_from(outcome, "admin", action)
            return json.loads(outcome.value) if outcome.value else None

        return Call(start, finish)

    @operation
    def member_keys(self, *, timeout: float | None = None) -> Call[str]:
        """Ask the nodes for the keys that sign checkpoints, and return the text of a cluster.pub.

        Example:
            >>> db.member_keys().splitlines()[1]
            'node-1+...'
        """

        def finish(outcome: Outcome) -> str:
            if outcome.code:
                raise error_from(outcome, "member", "keys")
            return str(outcome.value, "ascii")

        return Call(partial(self._connection.core.member_keys, timeout_of(timeout)), finish)

    @property
    def trusted_keys(self) -> str | None:
        """The keys that this client trusts, as the text of a cluster.pub; None before it has any.

        Example:
            >>> _ = db.get("k", verify=True)
            >>> db.trusted_keys == db.member_keys()
            True
        """
        return self._connection.core.trust()[0] or None

    @property
    def checkpoint(self) -> Checkpoint | None:
        """The newest checkpoint that this client has verified; None before the first.

        Example:
            >>> _ = db.put("k", "v")
            >>> db.entry("k", verify=True).height == db.checkpoint.height
            True
        """
        note = self._connection.core.trust()[1]
        if not note:
            return None
        _, height, chain, _, state, _ = note.split(maxsplit=5)
        return Checkpoint(int(height), base64.b64decode(chain), base64.b64decode(state), note)

    # ---- pages, of which chain() is made

    @operation
    def _chain_page(
        self, first: int, *, node: int | None, timeout: float | None, fresh: bool = False
    ) -> Call[ChainPage]:
        endpoint = self._connection.endpoint_of(node)
        start = partial(self._connection.core.chain, first, fresh, timeout_of(timeout), endpoint)

        def finish(outcome: Outcome) -> ChainPage:
            if outcome.code:
                raise error_from(outcome, "chain", f"from height {first}")
            if outcome.message and node is None:
                _log.warning("the chain may lack the newest writes: %s", outcome.message)
            blocks, outcomes = outcome.value
            return ChainPage(outcome.height, blocks, outcome.revision, outcomes)

        return Call(start, finish)

    def _read(
        self, key: Key, verify: bool, consistency: str, node: int | None, timeout: float | None
    ) -> Callable[..., Any]:
        limit, endpoint = timeout_of(timeout), self._connection.endpoint_of(node)
        core, mode = self._connection.core, mode_of(consistency, verify)
        if verify:
            return partial(core.get_verified, key_bytes(key), limit, endpoint)
        return partial(core.get, key_bytes(key), mode, limit, endpoint)

    def _read_entry(
        self,
        key: Key,
        revision: int | None,
        at: datetime | None,
        verify: bool,
        consistency: str,
        node: int | None,
        timeout: float | None,
    ) -> Callable[..., Any]:
        if revision is not None and at is not None:
            raise BadRequest("name either a revision or a time")
        if (revision is not None or at is not None) and (verify or consistency != "linearizable"):
            raise BadRequest("a read of the past takes neither verify nor consistency")
        if verify:
            return self._read(key, verify, consistency, node, timeout)
        return partial(
            self._connection.core.entry,
            key_bytes(key),
            mode_of(consistency),
            revision_of(revision),
            _microseconds(at),
            timeout_of(timeout),
            self._connection.endpoint_of(node),
        )


class Blocking(Waits, Operations):
    """Methods wait and return the result."""


class Futures(ReturnsFutures, Operations):
    """Methods return a `concurrent.futures.Future` at once."""


class Asynchronous(ReturnsCoroutines, Operations):
    """Methods return a coroutine."""


def _microseconds(at: datetime | None) -> int | None:
    """A time without a zone is local, as everywhere in Python."""
    if at is None:
        return None
    if not isinstance(at, datetime):
        raise TypeError(f"at must be a datetime, not {type(at).__qualname__}")
    if at.year < EPOCH.year:
        return 0
    return max(0, ((at if at.tzinfo else at.astimezone()) - EPOCH) // timedelta(microseconds=1))


def _compare_failed(outcome: Outcome, key: Key, expected: int | None) -> CompareFailed:
    found = outcome.revision
    there = f"has revision {found}" if found else "does not exist"
    wanted = f"revision {expected}" if expected else "that it does not exist"
    message = f"key {named(key)} {there}, expected {wanted}"
    return CompareFailed(message, revision=found, leader=outcome.leader or None)
