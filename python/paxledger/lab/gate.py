"""A TCP relay in front of one client, which can cut it off and lose its replies.

Each route is a listening socket with a thread, and each connection has a thread for each direction.
The relay knows no protocol. To lose a reply, it closes the connection instead of passing on the
server's next bytes. A server sees the relay as its client, so the relay must keep the other users
of the machine out itself.
"""

from __future__ import annotations

import contextlib
import socket
import threading
from collections.abc import Callable

from paxledger import _core
from paxledger.cluster.arguments import default_local_users
from paxledger.lab.threads import in_thread

_SENT_MAX = 16 << 20
_CHUNK = 1 << 16
_CONNECT_S = 5.0


class Gate:
    """Relays connections from loopback ports to servers. Any thread may use it.

    Attributes:
        sent: The last megabytes that the client has sent. They tell which commands and leases are
            its own, in whichever language it is written.
        is_used: Whether it has sent any on a route that is `faulty`.
        replies_to_pass: The number of replies that pass before one is lost; None after the loss.
        holds_reply: Whether a cut holds back bytes of a server.
        observer: Makes a function for each connection of a `faulty` route. That function sees the
            client's bytes before they pass, so it can `cut` in time.
    """

    def __init__(self) -> None:
        self.sent = bytearray()
        self.is_used = False
        self.replies_to_pass: int | None = None
        self.holds_reply = False
        self.observer: Callable[[], Callable[[bytes], None]] | None = None
        self._passes_requests = threading.Event()
        self._passes_replies = threading.Event()
        self.mend()
        self._lock = threading.Lock()  # guards `_sockets`, `_is_closed` and `replies_to_pass`
        self._sockets: dict[socket.socket, bool] = {}  # The value tells whether faults affect it.
        self._is_closed = False

    def route(self, endpoint: str, *, faulty: bool = True) -> str:
        """Return an address that leads to this one, such as `tcp://127.0.0.1:7101`.

        Faults spare a route that is not `faulty`.
        """
        scheme, _, address = endpoint.partition("://")
        host, _, port = address.rpartition(":")
        guard = _core.LocalGuard(default_local_users())
        listener = socket.create_server(("127.0.0.1", 0))
        self._keep(listener, faulty=False)

        def accept() -> None:
            with contextlib.suppress(OSError):  # The gate was closed.
                while True:
                    client = listener.accept()[0]
                    if guard.admits(client.fileno()):
                        self._relay(client, (host.strip("[]"), int(port)), faulty)
                    else:
                        client.close()

        address = f"{scheme}://127.0.0.1:{listener.getsockname()[1]}"
        in_thread(accept)
        return address

    @property
    def is_cut(self) -> bool:
        """Whether it holds bytes back in any direction."""
        return not self._passes_replies.is_set()

    def cut(self, *, replies_only: bool = False) -> None:
        """Hold all bytes back, as TCP does while a network is down."""
        self._passes_replies.clear()
        if not replies_only:
            self._passes_requests.clear()

    def mend(self) -> None:
        """End a cut, and deliver the bytes that were held back."""
        self._passes_requests.set()
        self._passes_replies.set()
        self.holds_reply = False

    def reset(self) -> None:
        """End a cut by closing the client's connections, which loses the bytes held back."""
        with self._lock:
            sockets = [each for each, is_faulty in self._sockets.items() if is_faulty]
        self._drop(*sockets)
        self.mend()

    def close(self) -> None:
        """End all connections and threads."""
        with self._lock:
            self._is_closed = True
            sockets = list(self._sockets)
        self._drop(*sockets)
        self.mend()

    def _relay(self, client: socket.socket, target: tuple[str, int], faulty: bool) -> None:
        self._keep(client, faulty)
        try:
            server = socket.create_connection(target, _CONNECT_S)
            self._keep(server, faulty)
            for each in (client, server):
                each.settimeout(None)
                each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        except OSError:  # The node is down.
            self._drop(client)
            return
        in_thread(lambda: self._pump(client, server, faulty, is_reply=False))
        in_thread(lambda: self._pump(server, client, faulty, is_reply=True))

    def _pump(
        self, source: socket.socket, sink: socket.socket, faulty: bool, *, is_reply: bool
    ) -> None:
        passes = self._passes_replies if is_reply else self._passes_requests
        observe = self.observer() if self.observer and faulty and not is_reply else None
        with contextlib.suppress(OSError):
            while chunk := source.recv(_CHUNK):
                if not is_reply:
                    self.sent += chunk
                    self.is_used = self.is_used or faulty
                    if len(self.sent) > _SENT_MAX:
                        del self.sent[: _SENT_MAX // 2]
                elif faulty and self.replies_to_pass is not None and self._loses_reply():
                    break
                if observe is not None:
                    observe(chunk)
                if faulty and not passes.is_set():
                    if is_reply:
                        self.holds_reply = True
                    passes.wait()
                sink.sendall(chunk)
        self._drop(source, sink)

    def _loses_reply(self) -> bool:
        with self._lock:
            passing = self.replies_to_pass
            self.replies_to_pass = passing - 1 if passing else None
            return passing == 0

    def _keep(self, connection: socket.socket, faulty: bool) -> None:
        with self._lock:
            if self._is_closed:
                connection.close()
            else:
                self._sockets[connection] = faulty

    def _drop(self, *connections: socket.socket) -> None:
        for each in connections:
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)  # Unlike close(), this wakes the threads.
            each.close()
        with self._lock:
            for each in connections:
                self._sockets.pop(each, None)
