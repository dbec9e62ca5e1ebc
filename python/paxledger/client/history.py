"""The calls for what changed: the history, differences, and undos.

The C++ client keeps the position of a listing in a cursor, and each call fetches one page. The
pages of an undo's plan, and its transactions, stay in C++ too (cpp/client/history/undo.hpp).
"""

from __future__ import annotations

import os
from collections.abc import Iterable
from functools import partial
from typing import Any

from paxledger import _core
from paxledger.client.operations import Operations
from paxledger.codecs import Codec
from paxledger.errors import BadRequest
from paxledger.keys.differences import Difference, UndoPlan, differences_of, verified_rows
from paxledger.keys.entries import Change
from paxledger.keys.pages import HistoryCursor, changes_of
from paxledger.transport.arguments import (
    Key,
    Moment,
    key_bytes,
    key_range,
    limit_of,
    moment_of,
    one_key,
    proof_of,
    revision_of,
    warn_caller,
)
from paxledger.transport.calls import Outcome, its_revision
from paxledger.transport.styles import streams, waits
from paxledger.transport.waits import Items, Steps, Stream


def _text_of(key: Key | None) -> Any:
    """Return bytes or None, which the C++ client takes where its types say `str`."""
    return None if key is None else key_bytes(key)


def _user_of(user: str | None) -> Any:
    if user is not None and not isinstance(user, str):
        raise TypeError(f"user must be a str, not {type(user).__qualname__}")
    return _text_of(user)


def _texts_of(texts: Key | Iterable[Key] | None, name: str) -> list[Any]:
    if texts is None:
        return []
    items = (
        [texts]
        if isinstance(texts, (str, bytes)) or not isinstance(texts, Iterable)
        else list(texts)
    )
    if not all(isinstance(item, (str, bytes)) for item in items):
        raise TypeError(f"{name} must be a text or a list of texts")
    return [key_bytes(item) for item in items]


def _filter_of(
    only: str | Iterable[str] | None, exclude: Key | Iterable[Key] | None
) -> tuple[list[Any], list[Any]]:
    kinds = _texts_of(only, "only")
    # The C++ client would take an empty list for all kinds.
    if only is not None and not kinds:
        raise BadRequest("invalid only: must not be empty")
    return kinds, _texts_of(exclude, "exclude")


class HistoryCalls(Operations):
    """The methods of `Client` and `AsyncClient` that list changes and take them back."""

    @streams
    def history(
        self,
        key: Key | None = None,
        *,
        prefix: Key | None = None,
        revision: int | None = None,
        after: int = 0,
        limit: int | None = None,
        verify: bool = False,
        proof: str | os.PathLike[str] | None = None,
        node: int | None = None,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> Stream[Change]:
        """Yield the puts and deletes of a key that took effect, the newest first.

        Args:
            key: It need not exist any more.
            prefix: List the changes of all keys that begin with this, instead of one key.
            revision: Only changes up to this revision.
            after: Only changes above this revision.
            limit: The maximum number of changes.
            verify: Demand an answer that a majority of the voters has signed. It fetches all before
                it yields, and logs a warning for each node that disagrees.
            proof: With `verify`: save that answer in this file, for `paxledger verify`.
            node: See `get`.
            codec: See `get`.
            timeout: Seconds for each page.

        Raises:
            Pruned: After the last change that is kept, if older ones could be missing.
            VerificationError: The nodes disagree, and no answer has a majority.

        Example:
            >>> _ = db.put("timeout", "30"), db.put("timeout", "5")
            >>> [change.value for change in db.history("timeout")]
            [b'5', b'30']
        """
        cursor = HistoryCursor(key, prefix, revision, after, limit)
        decode = partial(changes_of, cursor.named, self._choose(codec))
        file = proof_of(proof, verify)
        if verify:
            send = partial(self._core.verify_history, cursor.core, file)
            rows = yield self._read_call(
                "history", cursor.named, send, verified_rows, timeout, node
            )
            yield Items(decode([change for _, change in rows]))
            return
        send = partial(self._core.history, cursor.core)
        while cursor.core.has_more():
            page = yield self._read_call("history", cursor.named, send, _its_value, timeout, node)
            yield Items(decode(page))

    @streams
    def diff(
        self,
        prefix: Key = "",
        *,
        since: Moment,
        until: Moment | None = None,
        key: Key | None = None,
        user: str | None = None,
        only: str | Iterable[str] | None = None,
        exclude: Key | Iterable[Key] | None = None,
        limit: int | None = None,
        verify: bool = False,
        proof: str | os.PathLike[str] | None = None,
        node: int | None = None,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> Stream[Difference]:
        """Yield the keys that differ between two moments, in the order of their bytes.

        Args:
            prefix: What the keys begin with; see `scan`.
            since: A revision, a `datetime`, or a text such as `"10m ago"`.
            until: The second moment; by default now.
            key: Instead of a prefix: only this key.
            user: Only keys that this user changed. `before` is then the value before that user's
                last changes in a row.
            only: Only keys that were `"deleted"`, `"changed"` or `"created"`; or a list of these.
            exclude: Leave out the keys that match one of these patterns, such as `"config/tmp/*"`.
            limit: The maximum number of keys.
            verify: See `history`.
            proof: See `history`.
            node: See `get`.
            codec: See `get`.
            timeout: Seconds for each page.

        Raises:
            Pruned: No node has the history that far back.
            BadRequest: A revision is in the future, or `since` is after `until`.

        Example:
            >>> since = db.put("config/retries", "3")
            >>> _ = db.delete("config/retries")
            >>> [(each.key, each.before, each.after) for each in db.diff("config/", since=since)]
            [('config/retries', b'3', None)]
        """
        if key is not None and prefix:
            raise TypeError("name either a prefix or key=")
        named = prefix if key is None else key
        bounds = key_range(prefix, None, None) if key is None else one_key(key)
        moments = moment_of(since, "since"), _until(until)
        cursor = _core.Diff(
            bounds, *moments, _user_of(user), limit_of(limit), *_filter_of(only, exclude)
        )
        decode = partial(differences_of, named, self._choose(codec))
        file = proof_of(proof, verify)
        if verify:
            send = partial(self._core.verify_diff, cursor, file)
            rows = yield self._read_call("diff", named, send, verified_rows, timeout, node)
            yield Items(decode(rows))
            return
        send = partial(self._core.diff, cursor)
        while cursor.has_more():
            rows = yield self._read_call("diff", named, send, _its_value, timeout, node)
            yield Items(decode(rows))

    @waits
    def plan_undo(
        self,
        revision: int | None = None,
        *,
        key: Key | None = None,
        prefix: Key | None = None,
        since: Moment | None = None,
        until: Moment | None = None,
        user: str | None = None,
        only: str | Iterable[str] | None = None,
        exclude: Key | Iterable[Key] | None = None,
        allow_partial: bool = False,
        as_plain_keys: bool = False,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> Steps[UndoPlan]:
        """Return what `undo` would do with these arguments, and write nothing.

        Example:
            >>> db.plan_undo(db.put("draft", "x")).changes[0].change
            'created'
        """
        keys = _text_of(key), _text_of(prefix)
        # The C++ client refuses a start in the future.
        start = None if since is None else moment_of(since, "since", warn=False)
        kinds, patterns = _filter_of(only, exclude)
        query = revision_of(revision), *keys, start, _until(until), _user_of(user), kinds, patterns
        send = partial(self._core.plan_undo, *query, allow_partial, as_plain_keys)
        named = key or prefix
        core = yield self._read_call("undo", named, send, _its_value, timeout)
        return UndoPlan(core, named or "", self._choose(codec))

    @waits
    def undo(
        self,
        revision: int | UndoPlan | None = None,
        *,
        key: Key | None = None,
        prefix: Key | None = None,
        since: Moment | None = None,
        until: Moment | None = None,
        user: str | None = None,
        only: str | Iterable[str] | None = None,
        exclude: Key | Iterable[Key] | None = None,
        allow_partial: bool = False,
        as_plain_keys: bool = False,
        timeout: float | None = None,
    ) -> Steps[int | None]:
        """Take changes back with a new write, which can be undone too.

        It is atomic up to 8,192 keys and 2 MiB. Beyond that it works in steps, and warns unless it
        gets a plan.

        Args:
            revision: The changes of this revision; or what `plan_undo` returned.
            key: Only this key; without `revision` or `since`, its last change.
            prefix: Only keys that begin with this. It must not be empty.
            since: All changes after this moment; see `diff`.
            until: Only up to this moment; by default now.
            user: Only the changes of this user.
            only: See `diff`. With `"deleted"`, keys return, and none changes or is deleted.
            exclude: See `diff`. Each pattern must match a key that differs.
            allow_partial: Take the other keys back although some cannot go back, such as those
                of leases, locks and topics.
            as_plain_keys: Write objects of Kubernetes too, without the checks of `paxledger kube`.
            timeout: Seconds for each request.

        Returns:
            The new revision; None if there was nothing to undo.

        Raises:
            CompareFailed: One of the keys has changed since.
            BadRequest: A selected key cannot go back, or a pattern excludes nothing; or `since` is
                in the future, or a whole second within which keys have changed.
            Error: As `diff` and `commit`. `.written` keys were taken back by earlier steps; run it
                again for the others.

        Example:
            >>> _ = db.put("timeout", "30")
            >>> _ = db.undo(db.put("timeout", "5"))
            >>> db.get("timeout")
            b'30'
        """
        terms: dict[str, Any] = {
            "key": key,
            "prefix": prefix,
            "since": since,
            "until": until,
            "user": user,
            "only": only,
            "exclude": exclude,
        }
        consents: dict[str, Any] = {"allow_partial": allow_partial, "as_plain_keys": as_plain_keys}
        if not isinstance(revision, UndoPlan):
            plan = yield from HistoryCalls.plan_undo(
                self, revision, **terms, **consents, timeout=timeout
            )
            for sentence in plan.warnings:
                warn_caller(sentence)
        elif any(each is not None for each in terms.values()) or any(consents.values()):
            raise BadRequest("a plan takes no further arguments; pass them to plan_undo()")
        else:
            plan = revision
        send = partial(self._core.undo, plan._core)
        written: int = yield self._write_call("undo", None, send, its_revision, timeout)
        return written or None


def _until(until: Moment | None) -> tuple[int | None, int | None]:
    return (None, None) if until is None else moment_of(until, "until")


def _its_value(outcome: Outcome) -> object:
    return outcome.value
