"""The methods of clients that return watches, leases, locks, elections and topics."""

from __future__ import annotations

from paxledger.codecs import Codec
from paxledger.coordination.holds import Ttl
from paxledger.coordination.leases import AsyncLease, Lease
from paxledger.coordination.locks import AsyncElection, AsyncLock, Election, Lock
from paxledger.coordination.topics import AsyncTopic, Topic
from paxledger.coordination.watches import AsyncWatch, Watch, WatchArguments
from paxledger.transport.calls import Caller, Key


class Coordinates(Caller):
    """Those of `Client`."""

    def watch(
        self,
        prefix: Key = "",
        *,
        key: Key | None = None,
        start: Key | None = None,
        stop: Key | None = None,
        after: int | None = None,
        initial: bool = False,
        previous: bool = False,
        node: int | None = None,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> Watch:
        """Follow the keys that begin with `prefix`: every change, once and in order.

        No change after it returns is missed, whichever nodes fail, and however slowly it is read.

        Args:
            prefix: Of the keys, as for `scan`.
            key: Instead: only this key.
            start: Only keys from this one on.
            stop: Only keys below this one.
            after: Begin after this revision, as far back as the ledger is kept.
            initial: Instead: begin with the present keys, as puts.
            previous: Give each change the entry that it replaces.
            node: See `get`.
            codec: See `get`.
            timeout: Seconds for the start.

        Raises:
            Pruned: No node has the changes after that revision.
            BadRequest: That revision is in the future.

        Example:
            >>> _ = db.put("config/timeout", "30")
            >>> next(db.watch("config/", initial=True)).value
            b'30'
        """
        keys = prefix, key, start, stop
        return Watch(self, WatchArguments(*keys, after, initial, previous, node, codec, timeout))

    def lease(self, ttl: Ttl = 10, *, timeout: float | None = None) -> Lease:
        """Return a lease that is renewed in the background, for `put(lease=)`.

        Args:
            ttl: Its keys are deleted so many seconds after the last renewal; 0.1 to 365 days.
            timeout: Seconds; by default the client's.

        Example:
            >>> db.lease(ttl=10).revoke()
        """
        return Lease(self, ttl, timeout)

    def lock(self, name: Key, ttl: Ttl = 10, *, timeout: float | None = None) -> Lock:
        """Return a lock, for `with`. Clients get it in the order in which they ask.

        Args:
            name: Its keys begin with this and "#lock/".
            ttl: Others get it so many seconds after its holder has died.
            timeout: Seconds after which `with` raises Timeout; by default it waits for ever.

        Example:
            >>> with db.lock("nightly", ttl=10) as lock:
            ...     lock.held
            True
        """
        return Lock(self, name, ttl, timeout)

    def election(self, name: Key, ttl: Ttl = 10, *, codec: str | Codec | None = None) -> Election:
        """Return an election: the lock of this name, whose holder tells who it is.

        Example:
            >>> db.election("scheduler").leader()
        """
        return Election(self, name, ttl, codec)

    def topic(self, name: Key, *, codec: str | Codec | None = None) -> Topic:
        """Return a topic. Its keys begin with `name` and "#topic/".

        Example:
            >>> db.topic("events").publish("hello") > 0
            True
        """
        return Topic(self, name, codec)


class CoordinatesAsync(Caller):
    """Those of `AsyncClient`. They are no coroutines."""

    def watch(
        self,
        prefix: Key = "",
        *,
        key: Key | None = None,
        start: Key | None = None,
        stop: Key | None = None,
        after: int | None = None,
        initial: bool = False,
        previous: bool = False,
        node: int | None = None,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> AsyncWatch:
        """Follow keys, with `async with` or `async for`; see `Client.watch`."""
        keys = prefix, key, start, stop
        arguments = WatchArguments(*keys, after, initial, previous, node, codec, timeout)
        return AsyncWatch(self, arguments)

    def lease(self, ttl: Ttl = 10, *, timeout: float | None = None) -> AsyncLease:
        """Return a lease, for `async with` or `await`; see `Client.lease`."""
        return AsyncLease(self, ttl, timeout)

    def lock(self, name: Key, ttl: Ttl = 10, *, timeout: float | None = None) -> AsyncLock:
        """Return a lock, for `async with`; see `Client.lock`."""
        return AsyncLock(self, name, ttl, timeout)

    def election(
        self, name: Key, ttl: Ttl = 10, *, codec: str | Codec | None = None
    ) -> AsyncElection:
        """Return an election; see `Client.election`."""
        return AsyncElection(self, name, ttl, codec)

    def topic(self, name: Key, *, codec: str | Codec | None = None) -> AsyncTopic:
        """Return a topic; see `Client.topic`."""
        return AsyncTopic(self, name, codec)
