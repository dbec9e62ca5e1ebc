"""One worker: it calls the user's function again and again, and obeys the check.

A *round* is one call of that function. Each line of the channel is a JSON list:

    in:   ["arm", fault]; ["disarm"]; ["go"]; ["conditions", …]; ["stop"]
    out:  [event, time, …], for `Worker._on_EVENT` in lab/checks/workers.py
"""

from __future__ import annotations

import asyncio
import inspect
import json
import os
import select
import signal
import socket
import subprocess
import sys
import threading
import time
import traceback
from collections.abc import Callable
from typing import Any, NoReturn

from paxledger.aio import AsyncClient
from paxledger.check_runner.conditions import Conditions
from paxledger.check_runner.failures import CommandFailed, Failures, chain_of, excuse_of, frames_of
from paxledger.check_runner.lock_waits import LockWaits
from paxledger.check_runner.strikes import Strikes
from paxledger.check_runner.tracing import Tracer
from paxledger.client.blocking import Client
from paxledger.cluster.zeromq import VARIABLE_PREFIX
from paxledger.codecs import Codec
from paxledger.transport import connection

Program = Callable[[Any], Any] | list[str]

_POLL_S = 0.02
_IDLE_S = 0.002  # Without this pause, rounds that make no call would flood the check.
_LAST_ROUND_S = 1.0  # After "stop", a round that may never end gets this much time.


def main(
    channel: socket.socket, program: Program, codec: str | Codec, settings: dict[str, Any]
) -> NoReturn:
    """Run until the check says "stop"."""
    os.environ.update(settings["environment"])
    # Every client of this process passes the gate, also one that the program opens itself.
    routes = settings["routes"]
    parse = connection._endpoints
    connection._endpoints = lambda addresses: [routes.get(e, e) for e in parse(addresses)]
    _Worker(channel, program, codec, settings).run()


def is_coroutine_function(program: Any) -> bool:
    """Return whether a function, or an object that can be called, needs an `AsyncClient`."""
    return any(map(inspect.iscoroutinefunction, (program, type(program).__call__)))


class _Worker:
    def __init__(
        self, channel: socket.socket, program: Program, codec: str | Codec, settings: dict[str, Any]
    ) -> None:
        self._channel = channel
        self._program = program
        self._settings = settings
        self._options = {"codec": codec, "timeout": settings["timeout"], "balance": False}
        self._sending = threading.RLock()
        self._strikes = Strikes(self._tell)
        self._tracer = Tracer(self._tell, self._strikes, list(settings["routes"].values()))
        self._tracer.conditions = Conditions(*settings["conditions"])
        self._stopped_at: float | None = None
        self._is_last = False
        self._has_returned: bool = settings["has_returned"]
        self._task: asyncio.Task[None] | None = None

    def run(self) -> NoReturn:
        self._tracer.install()
        if self._settings["has_front"]:
            self._tracer.install_for_sockets()
        Failures(self._tell).install()
        LockWaits(self._tell).install()
        threading.Thread(target=self._read_orders, name="paxledger worker", daemon=True).start()
        self._tell("ready")
        if isinstance(self._program, list):
            self._repeat(_run_command, [_with_address(word) for word in self._program])
        elif is_coroutine_function(self._program):
            asyncio.run(self._repeat_async(self._program))
        else:
            self._repeat(self._program, Client(self._settings["file"], **self._options))
        self._end()

    def _repeat(self, function: Callable[[Any], Any], argument: Any) -> None:
        while self._wants_round():
            calls = self._begin_round()
            try:
                if inspect.isawaitable(function(argument)):
                    raise TypeError("the function returned a coroutine; define it with `async def`")
            except BaseException as failure:
                time.sleep(self._end_round(calls, failure))
            else:
                time.sleep(self._end_round(calls, None))

    async def _repeat_async(self, function: Callable[[Any], Any]) -> None:
        self._task = asyncio.current_task()
        db = AsyncClient(self._settings["file"], **self._options)
        while self._wants_round():
            calls = self._begin_round()
            try:
                await function(db)
            except BaseException as failure:
                await asyncio.sleep(self._end_round(calls, failure))
            else:
                await asyncio.sleep(self._end_round(calls, None))
        self._end()

    def _wants_round(self) -> bool:
        """A worker that was slow to start, or has never had a calm round, gets one more."""
        return self._stopped_at is None or not (self._is_last or self._has_returned)

    def _begin_round(self) -> int:
        self._is_last = self._stopped_at is not None
        self._strikes.begin_round()
        self._tell("round")
        return self._tracer.count

    def _end_round(self, calls_before: int, failure: BaseException | None) -> float:
        """Report how it ended, and return the seconds until the next one."""
        if failure is None:
            self._has_returned = True
            self._strikes.end_round()
            self._tell("returned")
            return _IDLE_S if self._tracer.count == calls_before else 0
        self._tell("raised", type(failure).__name__, excuse_of(failure), chain_of(failure))
        return _IDLE_S

    def _tell(self, event: str, *fields: Any) -> None:
        if os.getpid() == self._tracer.process:  # A fork of the program must stay silent.
            with self._sending:
                line = json.dumps([event, time.monotonic(), *fields]) + "\n"
                self._channel.sendall(line.encode())

    def _end(self) -> NoReturn:
        with self._sending:
            self._tell("finished", self._strikes.leases())
            os.killpg(0, signal.SIGKILL)
        raise AssertionError("survived SIGKILL")

    # --- in a thread

    def _read_orders(self) -> None:
        unread = b""
        while True:
            if select.select([self._channel], [], [], _POLL_S)[0]:
                if not (received := self._channel.recv(4096)):
                    os.killpg(0, signal.SIGKILL)
                *lines, unread = (unread + received).split(b"\n")
                for order, *arguments in map(json.loads, lines):
                    if order == "stop":
                        self._stopped_at = time.monotonic()
                    elif order == "conditions":
                        self._tracer.conditions = Conditions(*arguments)
                    else:
                        getattr(self._strikes, order)(*arguments)
            self._strikes.strike_if_late(self._tracer.open_call())
            if self._stopped_at is not None:
                self._end_if_endless(self._stopped_at)

    def _end_if_endless(self, stopped_at: float) -> None:
        """End a round that waits for work or loops for ever, and report one that hangs."""
        now = time.monotonic()
        call = self._tracer.open_call()
        if now < (late := stopped_at + _LAST_ROUND_S):
            return
        waits = call is not None and call.waits_for_others and now > call.start + _LAST_ROUND_S
        is_busy = isinstance(self._program, list) or self._tracer.last_start > late
        if waits or (is_busy and not self._has_returned):
            self._end()
        if now > stopped_at + self._settings["patience"]:
            self._tell("stuck", self._stack())
            self._end()

    def _stack(self) -> list[Any]:
        top = sys._current_frames().get(threading.main_thread().ident or 0)
        # Skip the outermost frame, which only starts the fork server.
        frames = frames_of(list(traceback.walk_stack(top))[-2::-1])
        if self._task is None or frames:
            return frames
        awaited: Any = self._task.get_coro()
        suspended = []
        while frame := getattr(awaited, "cr_frame", None):
            suspended.append((frame, frame.f_lineno))
            awaited = getattr(awaited, "cr_await", None)
        return frames_of(suspended)


def _with_address(word: str) -> str:
    """Replace a word such as "$PAXLEDGER_ZEROMQ_SCANS" by the address of that entry."""
    return os.environ.get(word[1:], word) if word.startswith(f"${VARIABLE_PREFIX}") else word


def _run_command(command: list[str]) -> None:
    if code := subprocess.run(command, check=False).returncode:
        raise CommandFailed(f"exit code {code}" if code > 0 else f"signal {-code}")
