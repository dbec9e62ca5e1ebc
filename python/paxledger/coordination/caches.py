"""Caches: keys in memory that follow their changes.

The C++ client keeps the bytes and updates them from a watch. Each access here decodes them again.
"""

from __future__ import annotations

from collections.abc import Generator, ItemsView, Iterator, Mapping, ValuesView
from functools import partial
from typing import Any

from paxledger import _core
from paxledger.codecs import Codec
from paxledger.errors import BadRequest, ClosedError, TooLarge
from paxledger.transport.arguments import (
    U64_MAX,
    Key,
    decode_value,
    key_bytes,
    key_like,
    key_range,
    missing,
    named,
    timeout_of,
)
from paxledger.transport.calls import Caller, error_from
from paxledger.transport.connection import seconds, whole
from paxledger.transport.styles import Async, Blocking, waits
from paxledger.transport.waits import Deadline, Steps, Wait, run_blocking

MAX_AGE_S = 60.0


class BaseCache(Mapping[Any, Any]):
    """What `Cache` and `AsyncCache` share."""

    def __init__(
        self,
        client: Caller,
        prefix: Key,
        max_age: float | None,
        codec: str | Codec | None,
        timeout: float | None,
    ) -> None:
        self._client = client
        self._prefix = prefix
        self._codec = client._choose(codec)
        self._bounds = key_range(key_bytes(prefix), None, None)
        self._max_age = None if max_age is None else seconds(max_age, "max_age", 1)
        self._timeout = timeout_of(timeout)
        self._core: _core.Cache | None = None
        self._is_closed = False

    @property
    def revision(self) -> int:
        """The revision up to which the cache has applied all changes."""
        return self._loaded.revision()

    @waits
    def wait(self, revision: int, timeout: float | None = None) -> Steps[bool]:
        """Wait until the cache has reached a revision. Return False after `timeout` seconds."""
        deadline = Deadline(timeout)
        wanted = whole(revision, "revision", 0, U64_MAX)
        while self.revision < wanted and deadline.left != 0:
            yield Wait(partial(self._loaded.when_reached, wanted), deadline.left)
        return self.revision >= wanted

    def copy(self) -> dict[Any, Any]:
        """Return all keys and values of one revision."""
        pairs = ((key_like(self._prefix, key), data) for key, data in self._loaded.items())
        return {key: decode_value(self._codec, key, data) for key, data in pairs}

    def items(self) -> ItemsView[Any, Any]:
        """Return the keys and values of one revision. Later changes do not affect the view."""
        return self.copy().items()

    def values(self) -> ValuesView[Any]:
        """Return the values of one revision. Later changes do not affect the view."""
        return self.copy().values()

    def close(self) -> None:
        """Stop following. Later reads raise ClosedError."""
        self._is_closed = True
        if self._core is not None:
            self._core.close()

    def __getitem__(self, key: Key) -> Any:
        if (data := self._stored(key)) is None:
            raise missing(key)
        return decode_value(self._codec, key, data)

    def __contains__(self, key: Any) -> bool:
        return self._stored(key) is not None

    def __iter__(self) -> Iterator[Any]:
        return (key_like(self._prefix, key) for key, _ in self._loaded.items())

    def __len__(self) -> int:
        return self._loaded.size()

    def __repr__(self) -> str:
        return f"<paxledger.{type(self).__name__} of {named(self._prefix)}>"

    def _stored(self, key: Key) -> bytes | None:
        try:
            return self._loaded.get(key_bytes(key))
        except TooLarge:
            return None

    @waits
    def _load(self) -> Steps[None]:
        core = _core.Cache(self._client._core, self._bounds, self._max_age, self._timeout)
        outcome = yield Wait(core.load)
        if outcome.code:
            raise error_from(outcome, "cache", self._prefix)
        self._core = core

    @property
    def _loaded(self) -> _core.Cache:
        if self._is_closed:
            raise ClosedError("the cache is closed; open another one with cache()")
        if self._core is None:
            raise BadRequest("the cache is not loaded yet; use `await` or `async with`")
        if self._core.forked:  # The parent's watch does not run in this process.
            run_blocking(self._client, BaseCache._load(self))
        return self._core


class Cache(BaseCache):
    """What `Client.cache` returns: a read-only mapping. Any number of threads may read it.

    Example:
        >>> with db.cache("flags/", codec="str") as flags:
        ...     flags.wait(db.put("flags/theme", "dark")), flags["flags/theme"]
        (True, 'dark')
    """

    _style = Blocking()

    def __enter__(self) -> Cache:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


class AsyncCache(BaseCache):
    """What `AsyncClient.cache` returns; see `Cache`. It loads when it is awaited or entered.

    Example:
        >>> async def main():
        ...     async with paxledger.AsyncClient(db.endpoints) as adb, adb.cache("none/") as keys:
        ...         return len(keys)
        >>> asyncio.run(main())
        0
    """

    _style = Async()

    def __await__(self) -> Generator[Any, None, AsyncCache]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> AsyncCache:
        if self._core is None:
            await self._load()
        return self

    async def __aexit__(self, *exception: object) -> None:
        self.close()
