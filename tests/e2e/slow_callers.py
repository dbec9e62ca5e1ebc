"""Connections that begin an HTTP request and never end it, for tests of the probes."""

from __future__ import annotations

import contextlib
import socket
import threading
from collections.abc import Callable, Iterator

from waiting import scaled


@contextlib.contextmanager
def slow_callers(connect: Callable[[], socket.socket], count: int) -> Iterator[list[socket.socket]]:
    """Open connections, and send a byte on each ten times a second, so that none times out.

    The connections fall silent at the end of the block. The caller closes them.
    """
    connections: list[socket.socket] = []
    ended = threading.Event()

    def speak() -> None:
        while not ended.wait(0.1):
            for connection in list(connections):
                with contextlib.suppress(OSError):  # closed for a newer one
                    connection.sendall(b"b")

    speaker = threading.Thread(target=speak)
    speaker.start()
    try:
        for _ in range(count):
            connection = connect()
            connection.sendall(b"GET /livez HTTP/1.1\r\nA: ")
            connections.append(connection)
        yield connections
    finally:
        ended.set()
        speaker.join()


def port_connector(stack: contextlib.ExitStack, port: int) -> Callable[[], socket.socket]:
    """Return a function that connects to a port of loopback. `stack` closes the connections."""
    return lambda: stack.enter_context(socket.create_connection(("127.0.0.1", port), scaled(10)))
