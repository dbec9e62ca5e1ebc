"""The result backend. The state of a task is one key, and waiting for it is a watch."""

from __future__ import annotations

import contextlib
import math
import time
from collections.abc import Callable, Container, Generator, Iterable
from typing import Any

from celery import exceptions, states
from celery.backends.base import KeyValueStoreBackend
from celery.result import GroupResult
from celery.utils.functional import _regen
from kombu.exceptions import EncodeError

from paxledger.celery.chords import Chord
from paxledger.celery.options import check_backend_settings
from paxledger.celery.store import OUTAGES, RETRY_PAUSE_S, store_of
from paxledger.errors import CompareFailed, DataLimit, NotFound, Pruned, TooLarge

Meta = dict[str, Any]  # Celery's record of a task, with "status" and "result".

_TTL_MIN_S = 0.1
_TTL_MAX_S = 365 * 86400
_INTERVAL_S = 0.5
_READ_MIN_S = 1.0  # lets a `get` with a tiny timeout find a result that exists


class ResultDoesNotFit(DataLimit, EncodeError):
    """The cluster has no room for a state of a task. As an EncodeError, this fails the task."""


class Backend(KeyValueStoreBackend):  # type: ignore[misc]
    """The result backend for `paxledger://`. Celery creates it from the URL."""

    supports_autoexpire = True
    supports_failure_expires = True
    supports_native_join = True
    supports_result_compression = True

    def __init__(self, app: Any, url: str | None = None, **options: Any) -> None:
        check_backend_settings(app.conf)
        self.store = store_of(url or "")
        self.task_keyprefix = self.store.key("result", "")
        self.group_keyprefix = self.store.key("group", "")
        super().__init__(app=app, url=url, **options)
        # The key and the revision of the last state that this backend stored, apart from successes.
        self._replaceable = b"", 0
        self._failure_expires = self.expires
        if (expires := app.conf.get("result_failure_expires")) is not None:
            self._failure_expires = self.prepare_expires(expires)

    def __reduce__(self, args: tuple[Any, ...] = (), kwargs: Any = None) -> Any:
        options = {**(kwargs or {}), "url": self.url, "expires": self.expires}
        return super().__reduce__(args, options)

    def as_uri(self, include_password: bool = False) -> str:
        """Return the URL, which has no secret to hide."""
        return str(self.url)

    def exception_safe_to_retry(self, exc: Exception) -> bool:
        """Return whether `result_backend_always_retry` applies to an error."""
        return isinstance(exc, OUTAGES)

    # ---- keys

    def get(self, key: bytes) -> Any:
        """Return the value of a key, or None."""
        return self.store.call(self.store.db.get, key)

    def mget(self, keys: list[bytes]) -> list[Any]:
        """Return the values of several keys."""
        return self.store.call(self.store.db.get_many, keys)

    def set(self, key: bytes, value: str | bytes) -> None:
        """Store a value until results expire."""
        self.store.call(self.store.db.put, key, value, ttl=_ttl(self.expires))

    def delete(self, key: bytes) -> None:
        """Delete a key."""
        self.store.call(self.store.db.delete, key)

    def _store_result(
        self,
        task_id: str,
        result: Any,
        state: str,
        traceback: str | None = None,
        request: Any = None,
        **options: Any,
    ) -> Any:
        meta = self._get_result_meta(result, state, traceback, request)
        meta["task_id"] = task_id.decode() if isinstance(task_id, bytes) else task_id
        ttl = _ttl(self._failure_expires if state == states.FAILURE else self.expires)
        key = self.get_key_for_task(task_id)
        try:
            revision = self._put_unless_succeeded(key, self.encode(meta), ttl)
        except DataLimit as error:
            if state != states.FAILURE:
                raise ResultDoesNotFit(f"cannot store the result of the task: {error}") from None
            revision = self._put_short_failure(key, meta["task_id"], ttl)
        except TooLarge as error:
            raise type(error)(f"cannot store the result of the task: {error}") from None
        if revision is not None and state != states.SUCCESS:
            self._replaceable = key, revision
        return result

    def _put_short_failure(self, key: bytes, task_id: str, ttl: float | None) -> int | None:
        """Store a failure that needs less room than the task's message has freed."""
        error = DataLimit("the cluster had no room for the result or the error of the task")
        result = self.encode_result(error, states.FAILURE)
        meta = {"task_id": task_id, "status": states.FAILURE, "result": result, "traceback": None}
        value = self.encode(meta)
        return self.store.call_until_it_fits(self._put_unless_succeeded, key, value, ttl)

    def _put_unless_succeeded(
        self, key: bytes, value: str | bytes, ttl: float | None
    ) -> int | None:
        """Store a state and return its revision. Return None if the key holds a success.

        Usually the key is missing, or holds the previous state that this backend has stored. The
        put has that guess as its condition, so only a wrong guess costs a read.
        """
        db = self.store.db
        last_key, last_revision = self._replaceable
        revision = last_revision if key == last_key else 0
        while True:
            with contextlib.suppress(CompareFailed):
                return self.store.call(db.put, key, value, if_revision=revision, ttl=ttl)
            try:
                present = self.store.call(db.entry, key)
            except NotFound:
                revision = 0
                continue
            if self.decode(present.value)["status"] == states.SUCCESS:
                return None
            revision = present.revision

    # ---- waiting

    def wait_for_pending(
        self, result: Any, callback: Any = None, propagate: bool = True, **options: Any
    ) -> Any:
        """Wait for an `AsyncResult`, and return its value or raise its exception."""
        result._maybe_set_cache(self.wait_for(result.id, **options))
        return result.maybe_throw(propagate=propagate, callback=callback)

    def wait_for(self, task_id: str, timeout: float | None = None, **options: Any) -> Meta:
        """Wait until a task has ended. The options are those of `get_many`."""
        self._ensure_not_eager()
        ((_, meta),) = self.get_many([task_id], timeout, **options)
        if meta["status"] in states.PROPAGATE_STATES:
            # The callback raises the error of a parent, which a ChordError would hide.
            _call_despite_outage(options.get("on_interval"))
        return meta

    def get_many(
        self,
        task_ids: Iterable[str],
        timeout: float | None = None,
        interval: float | None = _INTERVAL_S,
        no_ack: bool = True,
        on_message: Callable[[Meta], object] | None = None,
        on_interval: Callable[[], object] | None = None,
        max_iterations: int | None = None,
        READY_STATES: Container[str] = states.READY_STATES,
    ) -> Generator[tuple[str, Meta], None, None]:
        """Yield the id and the record of each task as it ends. Raises Celery's TimeoutError.

        `on_message` gets every state on the way. `on_interval` is called each `interval` seconds,
        at most `max_iterations` times.
        """
        missing = {self.get_key_for_task(task_id): task_id for task_id in task_ids}
        end = math.inf if timeout is None else time.monotonic() + timeout
        iterations = 0
        values = self._follow(missing, end, interval or _INTERVAL_S)
        with contextlib.closing(values):
            while missing:
                key, value = next(values)
                if key is None:
                    _call_despite_outage(on_interval)
                    iterations += 1
                    if iterations == max_iterations:
                        return
                    if time.monotonic() >= end:
                        raise exceptions.TimeoutError("The operation timed out.")
                elif key in missing and value:
                    meta = self.decode_result(value)
                    if on_message is not None:
                        on_message(meta)
                    if meta["status"] in READY_STATES:
                        self._cache[missing[key]] = meta
                        yield missing.pop(key), meta

    def _follow(
        self, keys: Iterable[bytes], end: float, interval: float
    ) -> Generator[tuple[Any, Any], None, None]:
        """Yield the keys with their present values, and then each change, through any outage.

        After each interval, and from `end` on, this yields (None, None).
        """
        while True:
            timeout = min(max(end - time.monotonic(), _READ_MIN_S), self.store.url.timeout)
            try:
                with self.store.db.watch(keys=list(keys), initial=True, timeout=timeout) as watch:
                    while True:
                        until = min(time.monotonic() + interval, end)
                        while change := watch.next(max(until - time.monotonic(), 0)):
                            yield change.key, change.value
                        yield None, None
            except (*OUTAGES, Pruned):
                yield None, None
                time.sleep(RETRY_PAUSE_S)

    # ---- chords

    def apply_chord(self, header_result_args: Any, body: Any, **options: Any) -> None:
        """Prepare a chord, before its parts are sent."""
        group_id, parts = header_result_args
        # Looking into a generator of parts would run it before the first part is sent.
        if not isinstance(parts, _regen) and any(isinstance(each, GroupResult) for each in parts):
            self._chord(group_id).set_header(self.app.GroupResult(group_id, parts))

    def set_chord_size(self, group_id: str, chord_size: int) -> None:
        """Store the number of parts of a chord."""
        self._chord(group_id).set_size(chord_size)

    def add_to_chord(self, chord_id: str, result: Any) -> None:
        """Let a chord wait for one more task."""
        self._chord(chord_id).add_part(result.id)

    def on_chord_part_return(self, request: Any, state: str, result: Any, **options: Any) -> None:
        """Note that a part of a chord has ended."""
        if request.group and request.id:
            self._chord(request.group).end_part(request, state, result)

    def _chord(self, group_id: str) -> Chord:
        return Chord(self, group_id, _ttl(self.chord_expires))


def _ttl(expires: float | None) -> float | None:
    """Return the time to live for a setting of Celery. Beyond the longest one, a key stays."""
    if not expires or float(expires) > _TTL_MAX_S:
        return None
    return max(float(expires), _TTL_MIN_S)


def _call_despite_outage(on_interval: Callable[[], object] | None) -> None:
    """Call Celery's check of a task's parents, whose reads must not end the wait."""
    if on_interval is not None:
        with contextlib.suppress(*OUTAGES):
            on_interval()
