"""The client for programs that block until the answer arrives."""

from __future__ import annotations

import functools
import logging
import os
import select
import threading
import time
from collections.abc import Iterable, Iterator, Mapping
from concurrent.futures import Future
from types import TracebackType
from typing import Any

from paxledger import _core
from paxledger._connection import Connection
from paxledger.chain import Block
from paxledger.codecs import Codec
from paxledger.operations import (
    Blocking,
    BlockReader,
    Call,
    Entry,
    Futures,
    Key,
    T,
    missing,
)

_log = logging.getLogger("paxledger")
_FULL_S = 0.0005  # between two looks whether another request may be sent
_IDLE_S = 1.0  # The thread that completes futures ends after so long without work.


class PendingFutures(Futures):
    """The operations of a client as futures: `db.futures.put(...)` returns at once.

    Operations may overtake each other, also two writes of the same key; wait for the first where
    the order matters. A call blocks while 1,024 others are pending. All callbacks run on one
    thread, so a callback must not wait for another future.

    Example:
        >>> futures = [db.futures.put(f"k{i}", "v") for i in range(3)]
        >>> [future.result() > 0 for future in futures]
        [True, True, True]
    """

    def __init__(self, connection: Connection, codec: str | Codec) -> None:
        super().__init__(connection, codec)
        self._queue = _core.CompletionQueue()
        self._lock = threading.RLock()  # guards what follows
        self._pending: dict[int, tuple[Future[Any], Call[Any]]] = {}
        self._thread: threading.Thread | None = None

    def _run(self, call: Call[T]) -> Future[T]:
        self._connection.core.check()  # in a fork, the lock may be locked for ever
        future: Future[T] = Future()
        future.set_running_or_notify_cancel()
        # Ctrl-C could leave a condition variable locked. A callback must not wait for its thread.
        while (
            len(self._pending) >= self._connection.pending_max
            and threading.current_thread() is not self._thread
        ):
            time.sleep(_FULL_S)
        with self._lock:
            if self._thread is None:
                thread = threading.Thread(
                    target=self._complete, name="paxledger futures", daemon=True
                )
                thread.start()
                self._thread = thread
            self._pending[call.start(self._queue)] = (future, call)
        return future

    def _complete(self) -> None:
        """Complete futures until there are none for a while."""
        poll = select.poll()
        poll.register(self._queue.fileno(), select.POLLIN)
        while True:
            idle = not poll.poll(_IDLE_S * 1000)
            with self._lock:
                if idle and not self._pending:
                    self._thread = None
                    return
                # Ctrl-C may have kept a call from being remembered.
                ended = [
                    (*self._pending.pop(token), outcome)
                    for token, outcome in self._queue.drain()
                    if token in self._pending
                ]
            for future, call, outcome in ended:
                try:
                    call.complete(future, outcome)
                except BaseException:  # such as sys.exit() in a callback
                    _log.exception("a callback of a future raised")


class Client(Blocking):
    """A client of a cluster.

    Any number of threads may use it at once. Ctrl-C ends every wait; the request continues, so the
    outcome of a write is then unknown. A client belongs to the process that created it: in a fork,
    every use raises ForkedError.

    It also works like a dictionary: `db[key]`, `db[key] = value`, `del db[key]`, `key in db`.

    Keys are `str`, stored as UTF-8, or `bytes`.

    Example:
        >>> with paxledger.Client(db.endpoints) as other:
        ...     revision = other.put("alice", "555-0100")
        ...     other.get("alice")
        b'555-0100'
    """

    # Without this, `for key in db` would ask for the keys 0, 1, 2, …
    __iter__ = None

    def __init__(
        self,
        address: str | os.PathLike[str] | Iterable[str] | Mapping[int, str],
        *,
        codec: str | Codec = "bytes",
        timeout: float = 5.0,
        cluster: str | None = None,
        pending_max: int = 1024,
        keys: str | os.PathLike[str] | None = None,
        trust_file: str | os.PathLike[str] | None = None,
    ) -> None:
        """Create a client. It connects when it is first used.

        Args:
            address: One or more nodes, such as `"127.0.0.1:7101"`, separated by commas or in a
                list; or a cluster.yaml or a user's credentials file.
            codec: How values become bytes; see `paxledger.codecs`.
            timeout: Seconds for each operation.
            cluster: The cluster's name; nodes of another cluster then refuse.
            pending_max: Requests that may be pending at once; others wait for their turn.
            keys: A cluster.pub, with the keys that must have signed verified reads and receipts.
                By default the client trusts the keys that the nodes name on first use.
            trust_file: Where to remember keys and newest checkpoint for later clients.

        Raises:
            BadRequest: An address or an option is invalid.
            ConfigurationError: The cluster.yaml is invalid.
        """
        super().__init__(
            Connection(
                address,
                cluster=cluster,
                timeout=timeout,
                pending_max=pending_max,
                keys=keys,
                trust_file=trust_file,
            ),
            codec,
        )

    @functools.cached_property
    def futures(self) -> PendingFutures:
        """The same operations as `concurrent.futures.Future`.

        Example:
            >>> db.futures.put("k", "v").result() > 0
            True
        """
        return PendingFutures(self._connection, self._codec)

    def scan(
        self,
        prefix: Key = "",
        *,
        limit: int | None = None,
        verify: bool = False,
        consistency: str = "linearizable",
        node: int | None = None,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> Iterator[Entry]:
        """Yield all entries whose keys begin with `prefix`, in the order of the keys' bytes.

        All entries are of one state, however slowly they are consumed: the client fetches them
        before it yields the first one, and keeps what exceeds 16 MiB in a temporary file.

        Args:
            prefix: Of the keys, which are returned as `bytes` if it is `bytes`, else as `str`.
            limit: At most so many entries.
            verify: Demand a proof that the entries are right and that none is missing.
            consistency: `"linearizable"` or `"local"`; see `get`.
            node: See `get`.
            codec: See `get`.
            timeout: Seconds for each page.

        Example:
            >>> _ = db.put("a/1", "x")
            >>> [(entry.key, entry.value) for entry in db.scan("a/")]
            [('a/1', b'x')]
        """
        pages = self._scan(
            prefix,
            limit=limit,
            verify=verify,
            consistency=consistency,
            node=node,
            codec=codec,
            timeout=timeout,
        )
        for page in pages:
            yield from page

    def chain(
        self,
        first: int | None = None,
        last: int | None = None,
        *,
        node: int | None = None,
        timeout: float | None = None,
    ) -> Iterator[Block]:
        """Yield the blocks of the chain, each verified by itself and against the one before.

        Args:
            first: The first height; by default the oldest block that is not pruned.
            last: The last height; by default the head of the chain when reading begins.
            node: See `get`.
            timeout: Seconds for each page of blocks.

        Raises:
            CorruptionError: A block is damaged, or does not link to the one before.
            Pruned: The node no longer has a block.

        Example:
            >>> _ = db.put("k", "v")
            >>> heights = [block.height for block in db.chain()]
            >>> heights == list(range(1, len(heights) + 1))
            True
        """
        reader = BlockReader(first, last, self._connection.genesis)
        while not reader.done:
            yield from reader.take(self._chain_page(reader.next, node=node, timeout=timeout))

    def __getitem__(self, key: Key) -> Any:
        return self.entry(key).value

    def __setitem__(self, key: Key, value: Any) -> None:
        self.put(key, value)

    def __delitem__(self, key: Key) -> None:
        if not self.delete(key):
            raise missing(key)

    def __contains__(self, key: Key) -> bool:
        return self.get(key, codec="bytes") is not None

    @property
    def endpoints(self) -> list[str]:
        """The addresses of the nodes.

        Example:
            >>> db.endpoints[0].startswith("tcp://")
            True
        """
        return list(self._connection.endpoints)

    @property
    def closed(self) -> bool:
        """Whether `close` was called.

        Example:
            >>> db.closed
            False
        """
        return self._connection.closed

    def close(self) -> None:
        """Close the connection. Closing twice does nothing.

        Pending requests end with ShuttingDown, or with Timeout if a write was already sent. Waits
        at most 250 ms for the cluster to close the session.

        Example:
            >>> other = paxledger.Client(db.endpoints)
            >>> other.close()
            >>> other.closed
            True
        """
        self._connection.close()

    def __enter__(self) -> Client:
        self._connection.core.check()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        failure: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self.close()

    def __repr__(self) -> str:
        state = "closed" if self.closed else "open"
        return f"<paxledger.Client of {', '.join(self.endpoints)}: {state}>"
