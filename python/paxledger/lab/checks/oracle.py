"""Replays the changes of a cluster into a mapping, and asks an invariant after every revision."""

from __future__ import annotations

import inspect
import time
from collections.abc import Callable
from types import MappingProxyType
from typing import Any

from paxledger.check_runner.failures import chain_of
from paxledger.client.blocking import Client
from paxledger.codecs import Codec, Lenient
from paxledger.errors import Timeout
from paxledger.keys.entries import Change
from paxledger.lab.authors import is_internal
from paxledger.lab.checks import sources
from paxledger.lab.checks.jobs import Jobs
from paxledger.lab.checks.roles import takes

_SILENCE_MAX_S = 30.0
_OPENING_CHANGES_MAX = 100


def complaint_of(invariant: Callable[..., Any], *arguments: Any) -> str | None:
    """Return why an invariant does not hold, or None. It may assert, or return a truth value."""
    try:
        answer = invariant(*arguments)
        if answer is None or answer:
            return None
    except Exception as failure:
        return sources.traceback_of(chain_of(failure))
    code = getattr(invariant, "__code__", None)
    name = code and f"{code.co_name} ({sources.place(code.co_filename, code.co_firstlineno)})"
    return f"{name or 'the invariant'} returned {answer!r:.60}"


def check_invariant(invariant: Any, name: str, counts: tuple[int, ...], arguments: str) -> None:
    """Raise TypeError unless an invariant is a plain function with the right parameters.

    A coroutine function or a generator would always pass, because calling it runs nothing.
    """
    if invariant is None:
        return
    lazy = inspect.iscoroutinefunction, inspect.isgeneratorfunction, inspect.isasyncgenfunction
    is_plain = callable(invariant) and not any(test(invariant) for test in lazy)
    if not is_plain or not any(takes(invariant, count) for count in counts):
        raise TypeError(f"{name} must be a plain function of {arguments}, not {invariant!r:.60}")


def _apply(changes: list[Change], state: dict[str, Any]) -> None:
    for change in changes:
        if change.deleted:
            state.pop(change.key, None)
        else:
            state[change.key] = change.value


class Opening:
    """The initial state of a run, and the first revisions that its invariant accepted."""

    def __init__(self, state: dict[str, Any]) -> None:
        self._state = dict(state)
        self._revisions: list[list[Change]] = [[]]
        self._room = _OPENING_CHANGES_MAX

    def add(self, changes: list[Change]) -> None:
        """Keep the changes of the next revision, if there is room."""
        if self._room > 0:
            self._revisions.append(changes)
            self._room -= max(1, len(changes))

    def complaint_of(self, always: Callable[..., Any]) -> str | None:
        """Judge them again, and return why the invariant does not hold, or None."""
        state = dict(self._state)
        for changes in self._revisions:
            _apply(changes, state)
            further = [] if takes(always, 1) else [changes]
            if complaint := complaint_of(always, MappingProxyType(state), *further):
                return complaint
        return None


class Oracle:
    """Follows all keys, from the present revision up to the first that breaks the invariant.

    Attributes:
        state: The keys and their decoded values, without the keys of locks and topics.
        initial: The stored values at the start, of all keys without a lease.
        held: The keys of messages that a consumer has.
        delayed: The keys of messages and retries that are not due yet.
        locks: The keys of those who hold a lock or wait for one.
        jobs: What has become of the messages of groups.
        opening: The beginning of the run.
        revision: The revision of `state`.
        count: The number of revisions that were judged.
        changes: The changes that `revision` made.
        complaint: Why the invariant does not hold at `revision`, or None.
        seconds: The time that was spent on judging.
    """

    def __init__(self, db: Client, codec: str | Codec, always: Callable[..., Any] | None) -> None:
        self._db = db
        self._always = always
        reader = Lenient(codec)
        self._wants_changes = always is not None and not takes(always, 1)
        self.revision = db.commit().revision
        entries = list(db.scan(revision=self.revision, codec="bytes")) if self.revision else []
        self.initial = {each.key: each.value for each in entries if not each.lease}
        self._state = {e.key: reader.decode(e.value) for e in entries if not is_internal(e.key)}
        self.state = MappingProxyType(self._state)
        self.held: set[str] = set()
        self.delayed: set[str] = set()
        self.locks: set[str] = set()
        self.jobs = Jobs()
        self.opening = Opening(self._state)
        self.count = 0
        self.seconds = 0.0
        self.changes: list[Change] = []
        self.complaint = self._ask()
        self._watch = db.watch(after=self.revision, previous=True, codec=reader)

    def judge(self, seconds: float) -> bool:
        """Judge the revisions that have arrived, for up to `seconds`. Return whether any had."""
        before = self.count
        end = time.monotonic() + seconds
        while self._judge_next(0) and time.monotonic() < end:
            pass
        return self.count > before

    def catch_up(self) -> None:
        """Judge all revisions that there are. Raises Timeout."""
        changes = self._db.history(prefix="", after=self.revision, limit=1)
        # The cluster's newest revision may have changed no key, and a watch would never see it.
        newest = max((each.revision for each in changes), default=0)
        while self.complaint is None and self.revision < newest:
            if not self._judge_next(_SILENCE_MAX_S):
                raise Timeout(f"the cluster does not send the changes up to revision {newest}")

    def _judge_next(self, timeout: float) -> bool:
        start = time.monotonic()
        if self.complaint is not None or not (batch := self._watch.next_batch(timeout)):
            return False
        self.revision = batch[0].revision
        self.count = self.count + 1
        self.changes = [each for each in batch if not is_internal(each.key)]
        _apply(self.changes, self._state)
        if len(self.changes) < len(batch):
            self._follow_internal([each for each in batch if is_internal(each.key)])
        self.complaint = self._ask()
        if self.complaint is None:
            self.opening.add(self.changes)
        self.seconds += time.monotonic() - start
        return True

    def _follow_internal(self, changes: list[Change]) -> None:
        self.jobs.apply(changes)
        for part, keys in (
            ("#held/", self.held),
            ("#holder/", self.held),
            ("#delayed/", self.delayed),
            ("#topic/delayed/", self.delayed),
            ("#lock/", self.locks),
        ):
            for change in (each for each in changes if part in each.key):
                if change.deleted:
                    keys.discard(change.key)
                else:
                    keys.add(change.key)

    def _ask(self) -> str | None:
        if self._always is None:
            return None
        if self._wants_changes:
            return complaint_of(self._always, self.state, self.changes)
        return complaint_of(self._always, self.state)
