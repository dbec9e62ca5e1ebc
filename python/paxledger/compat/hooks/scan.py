"""The result of `Client.scan`, which was a list in the first release."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from paxledger.compat.hooks.wrappers import adapter


class Scan:
    """A generator, which was a list. Until it has begun, it can still turn into one."""

    def __init__(self, entries: Iterator[Any]) -> None:
        self._entries = entries
        self._has_begun = False
        self._listed: list[Any] | None = None

    def __iter__(self) -> Iterator[Any]:
        self._has_begun = True
        return self._entries if self._listed is None else iter(self._listed)

    def __next__(self) -> Any:
        self._has_begun = True
        return next(self._entries)

    def _list(self) -> list[Any]:
        if self._listed is None:
            if self._has_begun:
                raise TypeError("a scan that has begun is no list; use list(db.scan(...))")
            try:
                self._listed = list(self._entries)
            except BaseException as failure:  # the scan must not look empty afterwards
                self._entries = _raising(failure)
                raise
            self._entries = iter(self._listed)
        return self._listed

    def __len__(self) -> int:
        # No warning: libraries probe for a length, and so does list() of Python 3.10.
        return len(self._list())

    def __bool__(self) -> bool:
        return True

    def __getitem__(self, index: Any) -> Any:
        return adapter("client.listed")(self)[index]

    def __add__(self, other: Any) -> Any:
        return [*adapter("client.listed")(self), *other]

    def __radd__(self, other: Any) -> Any:
        return [*other, *adapter("client.listed")(self)]

    def __eq__(self, other: object) -> Any:
        return adapter("client.listed")(self) == other if isinstance(other, list) else self is other

    __hash__ = object.__hash__

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_"):
            raise AttributeError(name)
        return getattr(
            adapter("client.listed")(self) if name in vars(list) else self._entries, name
        )


def _raising(failure: BaseException) -> Iterator[Any]:
    yield from ()
    raise failure
