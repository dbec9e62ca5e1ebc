"""Makes blocking methods and coroutines of operations that are written once.

A base class has the operations, each with a decorator from below. A subclass says how it waits:

    class Lock(BaseLock):
        _style = Blocking()
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import inspect
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator
from concurrent.futures import Future
from typing import Any, Concatenate, Protocol, TypeVar, cast, overload

from paxledger.transport.calls import Call, Caller, P, T
from paxledger.transport.waits import Steps, Stream, run_async, run_blocking

R = TypeVar("R", covariant=True)


def _like(method: Any, written: Any, result: str = "{}") -> Any:
    """Give a method the name, docstring and signature of an operation, with its plain result."""
    result = result.format(written.__annotations__["return"].partition("[")[2][:-1])
    functools.update_wrapper(method, written, updated=())
    method.__annotations__ = {**written.__annotations__, "return": result}
    method.__signature__ = inspect.signature(written).replace(return_annotation=result)
    return method


class Style:
    """Gives its class a method for each operation that it inherits."""

    def __set_name__(self, owner: type, _: str) -> None:
        for name, written in inspect.getmembers(owner, lambda each: hasattr(each, "_made_by")):
            setattr(owner, name, getattr(self, written._made_by)(written))


class Blocking(Style):
    """Methods wait, and return the result."""

    def _method(self, written: Any) -> Any:
        def method(self: Any, /, *args: Any, **kwargs: Any) -> Any:
            with contextlib.closing(written(self, *args, **kwargs)) as steps:
                return run_blocking(self._client, steps)

        return _like(method, written)

    def _iterator(self, written: Any) -> Any:
        def method(self: Any, /, *args: Any, **kwargs: Any) -> Any:
            return items(self._client, written(self, *args, **kwargs))

        def items(client: Caller, steps: Stream[T]) -> Iterator[T]:
            with contextlib.closing(steps):
                while page := run_blocking(client, steps):
                    yield from page.items

        return _like(method, written, "Iterator[{}]")


class Async(Style):
    """Methods are coroutines."""

    def _method(self, written: Any) -> Any:
        async def method(self: Any, /, *args: Any, **kwargs: Any) -> Any:
            with contextlib.closing(written(self, *args, **kwargs)) as steps:
                return await run_async(self._client, steps)

        return _like(method, written)

    def _iterator(self, written: Any) -> Any:
        async def method(self: Any, /, *args: Any, **kwargs: Any) -> Any:
            with contextlib.closing(written(self, *args, **kwargs)) as steps:
                while page := await run_async(self._client, steps):
                    for item in page.items:
                        yield item
                    await asyncio.sleep(0)  # let other tasks run during a long scan

        return _like(method, written, "AsyncIterator[{}]")


class Pending(Style):
    """Methods return a `concurrent.futures.Future`. Only for `operation`."""


def operation(build: Callable[Concatenate[Any, P], Call[T]]) -> _Operation[P, T]:
    """For a method that returns one `Call`, which the `_run` of its client takes."""

    def method(self: Caller, /, *args: P.args, **kwargs: P.kwargs) -> Any:
        return self._run(build(self, *args, **kwargs))

    return cast("_Operation[P, T]", _like(method, build))


def waits(steps: Callable[Concatenate[Any, P], Steps[T]]) -> _Waits[P, T]:
    """For a generator that returns its result. In the base class it stays a generator."""
    vars(steps)["_made_by"] = "_method"
    return cast("_Waits[P, T]", steps)


def streams(steps: Callable[Concatenate[Any, P], Stream[T]]) -> _Streams[P, T]:
    """For a generator that yields `Items`."""
    vars(steps)["_made_by"] = "_iterator"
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
