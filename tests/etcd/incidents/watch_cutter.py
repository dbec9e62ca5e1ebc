"""A proxy for the controllers that ends their watches after every few events.

kube-apiserver does the same to a watch that falls behind. The controller then continues after the
last resourceVersion that it has received.
"""

from __future__ import annotations

import contextlib
import http.client
import re
import socket
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from kube_apiserver import ApiServer

EVENTS_PER_WATCH = 3


class WatchCutter(ThreadingHTTPServer):
    """Serves plain HTTP on loopback, and cuts the watches of the kinds with these plurals."""

    daemon_threads = False
    request_queue_size = 512

    def __init__(self, api: ApiServer, *plurals: str) -> None:
        super().__init__(("127.0.0.1", 0), _Relay)
        self.api, self.plurals = api, plurals
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.cuts: list[str] = []  # The path of each watch that was cut.
        self._sockets: set[socket.socket] = set()
        self._lock = threading.Lock()
        self._is_closing = False
        self._thread = threading.Thread(target=self.serve_forever)
        self._thread.start()

    def close(self) -> None:
        self.shutdown()
        self._thread.join()
        with self._lock:
            self._is_closing = True
            for each in self._sockets:
                with contextlib.suppress(OSError):
                    socket.socket.shutdown(each, socket.SHUT_RDWR)
        self.server_close()

    @contextlib.contextmanager
    def ended_by_close(self, *sockets: socket.socket) -> Iterator[None]:
        with self._lock:
            if self._is_closing:
                raise ConnectionAbortedError
            self._sockets.update(sockets)
        try:
            yield
        finally:
            with self._lock:
                self._sockets.difference_update(sockets)


class _Relay(BaseHTTPRequestHandler):
    """Each connection has one request, and its end is the end of the answer."""

    server: WatchCutter

    def handle(self) -> None:
        with (
            contextlib.suppress(OSError, http.client.HTTPException),
            contextlib.closing(self.server.api.connect()) as self.upstream,
        ):
            self.upstream.timeout = None
            self.upstream.connect()
            with self.server.ended_by_close(self.connection, self.upstream.sock):
                super().handle()

    def do_GET(self) -> None:
        path, _, query = self.path.partition("?")
        is_cut = "watch=true" in query and path.rpartition("/")[2] in self.server.plurals
        headers = {name: self.headers.get(name, "") for name in ("Accept", "Content-Type")}
        if is_cut:  # In JSON, each event is a line.
            headers["Accept"] = re.sub(r"vnd\.kubernetes\.protobuf", "json", headers["Accept"])
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.upstream.request(self.command, self.path, body, headers | self.server.api.login())
        with self.upstream.getresponse() as answer:
            self.send_response(answer.status)
            self.send_header("Content-Type", answer.getheader("Content-Type", ""))
            self.end_headers()
            if is_cut:
                self._pass_some_events(answer, "sendInitialEvents=true" in query)
            else:
                while chunk := answer.read1():
                    self.wfile.write(chunk)

    do_DELETE = do_PATCH = do_POST = do_PUT = do_GET

    def _pass_some_events(self, answer: http.client.HTTPResponse, is_listing: bool) -> None:
        """A watch that begins with a list is never cut within that."""
        count = 0
        for line in answer:
            self.wfile.write(line)
            count += not is_listing
            is_listing = is_listing and b"k8s.io/initial-events-end" not in line
            if count == EVENTS_PER_WATCH:
                self.server.cuts.append(self.path)
                return

    def log_message(self, *_: Any, **__: Any) -> None:
        pass
