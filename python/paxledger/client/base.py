"""What `Client` and `AsyncClient` share beyond single requests."""

from __future__ import annotations

import os
from collections.abc import Iterable, Mapping
from functools import partial

from paxledger.chain import Block
from paxledger.client.backup import BackupCalls
from paxledger.client.history import HistoryCalls
from paxledger.codecs import Codec
from paxledger.errors import BadRequest
from paxledger.keys.block_reader import BlockReader, ChainPage
from paxledger.keys.entries import Entry
from paxledger.keys.pages import Pages
from paxledger.transport.arguments import Key, key_bytes, key_range, limit_of, mode_of, revision_of
from paxledger.transport.calls import Caller, Outcome
from paxledger.transport.connection import Connection
from paxledger.transport.styles import streams
from paxledger.transport.waits import Items, Stream, Wait


class BaseClient(HistoryCalls, BackupCalls):
    """A connection of its own, and the reads that come in pages."""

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
        balance: bool = True,
        watch_failover: float = 3.0,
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
            balance: Use a random one of the nearest nodes, and move to a near leader when busy.
                With False, the nodes are asked in the order of the list or the file.
            watch_failover: Seconds within which a watch leaves a silent node, 3 to 600. More
                make an idle watch cheaper.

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
                balance=balance,
                watch_failover=watch_failover,
            ),
            codec,
        )

    @property
    def _client(self) -> Caller:
        return self

    @streams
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
    ) -> Stream[Entry]:
        """Yield all entries whose keys begin with `prefix`, in the order of the keys' bytes.

        All entries are of one state, however slowly they are consumed: the client fetches further
        pages in the background, and keeps what exceeds 16 MiB in a temporary file.

        Args:
            prefix: What the keys begin with. They are returned as `bytes` if it is `bytes`, and
                otherwise as `str`.
            start: Only keys from this one on.
            stop: Only keys below this one.
            reverse: The last key first.
            limit: The maximum number of entries.
            keys_only: Fetch no values.
            revision: The state at this revision, as far back as the ledger is kept; see `as_of`.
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
        if consistency == "ledger":
            raise BadRequest("a scan is 'linearizable' or 'local', not 'ledger'")
        reader = None if keys_only else self._choose(codec)
        like = next((each for each in (prefix, start, stop) if each), prefix)

        def finish(outcome: Outcome) -> Pages:
            self._connection.spools.add(outcome.value)
            return Pages(outcome.value, outcome.revision, outcome.height, like, reader)

        keys = key_bytes(prefix), key_range(None, start, stop), mode_of(consistency, verify)
        query = *keys, limit_of(limit), bool(keys_only), bool(reverse), revision_of(revision)
        send = partial(self._core.scan, *query, bool(verify))
        pages = yield self._read_call("scan", prefix, send, finish, timeout, node)
        while True:
            if not pages.spool.is_ready():
                yield Wait(partial(pages.spool.when_ready, False))
            if (page := pages.spool.pop()) is None:
                return
            yield Items(pages.entries(page))

    @streams
    def chain(
        self,
        first: int | None = None,
        last: int | None = None,
        *,
        node: int | None = None,
        timeout: float | None = None,
    ) -> Stream[Block]:
        """Yield the blocks of the chain, each verified by itself and against the one before.

        It has every write that was acknowledged before. Only with `node` is it read even if no
        majority confirms that.

        Args:
            first: The first height; by default the oldest block that is not pruned.
            last: The last height; by default the head of the chain when reading begins.
            node: See `get`.
            timeout: Seconds for each page of blocks.

        Raises:
            NoQuorum: No majority confirms the chain, and no `node` is named.
            CorruptionError: A block is damaged, or does not link to the one before.
            Pruned: The node no longer has a block.

        Example:
            >>> _ = db.put("k", "v")
            >>> heights = [block.height for block in db.chain()]
            >>> heights == list(range(1, len(heights) + 1))
            True
        """

        def finish(outcome: Outcome) -> list[Block]:
            return reader.take(ChainPage(*outcome.value))

        reader = BlockReader(first, last, self._connection.genesis)
        while not reader.done:
            send = partial(self._core.chain, reader.next, reader.fresh)
            call = self._read_call(
                "chain", f"from height {reader.next}", send, finish, timeout, node
            )
            blocks = yield call
            yield Items(blocks)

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

    def __repr__(self) -> str:
        state = "closed" if self.closed else "open"
        return f"<paxledger.{type(self).__name__} of {', '.join(self.endpoints)}: {state}>"
