"""Reports each call of the program to Paxledger, and lets faults strike there.

It wraps the classes of the client in this process, so the client itself knows nothing of checks.

There are two layers of wrappers. The outer one is around the public methods. It reports each call
with its source line, and lets a fault strike before it. The inner one is around `Call.start` and
`Call.result`, through which each request passes. There a fault can strike while the request is in
flight, or replace a request or the reply to a write with a timeout. A context variable tells the
inner layer to which call a request belongs.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import inspect
import os
import reprlib
import sys
import time
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Generator, Iterator
from concurrent.futures import Future
from contextvars import ContextVar
from pathlib import Path
from types import FrameType
from typing import Any

from paxledger import _core, op
from paxledger.aio import AsyncClient
from paxledger.check_runner import sockets
from paxledger.check_runner.conditions import Conditions
from paxledger.check_runner.strikes import LOSE_REQUEST, SHORT_TTL_S, Strikes, Traced
from paxledger.client import transactions
from paxledger.client.blocking import Client
from paxledger.client.futures import PendingFutures
from paxledger.coordination import inboxes, leases, locks, messages, subscriptions, topics, watches
from paxledger.coordination.holds import Held, ttl_ms
from paxledger.errors import BadRequest, Error, NotFound, ProcessError, Timeout
from paxledger.keys.commits import Commit
from paxledger.keys.entries import Change, Entry
from paxledger.keys.pages import Pages
from paxledger.transport.calls import Call, Outcome, as_outcome
from paxledger.transport.connection import Connection

PACKAGE = f"{Path(__file__).parents[1]}{os.sep}"

_CLASSES: dict[str, tuple[type, ...]] = {
    "": (Client, AsyncClient, PendingFutures),
    "txn.": (transactions.Transaction, transactions.AsyncTransaction),
    "lease.": (leases.Lease, leases.AsyncLease),
    "lock.": (locks.Lock, locks.AsyncLock),
    "election.": (locks.Election, locks.AsyncElection),
    "topic.": (topics.Topic, topics.AsyncTopic),
    "subscription.": (subscriptions.Subscription, subscriptions.AsyncSubscription),
    "message.": (messages.Message, messages.AsyncMessage),
    "inbox.": (inboxes.Inbox, inboxes.AsyncInbox),
    "watch.": (watches.Watch, watches.AsyncWatch),
}
_NO_REQUEST = {"lock", "topic", "election", "election.lead", "watch.close", "message.extend"}
_NO_REQUEST |= {"inbox", "inbox.fileno"}
_PRIVATE = {"_enter": "acquire", "_leave": "release", "__next__": "next"}
_WAITS = {"next", "next_batch", "fetch", "work", "wait_lost", "observe", "batches"}
_WAITS |= {"serve", "request", "reply_to", *sockets.WAITS}
_LOST = Outcome(_core.ErrorCode.timeout.value, message="the check lost the reply", unknown=True)
_ENTRIES_SHOWN = 3
_OUTAGE_TIMEOUT_S = 0.15

_current: ContextVar[Traced | None] = ContextVar("paxledger call", default=None)
current_call = _current.get


class _Short(reprlib.Repr):
    def repr_instance(self, value: Any, level: int) -> str:
        if isinstance(value, (Entry, Change)):
            shown = "deleted" if getattr(value, "deleted", 0) else self.repr1(value.value, level)
            return f"<{self.repr1(value.key, level)}: {shown}, revision {value.revision}>"
        if isinstance(value, messages.BaseMessage):
            return f"<message {value.revision}: {self.repr1(value._peek(), level)}>"
        if isinstance(value, locks.BaseLock):
            return f"<lock {self.repr1(value.name, level)}>"
        function = getattr(value, "func", value)
        return function.__name__ if inspect.isroutine(function) else super().repr_instance(value, 0)

    def repr_bytes(self, value: bytes, level: int) -> str:
        return repr(value[: self.maxstring]) + ("…" if len(value) > self.maxstring else "")


_short = _Short()
_short.maxstring = _short.maxother = 48
_short.maxlevel = 3
short = _short.repr


class Tracer:
    """The calls of this process.

    Attributes:
        count: The number of calls that have begun.
        last_start: When the last one began.
        conditions: The faults of the cluster that change how requests are sent.
    """

    def __init__(self, tell: Callable[..., None], strikes: Strikes, endpoints: list[str]) -> None:
        self._endpoints = endpoints
        self.conditions = Conditions()
        self._tell = tell
        self._strikes = strikes
        self._open: dict[int, Traced] = {}
        self._numbers = iter(range(1, sys.maxsize))
        self.process = os.getpid()
        self.count = 0
        self.last_start = 0.0

    def open_call(self) -> Traced | None:
        """Return the newest call that has not ended."""
        return next(reversed(list(self._open.values())), None)

    def install(self) -> None:
        """Wrap the classes, for as long as the process lives."""
        for prefix, classes in _CLASSES.items():
            for owner in classes:
                for name, method in inspect.getmembers(owner, inspect.isfunction):
                    shown = prefix + _PRIVATE.get(name, name)
                    if (name in _PRIVATE or name[0] != "_") and shown not in _NO_REQUEST:
                        setattr(owner, name, self._traced(method, shown, _awaits(owner, method)))
        wrap(Call, "start", self._around_start)
        wrap(Call, "result", self._around_result)
        wrap(Pages, "entries", self._around_entries)
        wrap(Held, "_take", self._around_take)
        wrap(messages.BaseMessage, "__init__", self._around_message)

    def install_for_sockets(self) -> None:
        """Wrap the sockets of pyzmq too."""
        methods = [(*each, getattr(each[0], each[1])) for each in sockets.traced_methods()]
        for owner, name, shown, method in methods:
            setattr(owner, name, self._traced(method, shown, False))

    # --- calls of the program

    def _traced(self, method: Callable[..., Any], name: str, is_async: bool) -> Callable[..., Any]:
        @functools.wraps(method)
        def traced(this: Any, /, *args: Any, **kwargs: Any) -> Any:
            frame = _caller(sys._getframe(1)) if os.getpid() == self.process else None
            if frame is None:
                return method(this, *args, **kwargs)
            words = [] if method.__name__ == "_leave" else _words(args, kwargs)
            if isinstance(this, (locks.BaseLock, topics.BaseTopic)):
                text = f"{name.replace('.', f'({short(this.name)}).')}({', '.join(words)})"
            else:
                text = f"{name}({', '.join(words)})"
            place = frame.f_code.co_filename, frame.f_lineno
            kind = name.rpartition(".")[2] in _WAITS, isinstance(this, PendingFutures)
            call = Traced(next(self._numbers), 0.0, name, text, *place, *kind)
            if ttl := _short_ttl(name, kwargs):
                # The write of a transaction takes effect with the call of `transact`.
                writer = (_current.get() or call) if name.startswith("txn.") else call
                writer.ttl = max(writer.ttl, ttl)
            if kwargs.get("consistency") == "local" and not name.startswith("txn."):
                self._ask_lagging_node(this._connection, kwargs)
            if is_async and name == "lock.acquire":
                this._include_caller()
            if is_async:
                return self._await(call, functools.partial(method, this, *args, **kwargs))
            with self._running(call):
                result = method(this, *args, **kwargs)
            if isinstance(result, (Future, asyncio.Future)):
                result.add_done_callback(lambda done: self._end_future(call, done))
            else:
                self._end(call, result)
            if call.waits_for_others and inspect.isgenerator(result):
                return self._items(call, result)
            if call.waits_for_others and inspect.isasyncgen(result):
                return self._items_async(call, result)
            return result

        return traced

    def _ask_lagging_node(self, connection: Connection, kwargs: dict[str, Any]) -> None:
        lagging = self.conditions.lagging
        if lagging is not None and kwargs.get("node") is None:
            for node, index in connection._nodes.items():
                if connection.endpoints[index] == self._endpoints[lagging]:
                    kwargs["node"] = node

    async def _await(self, call: Traced, begin: Callable[[], Awaitable[Any]]) -> Any:
        with self._running(call):
            result = await begin()
        self._end(call, result)
        return result

    def _items(self, call: Traced, items: Generator[Any, Any, Any]) -> Iterator[Any]:
        """Each step of an endless iterator, such as `election.observe()`, is a call."""
        with contextlib.closing(items), contextlib.suppress(StopIteration):
            while True:
                with self._running(call):
                    item = next(items)
                self._end(call, item)
                yield item

    async def _items_async(
        self, call: Traced, items: AsyncGenerator[Any, Any]
    ) -> AsyncIterator[Any]:
        async with contextlib.aclosing(items):
            with contextlib.suppress(StopAsyncIteration):
                while True:
                    yield await self._await(call, items.__anext__)

    @contextlib.contextmanager
    def _running(self, call: Traced) -> Iterator[None]:
        self._strikes.at_call(call, inside=False)
        call.start = self.last_start = time.monotonic()
        self.count += 1
        self._open[call.number] = call
        self._tell("begin", call.number, call.method, call.text, call.file, call.line)
        outer = _current.get()
        _current.set(call)
        try:
            yield
        except BaseException as failure:
            self._fail(call, failure)
            raise
        finally:
            _current.set(outer)

    def _end(self, call: Traced, result: Any) -> None:
        self._open.pop(call.number, None)
        if call.method == "grant" and isinstance(result, int):
            self._strikes.granted.append(result)
        if call.ttl and (not isinstance(result, Commit) or result.succeeded):
            self._strikes.note_ttl(call.ttl)
        is_plain = result is not None or call.method in ("get", "txn.get")
        shown = (
            short(result) if is_plain and not isinstance(result, Iterator | AsyncIterator) else ""
        )
        self._tell("end", call.number, "ok", shown, call.revision)

    def _fail(self, call: Traced, failure: BaseException) -> None:
        self._open.pop(call.number, None)
        if isinstance(failure, NotFound) and call.method != "entry":
            vars(failure)["_lacks_lease"] = True
        unknown = isinstance(failure, Error) and failure.outcome_unknown
        outcome = "unknown" if unknown else "error"
        self._tell("end", call.number, outcome, type(failure).__name__, call.revision)

    def _end_future(self, call: Traced, done: Future[Any] | asyncio.Future[Any]) -> None:
        if done.cancelled():
            self._fail(call, asyncio.CancelledError())
        elif (failure := done.exception()) is not None:
            self._fail(call, failure)
        else:
            self._end(call, done.result())

    # --- their requests

    def _around_start(
        self, start: Callable[..., Any], request: Call[Any], *queue: Any, blocks: bool = False
    ) -> Any:
        """Start a request without `blocks`, so that a fault can strike while it is under way."""
        if (call := _current.get()) is None or os.getpid() != self.process:
            return start(request, *queue)
        # Raise the timeout at once, because waiting for it would take too long.
        if call.is_cut_off and not call.is_future:
            call.is_cut_off = False
            text = f"{request.what}: the check has cut this client off"
            raise Timeout(text, outcome_unknown=request.is_write)
        if self.conditions.is_outage and not 0 <= request.timeout < _OUTAGE_TIMEOUT_S:
            request.timeout = _OUTAGE_TIMEOUT_S
        request.send = _SentBy(request.send, call)
        if self._strikes.loses(LOSE_REQUEST, call):
            request.send.is_lost = True
            request.timeout = 0  # The client ends it as after any timeout, but does not send it.
        started = start(request, *queue)
        self._strikes.at_call(call, inside=True)
        return started

    def _around_result(self, result: Callable[..., Any], request: Call[Any], outcome: Any) -> Any:
        ended = as_outcome(outcome)
        has_written = request.is_write and not ended.code
        if has_written and isinstance(request.send, _SentBy):
            call = request.send.call
            call.revision = ended.revision
            if self._strikes.loses("lose_reply", call):
                outcome = _LOST
        elif ended.code == _LOST.code and getattr(request.send, "is_lost", False):
            outcome = _LOST._replace(message="the check lost the request", unknown=request.is_write)
        try:
            return result(request, outcome)
        except ProcessError as failure:  # A request for one node fails so if that node is down.
            vars(failure)["_lacks_node"] = request.endpoint >= 0
            raise

    def _around_message(
        self, make: Callable[..., None], message: messages.BaseMessage, *args: Any
    ) -> None:
        make(message, *args)
        if message._fetch is not None:
            self._strikes.note(message)

    def _around_take(self, take: Callable[..., Any], held: Held, *args: Any, **kwargs: Any) -> Any:
        self._strikes.note(held)
        return take(held, *args, **kwargs)

    def _around_entries(self, entries: Callable[..., Any], *args: Any) -> Iterator[Entry]:
        for number, entry in enumerate(entries(*args)):
            if number <= _ENTRIES_SHOWN:
                is_last = number == _ENTRIES_SHOWN
                self._tell("scanned", "…" if is_last else short(entry), is_last)
            yield entry


class _SentBy:
    """Ties a request to the call that made it; another thread may take its outcome."""

    def __init__(self, send: Callable[..., Any], call: Traced) -> None:
        self._send: Callable[..., Any] = send._send if isinstance(send, _SentBy) else send
        self.call = call
        self.is_lost = False

    def __call__(self, how: Any) -> Any:
        return self._send(how)


def _words(args: tuple[Any, ...], kwargs: dict[str, Any]) -> list[str]:
    return [*map(short, args), *(f"{key}={short(each)}" for key, each in kwargs.items())]


def _short_ttl(name: str, kwargs: dict[str, Any]) -> float:
    """Return the longest short time to live that a call sets and no client renews, or 0."""
    verb = name.rpartition(".")[2]
    milliseconds = []
    try:
        if verb in ("put", "increment") and kwargs.get("ttl") is not None:
            milliseconds = [ttl_ms(kwargs["ttl"])]
        elif verb == "publish" and kwargs.get("id") and "id_ttl" in kwargs:
            milliseconds = [ttl_ms(kwargs["id_ttl"])]
        elif verb == "commit" and isinstance(steps := kwargs.get("then"), (list, tuple)):
            milliseconds = [each.ttl_ms for each in steps if isinstance(each, op.Operation)]
    except (TypeError, BadRequest):  # The call itself will refuse the argument.
        return 0.0
    return max((each / 1000 for each in milliseconds if each <= SHORT_TTL_S * 1000), default=0.0)


def _awaits(owner: type, method: Callable[..., Any]) -> bool:
    """Return whether a method returns a coroutine. Some that do are plain functions."""
    is_operation = owner is AsyncClient and method.__qualname__.startswith("Operations.")
    is_acquire = method.__qualname__ == "AsyncLock.acquire"
    return is_operation or is_acquire or inspect.iscoroutinefunction(method)


def wrap(owner: object, name: str, around: Callable[..., Any]) -> None:
    """Replace a method by `around`, which gets the original as its first argument."""
    method = getattr(owner, name)
    setattr(owner, name, lambda *args, **kwargs: around(method, *args, **kwargs))


def _caller(frame: FrameType | None) -> FrameType | None:
    """Return the frame of the program; None if this call is a part of one that is traced."""
    while frame is not None:
        file = frame.f_code.co_filename
        if file == __file__ or sockets.is_of_pyzmq(file):
            return None
        if not file.startswith(PACKAGE) and file != contextlib.__file__:
            return frame
        frame = frame.f_back
    return None
