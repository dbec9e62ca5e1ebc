"""A link to a server on loopback, which breaks at the first request that has certain bytes."""

from __future__ import annotations

import contextlib
import select
import socket
import socketserver
import threading
from collections.abc import Callable, Iterator


@contextlib.contextmanager
def lossy_link(
    port: int, mark: bytes, delivers: bool, before_break: Callable[[], object], breaks: bool = True
) -> Iterator[str]:
    """Gives its URL. The server gets that request if `delivers`, but no answer returns.

    Without `breaks`, the link only calls `before_break` then, and keeps working.
    """
    has_broken = threading.Event()

    class Relay(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            server = socket.create_connection(("127.0.0.1", port))
            with server, contextlib.suppress(ConnectionError):
                while self.pass_on(server):
                    pass

        def pass_on(self, server: socket.socket) -> bool:
            source = select.select([self.request, server], [], [])[0][0]
            data = source.recv(1 << 16)
            if source is server:
                self.request.sendall(data)
                return bool(data)
            is_marked = mark in data and not has_broken.is_set()
            if delivers or not is_marked:
                server.sendall(data)
            if is_marked:
                before_break()
                has_broken.set()
            return bool(data) and not (is_marked and breaks)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Relay) as link:
        threading.Thread(target=link.serve_forever).start()
        try:
            yield f"http://127.0.0.1:{link.server_address[1]}"
        finally:
            link.shutdown()
    assert has_broken.is_set(), "no request had the mark"
