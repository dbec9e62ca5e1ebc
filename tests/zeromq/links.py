"""A link between one program and the front, on which a test lets the connections fail."""

from __future__ import annotations

import asyncio
import contextlib
import socket
import struct
import threading
from collections.abc import Coroutine
from typing import Any

CHUNK_BYTES = 1 << 16
RESET_AT_CLOSE = struct.pack("ii", 1, 0)  # a value of SO_LINGER


class Link:
    """Relays the connections to one port of loopback to another port.

    It has an event loop on a thread of its own. All its state belongs to that loop.
    """

    def __init__(self, port: int, target_port: int, front_dials: bool) -> None:
        self._target = ("127.0.0.1", target_port)
        self._front_dials = front_dials
        self._listener = socket.create_server(("127.0.0.1", port))
        self._listener.setblocking(False)
        self._front_sides: dict[asyncio.Task[None], socket.socket] = {}  # by the relaying task
        self._forgotten: list[socket.socket] = []
        self._is_refusing = False
        self._is_passing = asyncio.Event()
        self._is_passing.set()
        self._loop = asyncio.new_event_loop()
        self._accepting = self._loop.create_task(self._accept())
        self._thread = threading.Thread(target=self._loop.run_forever, daemon=True)
        self._thread.start()

    def stall(self) -> None:
        """Pass nothing, as in an outage that TCP outlasts."""
        self._run(self._stall())

    def cut(self) -> None:
        """Reset the connections, and each new one. What they have not passed on is lost."""
        self._run(self._cut())

    def forget(self) -> None:
        """Reset only the program's side, as a restarted router does. New connections pass."""
        self._run(self._forget())

    def repair(self) -> None:
        """End each fault. The front now learns of the connections that were forgotten."""
        self._run(self._repair())

    def close(self) -> None:
        self._run(self._close())
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()
        self._listener.close()

    def _run(self, work: Coroutine[Any, Any, None]) -> None:
        asyncio.run_coroutine_threadsafe(work, self._loop).result()

    async def _stall(self) -> None:
        self._is_passing.clear()

    async def _cut(self) -> None:
        self._is_refusing = True
        await _cancel(*self._front_sides)

    async def _forget(self) -> None:
        self._forgotten += [each.dup() for each in self._front_sides.values()]
        await _cancel(*self._front_sides)

    async def _repair(self) -> None:
        while self._forgotten:
            self._forgotten.pop().close()
        self._is_refusing = False
        self._is_passing.set()

    async def _close(self) -> None:
        await _cancel(self._accepting)
        await self._cut()
        await self._repair()

    async def _accept(self) -> None:
        while True:
            accepted, _ = await self._loop.sock_accept(self._listener)
            if self._is_refusing:
                accepted.close()
            else:
                self._start_relay(accepted, socket.socket())

    def _start_relay(self, accepted: socket.socket, dialed: socket.socket) -> None:
        def close_both(task: asyncio.Task[None]) -> None:
            del self._front_sides[task]
            has_failed = task.cancelled() or task.exception() is not None
            for each in accepted, dialed:
                if has_failed:
                    each.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, RESET_AT_CLOSE)
                each.close()

        for each in accepted, dialed:
            each.setblocking(False)
            each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        task = self._loop.create_task(self._relay(accepted, dialed))
        self._front_sides[task] = accepted if self._front_dials else dialed
        task.add_done_callback(close_both)

    async def _relay(self, accepted: socket.socket, dialed: socket.socket) -> None:
        await self._is_passing.wait()
        await self._loop.sock_connect(dialed, self._target)
        directions = (accepted, dialed), (dialed, accepted)
        pumps = [self._loop.create_task(self._pump(*each)) for each in directions]
        try:
            await asyncio.gather(*pumps)
        except OSError:
            await self._is_passing.wait()  # A reset has to pass the link too.
            raise
        finally:
            await _cancel(*pumps)

    async def _pump(self, source: socket.socket, sink: socket.socket) -> None:
        while chunk := await self._loop.sock_recv(source, CHUNK_BYTES):
            await self._is_passing.wait()
            await self._loop.sock_sendall(sink, chunk)
        await self._is_passing.wait()
        with contextlib.suppress(OSError):  # The other direction notices a sink that has gone.
            sink.shutdown(socket.SHUT_WR)


async def _cancel(*tasks: asyncio.Task[None]) -> None:
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)
