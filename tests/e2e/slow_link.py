"""A link to a server on loopback, which carries only a certain number of bytes a second."""

from __future__ import annotations

import contextlib
import socket
import socketserver
import threading
import time
from collections.abc import Iterator


def _carry(source: socket.socket, target: socket.socket, bytes_per_second: float) -> None:
    free_at = time.monotonic()
    with contextlib.suppress(OSError):
        while data := source.recv(1 << 14):
            # A little credit makes up for sleeps that were too long.
            free_at = max(free_at, time.monotonic() - 0.01) + len(data) / bytes_per_second
            time.sleep(max(0, free_at - time.monotonic()))
            target.sendall(data)
    for end in (source, target):
        with contextlib.suppress(OSError):
            end.shutdown(socket.SHUT_RDWR)


@contextlib.contextmanager
def slow_link(port: int, bytes_per_second: float) -> Iterator[str]:
    """Gives its URL. The end of the block cuts all its connections."""
    connections: list[socket.socket] = []

    class Relay(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            with socket.create_connection(("127.0.0.1", port)) as server:
                for end in (server, self.request):
                    end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                back = threading.Thread(
                    target=_carry, args=[server, self.request, bytes_per_second]
                )
                back.start()
                _carry(self.request, server, bytes_per_second)
                back.join()

    class Link(socketserver.ThreadingTCPServer):
        def verify_request(self, request: object, _address: object) -> bool:
            assert isinstance(request, socket.socket)
            connections.append(request)
            return True

    with Link(("127.0.0.1", 0), Relay) as link:
        acceptor = threading.Thread(target=link.serve_forever, args=[0.05])
        acceptor.start()
        try:
            yield f"http://127.0.0.1:{link.server_address[1]}"
        finally:
            link.shutdown()
            acceptor.join()
            for connection in connections:
                with contextlib.suppress(OSError):
                    connection.shutdown(socket.SHUT_RDWR)
