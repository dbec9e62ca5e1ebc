"""The operations for transactions, ranges and the history; see `paxledger.operations`."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Mapping
from datetime import timedelta
from functools import partial
from typing import Any, NamedTuple

from paxledger import _core, op
from paxledger._paths import typed_path
from paxledger.codecs import Codec, find_codec
from paxledger.coordination.holds import Held, guards_of, lock_lost
from paxledger.errors import BadRequest, CodecError, Error, ReceiptError
from paxledger.keys import commits
from paxledger.keys.commits import Commit
from paxledger.keys.entries import Change, Entry, make_entry
from paxledger.transport.calls import (
    EPOCH,
    U64_MAX,
    Call,
    Caller,
    Key,
    Outcome,
    decode_value,
    encode_value,
    error_from,
    key_bytes,
    key_like,
    key_range,
    mode_of,
    operation,
    revision_of,
    timeout_of,
)
from paxledger.transport.connection import whole

_HISTORY_PAGE = 1000
# key, value, revision, created, version, lease
RawEntry = tuple[bytes, bytes, int, int, int, int]


class Pages(NamedTuple):
    """A scan whose pages may still be on their way."""

    spool: _core.Spool
    revision: int
    height: int
    named: Key  # its type is that of the keys
    codec: Codec | None  # None: keys only

    def entries(self, page: list[RawEntry]) -> Iterator[Entry]:
        """Decode a page. A CodecError comes after the entries before its value."""
        height, codec, is_text = self.height, self.codec, isinstance(self.named, str)
        for data, value, revision, created, version, lease in page:
            key = data.decode("utf-8", "surrogateescape") if is_text else data
            decoded = None if codec is None else decode_value(codec, key, value)
            yield make_entry(key, decoded, revision, height, created, version, lease)


class HistoryCursor:
    """Where a listing of changes stands. The arguments are those of `Client.history`."""

    def __init__(
        self,
        key: Key | None,
        prefix: Key | None,
        revision: int | None,
        after: int,
        limit: int | None,
    ) -> None:
        named = prefix if key is None else key
        if named is None or (key is not None and prefix is not None):
            raise TypeError("name either a key or prefix=")
        self.named = named
        stored = key_bytes(self.named)
        if key is not None and not stored:
            raise BadRequest("invalid key: must not be empty")
        self.range = key_range(prefix, None, None) if key is None else (stored, stored + b"\0")
        newest = revision_of(revision)
        self.place = None if newest is None else (newest, b"")
        self.after = whole(after, "after", 0, U64_MAX)
        self.left = U64_MAX if limit is None else whole(limit, "limit", 1, U64_MAX)


class ManyKeys(Caller):
    """Operations on more than one key."""

    @operation
    def commit(
        self,
        *,
        when: Iterable[op.Condition] = (),
        then: Iterable[op.Operation | op.Count] = (),
        otherwise: Iterable[op.Operation | op.Count] = (),
        guard: Held | Iterable[Held] | None = None,
        receipt: str | os.PathLike[str] | None = None,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> Call[Commit]:
        """Run a transaction in one request: atomically, once, and at one revision.

        Args:
            when: Conditions of `paxledger.op`.
            then: Its operations, for when all conditions hold. No key is written twice.
            otherwise: The same, for when one does not.
            guard: Run it only while this lock is held, or all of these.
            receipt: Save a proof of its writes in this file, if it changes a key.
            codec: Instead of the client's.
            timeout: Seconds; by default the client's.

        Raises:
            LockLost: A guard has failed.
            NotFound: The lease of a put has ended.
            TooLarge: It exceeds a limit, which the message names.
            Timeout: The outcome is unknown.
            ReceiptError: It ran, but there is no receipt.
            CodecError: If its `commit` is not None, it ran, and that has the results.
            Error: Any other one: nothing was changed.

        Example:
            >>> from paxledger import op
            >>> result = db.commit(when=[op.missing("lock")], then=[op.put("lock", "me")])
            >>> result.succeeded, db.entry("lock").revision == result.revision
            (True, True)
        """
        chosen = self._choose(codec)
        transaction = op.commit(when=when, then=then, otherwise=otherwise)
        guards = guards_of(guard)
        for key, token, lease in guards:
            is_held = [op.created(key) == token, op.lease(key) == lease]
            transaction = op.commit(when=is_held, then=[transaction])
        data = commits.encode(transaction, chosen)

        def finish(outcome: Outcome) -> Commit:
            if outcome.code:
                raise error_from(outcome, "commit")
            if receipt is not None and outcome.message:
                raise ReceiptError(f"commit: {outcome.message}", revision=outcome.revision)
            try:
                return decode(outcome, lenient=False)
            except CodecError as failure:
                error = CodecError(
                    f"the transaction ran at revision {outcome.revision}, but the {failure}"
                )
                error.commit = decode(outcome, lenient=True)
                raise error from failure

        def decode(outcome: Outcome, lenient: bool) -> Commit:
            results = _core.decode_results(data, outcome.value)
            commit: Commit = commits.decode(
                transaction, results, chosen, outcome.revision, outcome.height, lenient
            )
            for key, _, _ in reversed(guards):
                if not commit.succeeded:
                    raise lock_lost(key)
                commit = commit.results[0]
            return commit

        file = None if receipt is None else typed_path(receipt, "receipt").absolute()
        return Call(partial(self._connection.core.commit, data, file, timeout_of(timeout)), finish)

    @operation
    def delete_prefix(self, prefix: Key, *, timeout: float | None = None) -> Call[int]:
        """Delete all keys that begin with `prefix`, atomically, and return their number.

        An empty prefix matches all keys, with a warning; `delete_all` gives none.

        Example:
            >>> _ = db.put_many({"tmp/1": "a", "tmp/2": "b"})
            >>> db.delete_prefix("tmp/")
            2
        """
        key_bytes(prefix)  # None is not the empty prefix
        return self._delete_range(op.delete(prefix=prefix), timeout, "delete_prefix", prefix)

    @operation
    def delete_all(self, *, timeout: float | None = None) -> Call[int]:
        """Delete all keys, atomically, and return their number.

        Example:
            >>> _ = db.delete_all()
            >>> db.count()
            0
        """
        return self._delete_range(op.delete(all=True), timeout, "delete_all", None)

    def _delete_range(
        self, step: op.Operation, timeout: float | None, what: str, prefix: Key | None
    ) -> Call[int]:
        data = commits.encode(op.commit(then=[step]), self._codec)

        def finish(outcome: Outcome) -> int:
            if outcome.code:
                raise error_from(outcome, what, prefix)
            return int(_core.decode_results(data, outcome.value)[1][0][0])

        return Call(partial(self._connection.core.commit, data, None, timeout_of(timeout)), finish)

    @operation
    def put_many(
        self,
        items: Mapping[Any, Any] | Iterable[tuple[Key, Any]],
        *,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> Call[int]:
        """Store any number of values in their order, and return that number.

        It is not atomic: up to 2,048 puts at a time share a transaction.

        Args:
            items: A mapping, or any iterable of (key, value). It is read as the writes proceed.
            codec: Instead of the client's.
            timeout: Seconds for each transaction.

        Raises:
            Error: As `put`. The first `.written` items were written; after a Timeout, maybe more.

        Example:
            >>> db.put_many((f"user/{i}", str(i)) for i in range(3000))
            3000
        """
        chosen, limit, core = self._choose(codec), timeout_of(timeout), self._connection.core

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
            return Call(partial(core.put_batch, source, limit), partial(finish, count))

        def finish(count: int, outcome: Outcome) -> Any:
            nonlocal written
            if outcome.code:
                raise tell_progress(error_from(outcome, "put_many"))
            written += count
            return next_batch() if count else written

        return next_batch()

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

        The arguments are those of `get`; `revision` must be a recent one, as for `scan`.

        Example:
            >>> _ = db.put("user/1", "a")
            >>> db.get_many(["user/1", "user/9"])
            [b'a', None]
        """
        if isinstance(keys, (str, bytes)):
            raise TypeError("keys must be a list of keys; get() reads one")
        names, reader = list(keys), self._choose(codec)
        start = partial(
            self._connection.core.get_many,
            [key_bytes(key) for key in names],
            mode_of(consistency),
            revision_of(revision),
            timeout_of(timeout),
            self._connection.endpoint_of(node),
        )

        def finish(outcome: Outcome) -> list[Any]:
            if outcome.code:
                raise error_from(outcome, "get_many")
            return [
                default if item is None else decode_value(reader, key, item[1])
                for key, item in zip(names, outcome.value, strict=True)
            ]

        return Call(start, finish)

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
        begin = partial(
            self._connection.core.count,
            *key_range(prefix, start, stop),
            mode_of(consistency),
            revision_of(revision),
            timeout_of(timeout),
            self._connection.endpoint_of(node),
        )

        def finish(outcome: Outcome) -> int:
            if outcome.code:
                raise error_from(outcome, "count", prefix)
            return outcome.details[2]

        return Call(begin, finish)

    # ---- pages, of which scan(), history() and transact() are made

    @operation
    def _scan(
        self,
        prefix: Key,
        *,
        start: Key | None = None,
        stop: Key | None = None,
        reverse: bool = False,
        limit: int | None = None,
        keys_only: bool = False,
        revision: int | None = None,
        verify: bool = False,
        consistency: str = "linearizable",
        node: int | None = None,
        codec: str | Codec | None = None,
        timeout: float | None = None,
        streams: bool = True,
    ) -> Call[Pages]:
        if consistency == "ledger":
            raise BadRequest("a scan is 'linearizable' or 'local', not 'ledger'")
        reader = self._choose(codec)
        begin = partial(
            self._connection.core.scan,
            key_bytes(prefix),
            *key_range(None, start, stop),
            mode_of(consistency, verify),
            U64_MAX if limit is None else whole(limit, "limit", 1, U64_MAX),
            bool(verify),
            bool(reverse),
            bool(keys_only),
            revision_of(revision),
            streams,
            timeout_of(timeout),
            self._connection.endpoint_of(node),
        )

        def finish(outcome: Outcome) -> Pages:
            if outcome.code:
                raise error_from(outcome, "scan", prefix)
            self._connection.spools.add(outcome.value)
            named = next((each for each in (prefix, start, stop) if each), prefix)
            codec = None if keys_only else reader
            return Pages(outcome.value, outcome.revision, outcome.height, named, codec)

        return Call(begin, finish)

    @operation
    def _await_page(self, pages: Pages) -> Call[None]:
        return Call(partial(self._connection.core.await_spool, pages.spool, False), lambda _: None)

    @operation
    def _entries(
        self, keys: list[bytes], revision: int | None, timeout: float | None
    ) -> Call[tuple[int, list[RawEntry | None]]]:
        def finish(outcome: Outcome) -> tuple[int, list[RawEntry | None]]:
            if outcome.code:
                raise error_from(outcome, "get", keys[0] if keys else None)
            return outcome.revision, outcome.value

        get_many = self._connection.core.get_many
        return Call(partial(get_many, keys, 0, revision, timeout_of(timeout), -1), finish)

    @operation
    def _history_page(
        self,
        cursor: HistoryCursor,
        node: int | None,
        codec: str | Codec | None,
        timeout: float | None,
    ) -> Call[Iterator[Change]]:
        reader = self._choose(codec)
        start = partial(
            self._connection.core.history,
            *cursor.range,
            cursor.place,
            cursor.after,
            min(cursor.left, _HISTORY_PAGE),
            timeout_of(timeout),
            self._connection.endpoint_of(node),
        )

        def finish(outcome: Outcome) -> Iterator[Change]:
            if outcome.code:
                raise error_from(outcome, "history", cursor.named)
            page, cursor.place = outcome.value
            cursor.left = 0 if cursor.place is None else cursor.left - len(page)
            return decode(page)

        def decode(page: list[Any]) -> Iterator[Change]:
            for data, value, revision, time, user, created, version, height, lease, expired in page:
                key, deleted = key_like(cursor.named, data), value is None
                decoded = None if deleted else decode_value(reader, key, value)
                when = EPOCH + timedelta(microseconds=time)
                rest = user, created, version, height, lease or None, expired
                yield Change(key, decoded, revision, deleted, when, *rest)

        return Call(start, finish)
