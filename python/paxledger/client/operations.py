"""The operations of one request, each written once for every kind of client.

A method checks its arguments and returns a `Call`. `Client` waits for the result of the call,
`Client.futures` returns a future, and `AsyncClient` a coroutine.
"""

from __future__ import annotations

import base64
import json
import os
from collections.abc import Iterable, Mapping
from datetime import datetime
from functools import partial
from typing import Any

from paxledger import op
from paxledger.codecs import Codec, find_codec
from paxledger.coordination.holds import (
    ENCLOSING,
    Guard,
    Held,
    Ttl,
    guards_of,
    lease_and_ttl,
    lease_id,
    ttl_ms,
)
from paxledger.coordination.leases import LeaseStatus, statuses_of
from paxledger.coordination.statuses import TopicStatus, topics_of, with_subscribers
from paxledger.errors import BadRequest
from paxledger.keys import commits
from paxledger.keys.commits import Commit
from paxledger.keys.entries import Checkpoint, Entry, make_entry
from paxledger.keys.pages import values_of
from paxledger.keys.put_many import first_batch
from paxledger.transport.arguments import (
    U64_MAX,
    Key,
    decode_value,
    encode_value,
    key_bytes,
    key_range,
    missing,
    mode_of,
    named,
    receipt_of,
    revision_of,
    time_of,
    timeout_of,
)
from paxledger.transport.calls import (
    NOT_FOUND,
    Call,
    Caller,
    Outcome,
    WriteCall,
    its_count,
    its_revision,
    succeeded,
)
from paxledger.transport.connection import whole
from paxledger.transport.styles import operation

_ABSENT = (NOT_FOUND,)


class Operations(Caller):
    """Reads and writes of one connection with one codec."""

    # ---- one key

    @operation
    def put(
        self,
        key: Key,
        value: Any,
        *,
        if_revision: int | None = None,
        ttl: Ttl | None = None,
        lease: Held | int | None = None,
        guard: Guard = ENCLOSING,
        receipt: str | os.PathLike[str] | None = None,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> Call[int]:
        """Store a value.

        Args:
            key: 1 to 4,096 bytes.
            value: What the codec takes; at most 2 MiB when encoded.
            if_revision: Only if the key has this revision; 0: only if it does not exist.
            ttl: Seconds until the key is deleted, unless it is written again before.
            lease: Delete the key when this lease ends. It excludes `ttl`.
            guard: Only while this lock or message is held, or all of these. The locks of the
                enclosing `with` blocks count too, unless it is None.
            receipt: Save a proof of the write in this file, which can be checked without a node.
            codec: Overrides the client's codec.
            timeout: Seconds; by default the client's.

        Returns:
            The key's new revision.

        Raises:
            CompareFailed: The key has another revision, which is in `.revision`.
            LockLost: The guard has failed.
            NotFound: The lease has ended.
            Timeout: The outcome is unknown.
            ReceiptError: The value was written, but there is no receipt.
            Error: After any other error, nothing was changed.

        Example:
            >>> revision = db.put("counter", "1", if_revision=0)
            >>> db.put("counter", "2", if_revision=revision) > revision
            True
        """
        stored = key_bytes(key)
        data = encode_value(self._codec if codec is None else find_codec(codec), key, value)
        guards = guards_of(self, guard)
        is_unconditional = if_revision is None and not guards
        if is_unconditional and ttl is None and lease is None and receipt is None:
            # The fast path, whose outcome is a bare revision.
            send = partial(self._core.put, stored, data)
        else:
            if if_revision is not None:
                if_revision = whole(if_revision, "if_revision", 0, U64_MAX)
            terms = *lease_and_ttl(lease, ttl), if_revision, guards, receipt_of(receipt)
            send = partial(self._core.write_key, stored, data, *terms)
        return WriteCall(self._core, "put", key, send, its_revision, timeout_of(timeout))

    @operation
    def delete(
        self,
        key: Key,
        *,
        if_revision: int | None = None,
        guard: Guard = ENCLOSING,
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
            Error: After any other error, nothing was changed.

        Example:
            >>> _ = db.put("k", "v")
            >>> db.delete("k"), db.delete("k")
            (True, False)
        """
        expected = None if if_revision is None else whole(if_revision, "if_revision", 1, U64_MAX)
        no_value = no_receipt = None
        terms = *lease_and_ttl(lease=None, ttl=None), expected, guards_of(self, guard), no_receipt
        send = partial(self._core.write_key, key_bytes(key), no_value, *terms)
        return self._write_call("delete", key, send, succeeded, timeout, handles=_ABSENT)

    @operation
    def increment(
        self,
        key: Key,
        amount: int = 1,
        *,
        ttl: Ttl | None = None,
        guard: Guard = ENCLOSING,
        timeout: float | None = None,
    ) -> Call[int]:
        """Add to a number, atomically and once, and return the sum.

        The number is stored in decimal digits, as the codecs `"str"` and `"json"` store it. A
        missing key counts as 0. With `ttl`, a key that this call creates is deleted after `ttl`
        seconds. A key that exists keeps its lease or its time to live, or stays without one.

        Raises:
            BadRequest: The value is not a whole number, or the sum needs more than 64 bits.
            Error: As `put`.

        Example:
            >>> db.increment("hits"), db.increment("hits", -3)
            (1, -2)
        """
        commits.check_reads_digits(self._codec)
        step = op.increment(key, amount, ttl=ttl)
        guards = guards_of(self, guard)
        send = partial(self._core.increment, step.keys.start, step.value, step.ttl_ms, guards)
        return self._write_call("increment", key, send, lambda end: int(end.value), timeout)

    @operation
    def get(
        self,
        key: Key,
        default: Any = None,
        *,
        revision: int | None = None,
        at: datetime | str | None = None,
        verify: bool = False,
        consistency: str = "linearizable",
        node: int | None = None,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> Call[Any]:
        """Return the value of a key, or `default` if it does not exist.

        Args:
            key: See `put`.
            default: What to return if the key does not exist.
            revision: What the key had at this revision, as far back as the ledger is kept.
            at: What the key had at this time, by the leaders' clocks; also a text like `"10m ago"`.
            verify: Demand a proof of the value, or that the key does not exist.
            consistency: `"linearizable"` sees every write that was acknowledged before;
                `"local"` sees what the asked node has applied, maybe long ago; `"ledger"` is
                linearizable and records the read as a block of the chain.
            node: Ask only this node: its id, or for a list of addresses the index.
            codec: Overrides the client's codec.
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
            return default if outcome.code else decode_value(reader, key, outcome.value)

        read = mode_of(consistency, verify), revision_of(revision), time_of(at), bool(verify)
        send = partial(self._core.read_key, key_bytes(key), *read, False)
        return self._read_call("get", key, send, finish, timeout, node, _ABSENT)

    @operation
    def entry(
        self,
        key: Key,
        *,
        revision: int | None = None,
        at: datetime | str | None = None,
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
            if outcome.code:
                raise missing(key)
            value = decode_value(reader, key, outcome.value)
            return make_entry(
                key,
                value,
                outcome.revision,
                outcome.height,
                outcome.created,
                outcome.version,
                outcome.lease,
            )

        read = mode_of(consistency, verify), revision_of(revision), time_of(at), bool(verify)
        send = partial(self._core.read_key, key_bytes(key), *read, True)
        return self._read_call("get", key, send, finish, timeout, node, _ABSENT)

    # ---- many keys

    @operation
    def commit(
        self,
        *,
        when: Iterable[op.Condition] = (),
        then: Iterable[op.Operation | op.Count] = (),
        otherwise: Iterable[op.Operation | op.Count] = (),
        guard: Guard = ENCLOSING,
        receipt: str | os.PathLike[str] | None = None,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> Call[Commit]:
        """Run a transaction in one request: atomically, once, and at one revision.

        Args:
            when: Conditions of `paxledger.op`.
            then: The operations to run if all conditions hold. No key is written twice.
            otherwise: The operations to run if a condition does not hold.
            guard: See `put`.
            receipt: Save a proof of its writes in this file, if it changes a key.
            codec: Overrides the client's codec.
            timeout: Seconds; by default the client's.

        Raises:
            LockLost: A guard has failed.
            NotFound: The lease of a put has ended.
            TooLarge: It exceeds a limit, which the message names.
            Timeout: The outcome is unknown.
            ReceiptError: It ran, but there is no receipt.
            CodecError: If its `commit` is not None, it ran, and that has the results.
            Error: After any other error, nothing was changed.

        Example:
            >>> from paxledger import op
            >>> result = db.commit(when=[op.missing("lock")], then=[op.put("lock", "me")])
            >>> result.succeeded, db.entry("lock").revision == result.revision
            (True, True)
        """
        chosen = self._choose(codec)
        transaction = op.commit(when=when, then=then, otherwise=otherwise)
        data = commits.encode(transaction, chosen)
        terms = commits.checked_ranges(transaction), guards_of(self, guard), receipt_of(receipt)
        send = partial(self._core.commit, data, *terms)
        finish = partial(commits.result_of, transaction, data, chosen)
        return self._write_call("commit", None, send, finish, timeout)

    @operation
    def delete_prefix(
        self,
        prefix: Key,
        *,
        topics_and_locks: bool = False,
        guard: Guard = ENCLOSING,
        timeout: float | None = None,
    ) -> Call[int]:
        """Delete all keys that begin with `prefix`, atomically, and return their number.

        Args:
            prefix: It must not be empty; `delete_all` deletes all keys.
            topics_and_locks: Also delete their keys, which no undo brings back. Without this, the
                client first reads the keys with the prefix, to see that there are none.
            guard: See `put`.
            timeout: Seconds for each request.

        Raises:
            BadRequest: The prefix is empty, or covers a topic or a lock.
            Error: As `put`.

        Example:
            >>> _ = db.put_many({"tmp/1": "a", "tmp/2": "b"})
            >>> db.delete_prefix("tmp/")
            2
        """
        step = op.delete(prefix=key_bytes(prefix), topics_and_locks=topics_and_locks)
        terms = step.spares_topics_and_locks, guards_of(self, guard)
        send = partial(self._core.remove_range, step.keys.bounds, *terms)
        return self._write_call("delete_prefix", prefix, send, its_count, timeout)

    @operation
    def delete_all(self, *, guard: Guard = ENCLOSING, timeout: float | None = None) -> Call[int]:
        """Delete all keys, also those of topics and locks, atomically, and return their number.

        Example:
            >>> _ = db.delete_all()
            >>> db.count()
            0
        """
        send = partial(self._core.remove_range, (b"", b""), False, guards_of(self, guard))
        return self._write_call("delete_all", None, send, its_count, timeout)

    @operation
    def put_many(
        self,
        items: Mapping[Any, Any] | Iterable[tuple[Key, Any]],
        *,
        guard: Guard = ENCLOSING,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> Call[int]:
        """Store any number of values in their order, and return that number.

        It is not atomic: up to 2,048 puts at a time share a transaction.

        Args:
            items: A mapping, or any iterable of (key, value). It is read as the writes proceed.
            guard: See `put`.
            codec: Overrides the client's codec.
            timeout: Seconds for each transaction.

        Raises:
            Error: As `put`. The first `.written` items were written; after a Timeout, maybe more.

        Example:
            >>> db.put_many((f"user/{i}", str(i)) for i in range(3000))
            3000
        """
        return first_batch(self, items, self._choose(codec), guards_of(self, guard), timeout)

    @operation
    def get_many(
        self,
        keys: Iterable[Key],
        default: Any = None,
        *,
        revision: int | None = None,
        consistency: str = "linearizable",
        node: int | None = None,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> Call[list[Any]]:
        """Return the values of any number of keys, all of one state.

        The arguments are those of `get`.

        Example:
            >>> _ = db.put("user/1", "a")
            >>> db.get_many(["user/1", "user/9"])
            [b'a', None]
        """
        if isinstance(keys, (str, bytes)):
            raise TypeError("keys must be a list of keys; get() reads one")
        names = list(keys)
        read = (mode_of(consistency), revision_of(revision))
        send = partial(self._core.get_many, list(map(key_bytes, names)), *read)
        finish = partial(values_of, names, default, self._choose(codec))
        return self._read_call("get_many", None, send, finish, timeout, node)

    @operation
    def count(
        self,
        prefix: Key = "",
        *,
        start: Key | None = None,
        stop: Key | None = None,
        revision: int | None = None,
        consistency: str = "linearizable",
        node: int | None = None,
        timeout: float | None = None,
    ) -> Call[int]:
        """Return the number of keys that `scan` would yield, without fetching them.

        Example:
            >>> _ = db.put_many({"user/1": "a", "user/2": "b"})
            >>> db.count("user/")
            2
        """
        bounds = key_range(prefix, start, stop)
        send = partial(self._core.count, bounds, mode_of(consistency), revision_of(revision))
        return self._read_call("count", prefix, send, its_count, timeout, node)

    # ---- leases by their ids

    @operation
    def grant(self, ttl: Ttl, *, timeout: float | None = None) -> Call[int]:
        """Return the id of a new lease, which only `renew` renews.

        Example:
            >>> _ = db.put("k", "v", lease=db.grant(60))
        """
        send = partial(self._core.grant, ttl_ms(ttl))
        return self._write_call(
            "grant", None, send, lambda end: int.from_bytes(end.value, "little"), timeout
        )

    @operation
    def renew(self, lease: Held | int, *, timeout: float | None = None) -> Call[None]:
        """Start the time to live of a lease again.

        Raises:
            NotFound: It has ended.
            Unauthorized: It belongs to another user.

        Example:
            >>> db.renew(db.grant(60))
        """
        send = partial(self._core.renew, lease_id(lease))
        return self._write_call("renew", None, send, lambda _: None, timeout)

    @operation
    def revoke(self, lease: Held | int, *, timeout: float | None = None) -> Call[bool]:
        """End a lease and delete its keys, and return whether it existed.

        Example:
            >>> lease = db.grant(60)
            >>> db.revoke(lease), db.revoke(lease)
            (True, False)
        """
        send = partial(self._core.revoke, lease_id(lease))
        return self._write_call("revoke", None, send, succeeded, timeout, handles=_ABSENT)

    @operation
    def leases(self, *, timeout: float | None = None) -> Call[list[LeaseStatus]]:
        """Return the leases of this user; for an administrator, all.

        Example:
            >>> db.grant(60) in [lease.id for lease in db.leases()]
            True
        """
        return self._read_call("leases", None, self._core.leases, statuses_of, timeout)

    @operation
    def topics(
        self, prefix: Key = "", *, timeout: float | None = None
    ) -> Call[dict[Any, TopicStatus]]:
        """Return the topics whose names begin with `prefix`, by their names.

        Example:
            >>> _ = db.topic("visits").publish("home")
            >>> db.topics()["visits"].messages
            1
        """
        stored = key_bytes(prefix)

        def read_subscribers(outcome: Outcome) -> Any:
            finish = partial(with_subscribers, prefix, topics_of(prefix, outcome))
            send = partial(self._core.subscribers, stored)
            return self._read_call("topics", None, send, finish, timeout)

        send = partial(self._core.topics, stored)
        return self._read_call("topics", None, send, read_subscribers, timeout)

    # ---- nodes and their signatures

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
        text = b"" if argument is None else encode_value(find_codec("json"), action, argument)
        send = partial(self._core.admin, action, text)
        return self._read_call(
            "admin", action, send, lambda end: json.loads(end.value or "null"), timeout, node
        )

    @operation
    def member_keys(self, *, timeout: float | None = None) -> Call[str]:
        """Ask the nodes for the keys that sign checkpoints, and return the text of a cluster.pub.

        Example:
            >>> db.member_keys().splitlines()[1]
            'node-1+...'
        """
        send = self._core.member_keys
        return self._read_call("member", "keys", send, lambda end: str(end.value, "ascii"), timeout)

    @property
    def trusted_keys(self) -> str | None:
        """The keys that this client trusts, as the text of a cluster.pub; None before it has any.

        Example:
            >>> _ = db.get("k", verify=True)
            >>> db.trusted_keys == db.member_keys()
            True
        """
        keys, _note = self._core.trust()
        return keys or None

    @property
    def checkpoint(self) -> Checkpoint | None:
        """The newest checkpoint that this client has verified; None before the first.

        Example:
            >>> _ = db.put("k", "v")
            >>> db.entry("k", verify=True).height == db.checkpoint.height
            True
        """
        _keys, note = self._core.trust()
        if not note:
            return None
        _, height, chain, _, state, _ = note.split(maxsplit=5)
        return Checkpoint(int(height), base64.b64decode(chain), base64.b64decode(state), note)
