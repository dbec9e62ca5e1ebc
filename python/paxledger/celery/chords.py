"""Chords: a body that runs once, after all parts have ended.

The keys of a chord begin with "chord/GROUP/":

    size          the number of parts; Celery writes it before it sends the last one
    added/TASK    a further part, from `add_to_chord`
    part/TASK     the state and the result of a part that has ended
    header        the structure of the results, if the parts contain groups

A part has a key of its own, because a counter would count a repeated task twice. The worker whose
part completes the set deletes all these keys, and publishes the body, in one transaction that needs
`size` to exist. So only one worker succeeds. If it dies before that, and the part has `acks_late`,
the part runs again and completes the set again.
"""

from __future__ import annotations

from typing import Any, NamedTuple

from celery import states
from celery.exceptions import ChordError
from celery.result import allow_join_result, result_from_tuple

from paxledger import op
from paxledger.celery.outbox import Outbox
from paxledger.celery.queues import Publication
from paxledger.celery.store import Store, log
from paxledger.client.transactions import Transaction
from paxledger.errors import DataLimit, TooLarge
from paxledger.keys.entries import Entry

# Early parts must outlast the slowest one, even if results expire within minutes. Only a chord that
# never completes keeps its keys for this long.
_TTL_MIN_S = 7 * 86400


class _Part(NamedTuple):
    position: int | None
    task_id: str
    state: str
    result: Any


class Chord:
    """The keys of one chord. `ttl` is how long Celery wants them kept; None is for ever."""

    def __init__(self, backend: Any, group_id: str, ttl: float | None) -> None:
        self._backend = backend
        self._store: Store = backend.store
        self._group_id = group_id
        self._prefix = self._store.key("chord", str(group_id), "")
        self._ttl = None if ttl is None else max(ttl, _TTL_MIN_S)

    def set_size(self, size: int) -> None:
        """Store the number of parts."""
        self._put("size", str(size))

    def add_part(self, task_id: str) -> None:
        """Wait for one more part."""
        self._put(f"added/{task_id}", "")

    def set_header(self, header: Any) -> None:
        """Store the `GroupResult` whose nested results the body gets."""
        self._put("header", self._backend.encode(header.as_tuple()))

    def end_part(self, request: Any, state: str, result: Any) -> None:
        """Store the result of a part. After the last one, send the body or fail it."""
        result = self._backend.encode_result(result, state)
        part = self._backend.encode(list(_Part(request.group_index, request.id, state, result)))
        key = f"{self._prefix}part/{request.id}"
        steps: list[op.Operation | op.Count] = [
            op.commit(when=[op.missing(key)], then=[op.put(key, part, ttl=self._ttl)]),
            op.count(f"{self._prefix}part/"),
            op.count(f"{self._prefix}added/"),
            op.get(f"{self._prefix}size"),
        ]
        try:
            _, ended, added, size = self._store.call(self._store.db.commit, then=steps).results
        except DataLimit as error:
            # Without this part, the chord would never end.
            failure = ChordError(f"cannot store the result of the part {request.id}: {error}")
            body = self._backend.app.signature(request.chord)
            self._delete()
            self._backend.chord_error_from_stack(body, failure)
            return
        if size is not None and ended == int(size.value) + added:
            self._complete(self._backend.app.signature(request.chord))

    def _complete(self, body: Any) -> None:
        entries = self._store.call(lambda: list(self._store.db.scan(self._prefix)))
        keys = {str(entry.key).removeprefix(self._prefix): entry for entry in entries}
        if "size" not in keys:
            return  # Another worker has completed it.
        try:
            self._send(body, self._results(keys), keys["size"].revision)
        except Exception as error:
            log.exception("Chord %r raised: %r", self._group_id, error)
            self._backend.chord_error_from_stack(body, error)
            self._delete()

    def _results(self, keys: dict[str, Entry]) -> list[Any]:
        """Return the argument of the body. Raises ChordError if a part has failed."""
        entries = [entry for name, entry in keys.items() if name.startswith("part/")]
        entries.sort(key=lambda entry: entry.revision)
        parts = [_Part(*self._backend.decode(entry.value)) for entry in entries]
        parts.sort(key=lambda part: (part.position is None, part.position or 0))
        for part in parts:
            if part.state in states.PROPAGATE_STATES:
                cause = self._backend.exception_to_python(part.result)
                raise ChordError(f"Dependency {part.task_id} raised {cause!r}") from cause
        if "header" not in keys:
            return [part.result for part in parts]
        app = self._backend.app
        header = result_from_tuple(self._backend.decode(keys["header"].value), app)
        try:
            with allow_join_result():
                return list(header.join(timeout=app.conf.result_chord_join_timeout))
        except Exception as error:
            raise ChordError(f"Join error: {error!r}") from error

    def _send(self, body: Any, results: list[Any], size_revision: int) -> None:
        # If the broker has another URL, the outbox stays empty, and the body is sent at once.
        outbox = Outbox(self._store, is_strict=False)
        try:
            with outbox.open():
                body.delay(results)
            self._replace_by(outbox.publications, size_revision)
        except Exception as error:
            raise ChordError(f"Callback error: {error!r}") from error

    # The prefix of a chord has only its own keys, so its deletions save the read that checks this.
    def _replace_by(self, publications: list[Publication], size_revision: int) -> None:
        def replace(txn: Transaction) -> None:
            if txn.get(f"{self._prefix}size") is not None:
                txn.delete_prefix(self._prefix, topics_and_locks=True)
                for publication in publications:
                    publication.add_to(txn)

        try:
            self._store.call(self._store.db.transact, replace)
        except TooLarge:
            # The body may be a group that exceeds one transaction. Every worker derives the same
            # ids, so the topic drops what a second one repeats.
            for number, publication in enumerate(publications):
                publication.publish(f"chord-{size_revision}-{number}")
            self._delete()

    def _put(self, name: str, value: str | bytes) -> None:
        self._store.call(self._store.db.put, self._prefix + name, value, ttl=self._ttl)

    def _delete(self) -> None:
        self._store.call(self._store.db.delete_prefix, self._prefix, topics_and_locks=True)
