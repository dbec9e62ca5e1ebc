"""The client for programs that block until the answer arrives."""

from __future__ import annotations

import functools
import os
from collections.abc import Callable, Iterable, Iterator, Mapping
from types import TracebackType
from typing import Any

from paxledger.chain import Block
from paxledger.client import transactions
from paxledger.client.coordination import Coordinates
from paxledger.client.futures import PendingFutures
from paxledger.client.many_keys import HistoryCursor
from paxledger.client.operations import Blocking
from paxledger.client.transactions import Transaction
from paxledger.codecs import Codec
from paxledger.coordination.holds import Held
from paxledger.keys.block_reader import BlockReader
from paxledger.keys.entries import Change, Entry
from paxledger.transport.calls import Key, T, missing
from paxledger.transport.connection import Connection

__all__ = ["Client", "PendingFutures"]


class Client(Blocking, Coordinates):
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
        start: Key | None = None,
        stop: Key | None = None,
        reverse: bool = False,
        limit: int | None = None,
        keys_only: bool = False,
        revision: int | None = None,
        verify: bool = False,
        consistency: str = "linearizable",
        node: int | None = None,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> Iterator[Entry]:
        """Yield all entries whose keys begin with `prefix`, in the order of the keys' bytes.

        All entries are of one state, however slowly they are consumed: the client fetches further
        pages in the background, and keeps what exceeds 16 MiB in a temporary file.

        Args:
            prefix: Of the keys, which are returned as `bytes` if it is `bytes`, else as `str`.
            start: Only keys from this one on.
            stop: Only keys below this one.
            reverse: The last key first.
            limit: At most so many entries.
            keys_only: Fetch no values.
            revision: The state at this revision. It must be recent: a node keeps the changes of
                ten minutes, but at most 32 MiB of old entries. Else it raises Pruned.
            verify: Demand a proof that the entries are right and that none is missing. Such a
                scan fetches all before it yields, and takes neither `reverse` nor `revision`.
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
            start=start,
            stop=stop,
            reverse=reverse,
            limit=limit,
            keys_only=keys_only,
            revision=revision,
            verify=verify,
            consistency=consistency,
            node=node,
            codec=codec,
            timeout=timeout,
        )
        while True:
            if not pages.spool.is_ready(False):
                self._await_page(pages)
            if (page := pages.spool.pop()) is None:
                return
            yield from pages.entries(page)

    def history(
        self,
        key: Key | None = None,
        *,
        prefix: Key | None = None,
        revision: int | None = None,
        after: int = 0,
        limit: int | None = None,
        node: int | None = None,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> Iterator[Change]:
        """Yield the puts and deletes of a key that took effect, the newest first.

        Args:
            key: It need not exist any more.
            prefix: Instead: of all keys that begin with this.
            revision: Only changes up to this revision.
            after: Only changes above this revision.
            limit: At most so many.
            node: See `get`.
            codec: See `get`.
            timeout: Seconds for each page.

        Raises:
            Pruned: After the last change that is kept, if older ones could be missing.

        Example:
            >>> _ = db.put("timeout", "30"), db.put("timeout", "5")
            >>> [change.value for change in db.history("timeout")]
            [b'5', b'30']
        """
        cursor = HistoryCursor(key, prefix, revision, after, limit)
        while cursor.left:
            yield from self._history_page(cursor, node, codec, timeout)

    def transact(
        self,
        function: Callable[[Transaction], T],
        *,
        retry_for: float = 30.0,
        guard: Held | None = None,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> T:
        """Run a function as a serializable transaction, and return what it returns.

        It runs again, after a growing random pause, if somebody changed what it read or added a key
        to a range that it scanned. So it should have no other effects. If it raises, nothing is
        written.

        Args:
            function: Gets a `Transaction`.
            retry_for: Seconds after which it starts no further attempt.
            guard: Commit only while this lock is held; else raise LockLost.
            codec: Instead of the client's.
            timeout: Seconds for each request.

        Raises:
            Conflict: No attempt succeeded in that time.
            Error: See `commit`.

        Example:
            >>> def increment(txn):
            ...     txn.put("visits", txn.get("visits", 0) + 1)
            ...     return txn.get("visits")
            >>> db.transact(increment, codec="json")
            1
        """
        return transactions.run(self, function, self._choose(codec), timeout, retry_for, guard)

    def chain(
        self,
        first: int | None = None,
        last: int | None = None,
        *,
        node: int | None = None,
        timeout: float | None = None,
    ) -> Iterator[Block]:
        """Yield the blocks of the chain, each verified by itself and against the one before.

        It has every write that was acknowledged before. If no majority can confirm that, it is the
        chain that a node has; without `node`, a warning is logged then.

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
            page = self._chain_page(reader.next, node=node, timeout=timeout, fresh=reader.fresh)
            yield from reader.take(page)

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
        at most 250 ms for the cluster to revoke its leases and locks, and to close the session.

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
