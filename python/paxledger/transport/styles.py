"""Makes blocking methods and coroutines from operations that are written once.

A base class defines each operation, with one of three decorators:

- `@operation` is for a single request. The method returns a `Call`.
- `@waits` is for several steps. The method is a generator, as `transport.waits` describes.
- `@streams` is for such a generator that also yields items to its caller.

A subclass then chooses how to wait:

    class Lock(BaseLock):
        _style = Blocking()

When Python creates the subclass, the style gives it a method for each inherited generator, which
runs that generator. In the base class the generators stay as they are. So one operation calls
another through the base class: `yield from BaseLock.acquire(self)`.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import inspect
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator
from concurrent.futures import Future
from typing import Any, Concatenate, Protocol, TypeVar, cast, overload

from paxledger.errors import TooLarge
from paxledger.transport.calls import Call, Caller, P, T
from paxledger.transport.waits import Steps, Stream, run_async, run_blocking

R = TypeVar("R", covariant=True)


def _copy_signature(method: Any, written: Any, result: str = "{}") -> Any:
    """Give a method the name, docstring and signature of an operation, with its plain result."""
    result = result.format(written.__annotations__["return"].partition("[")[2][:-1])
    functools.update_wrapper(method, written, updated=())
    method.__annotations__ = {**written.__annotations__, "return": result}
    method.__signature__ = inspect.signature(written).replace(return_annotation=result)
    return method


class Style:
    """Gives its class a method for each operation that it inherits."""

    def __set_name__(self, owner: type, _: str) -> None:
        for name, written in inspect.getmembers(
            owner, lambda each: hasattr(each, "_style_factory")
        ):
            setattr(owner, name, getattr(self, written._style_factory)(written))


class Blocking(Style):
    """Methods wait, and return the result."""

    def _method(self, written: Any) -> Any:
        def method(self: Any, /, *args: Any, **kwargs: Any) -> Any:
            with contextlib.closing(written(self, *args, **kwargs)) as steps:
                return run_blocking(self._client, steps)

        return _copy_signature(method, written)

    def _iterator(self, written: Any) -> Any:
        def method(self: Any, /, *args: Any, **kwargs: Any) -> Any:
            return items(self._client, written(self, *args, **kwargs))

        def items(client: Caller, steps: Stream[T]) -> Iterator[T]:
            with contextlib.closing(steps):
                while page := run_blocking(client, steps):
                    yield from page.items

        return _copy_signature(method, written, "Iterator[{}]")


class Async(Style):
    """Methods are coroutines."""

    def _method(self, written: Any) -> Any:
        async def method(self: Any, /, *args: Any, **kwargs: Any) -> Any:
            with contextlib.closing(written(self, *args, **kwargs)) as steps:
                return await run_async(self._client, steps)

        return _copy_signature(method, written)

    def _iterator(self, written: Any) -> Any:
        async def method(self: Any, /, *args: Any, **kwargs: Any) -> Any:
            with contextlib.closing(written(self, *args, **kwargs)) as steps:
                while page := await run_async(self._client, steps):
                    for item in page.items:
                        yield item
                    await asyncio.sleep(0)  # Let other tasks run during a long scan.

        return _copy_signature(method, written, "AsyncIterator[{}]")


class Pending(Style):
    """Methods return a `concurrent.futures.Future`. This style supports only `operation`."""


def operation(build: Callable[Concatenate[Any, P], Call[T]]) -> _Operation[P, T]:
    """Decorate a method that builds one `Call`. The client's `_run` then runs the call."""

    def method(self: Caller, /, *args: P.args, **kwargs: P.kwargs) -> Any:
        try:
            call = build(self, *args, **kwargs)
        except TooLarge as error:  # A future or a coroutine raises it, like a node's refusal.
            call = self._refused_call(error)
        return self._run(call)

    return cast("_Operation[P, T]", _copy_signature(method, build))


def waits(steps: Callable[Concatenate[Any, P], Steps[T]]) -> _Waits[P, T]:
    """Mark a generator that yields steps and returns a result."""
    vars(steps)["_style_factory"] = "_method"
    return cast("_Waits[P, T]", steps)


def streams(steps: Callable[Concatenate[Any, P], Stream[T]]) -> _Streams[P, T]:
    """Mark a generator that yields steps and `Items`. Its users see an iterator over the items."""
    vars(steps)["_style_factory"] = "_iterator"
    return cast("_Streams[P, T]", steps)


# ---- what type checkers see


class _Has(Protocol[R]):
    @property
    def _style(self) -> R: ...


class _Operation(Protocol[P, T]):
    @overload
    def __get__(self, of: None, owner: Any) -> Callable[..., Any]: ...
    @overload
    def __get__(self, of: _Has[Blocking], owner: Any) -> Callable[P, T]: ...
    @overload
    def __get__(self, of: _Has[Async], owner: Any) -> Callable[P, Coroutine[Any, Any, T]]: ...
    @overload
    def __get__(self, of: _Has[Pending], owner: Any) -> Callable[P, Future[T]]: ...


class _Waits(Protocol[P, R]):
    @overload
    def __get__(self, of: None, owner: Any) -> Callable[..., Any]: ...
    @overload
    def __get__(self, of: _Has[Blocking], owner: Any) -> Callable[P, R]: ...
    @overload
    def __get__(self, of: _Has[Async], owner: Any) -> Callable[P, Coroutine[Any, Any, R]]: ...


class _Streams(Protocol[P, R]):
    @overload
    def __get__(self, of: None, owner: Any) -> Callable[..., Any]: ...
    @overload
    def __get__(self, of: _Has[Blocking], owner: Any) -> Callable[P, Iterator[R]]: ...
    @overload
    def __get__(self, of: _Has[Async], owner: Any) -> Callable[P, AsyncIterator[R]]: ...
