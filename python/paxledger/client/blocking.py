"""The client for programs that block until the answer arrives."""

from __future__ import annotations

import functools
from collections.abc import Callable, Iterable
from typing import Any

from paxledger.client import transactions
from paxledger.client.base import BaseClient
from paxledger.client.futures import PendingFutures
from paxledger.client.past import Past
from paxledger.client.transactions import Transaction
from paxledger.codecs import Codec
from paxledger.coordination.caches import MAX_AGE_S, Cache
from paxledger.coordination.holds import ENCLOSING, Guard, Ttl, guards_of
from paxledger.coordination.inboxes import Inbox
from paxledger.coordination.leases import Lease
from paxledger.coordination.locks import Election, Lock
from paxledger.coordination.readers import Query, Reader, beginning_of
from paxledger.coordination.subscriptions import Subscription
from paxledger.coordination.topics import Topic
from paxledger.coordination.watches import Watch, WatchArguments
from paxledger.transport.arguments import Key, Moment, missing
from paxledger.transport.calls import T
from paxledger.transport.pending_writes import raise_unseen
from paxledger.transport.styles import Blocking


class Client(BaseClient):
    """A client of a cluster.

    Any number of threads may use it at once. Ctrl-C ends every wait; the request continues, so the
    outcome of a write is then unknown. In a fork it connects again; locks, leases, watches and
    subscriptions stay the parent's.

    After gevent's monkey patching, its calls and waits yield to other greenlets.

    It also works like a dictionary: `db[key]`, `db[key] = value`, `del db[key]`, `key in db`.

    Keys are `str`, stored as UTF-8, or `bytes`.

    Example:
        >>> with paxledger.Client(db.endpoints) as other:
        ...     revision = other.put("alice", "555-0100")
        ...     other.get("alice")
        b'555-0100'
    """

    _style = Blocking()
    # Without this, `for key in db` would ask for the keys 0, 1, 2, …
    __iter__ = None

    @functools.cached_property
    def futures(self) -> PendingFutures:
        """The same operations as `concurrent.futures.Future`.

        Example:
            >>> db.futures.put("k", "v").result() > 0
            True
        """
        return PendingFutures(self._connection, self._codec)

    def transact(
        self,
        function: Callable[[Transaction], T],
        *,
        retry_for: float = 30.0,
        guard: Guard = ENCLOSING,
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
            guard: See `put`.
            codec: Overrides the client's codec.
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
        guards = guards_of(self, guard)
        return transactions.run(self, function, self._choose(codec), timeout, retry_for, guards)

    def as_of(self, when: Moment, *, timeout: float | None = None) -> Past:
        """Return the data as it was, with `get`, `entry`, `get_many`, `scan` and `count`.

        Args:
            when: A revision, a `datetime`, or a text such as `"10m ago"`. A future time is now.
            timeout: Seconds to find its revision.

        Raises:
            Pruned: No node has the history that far back.
            BadRequest: The revision is in the future.

        Example:
            >>> good = db.put("mode", "safe")
            >>> _ = db.delete("mode")
            >>> [entry.value for entry in db.as_of(good).scan("mode")]
            [b'safe']
        """
        past = Past(self, when, timeout)
        past._resolve_revision()
        return past

    def watch(
        self,
        prefix: Key = "",
        *,
        key: Key | None = None,
        keys: Iterable[Key] | None = None,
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
            prefix: What the keys begin with; see `scan`.
            key: Watch only this key, instead of a prefix.
            keys: Watch only these keys. The nodes also send the changes of the keys between them.
            start: Only keys from this one on.
            stop: Only keys below this one.
            after: Begin after this revision, as far back as the ledger is kept.
            initial: Begin with the present keys, as puts. It excludes `after`.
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
        named = prefix, key, start, stop
        arguments = WatchArguments(*named, after, initial, previous, node, codec, timeout, keys)
        return Watch(self, arguments)

    def inbox(self, *, prefetch: int | None = None) -> Inbox:
        """Return an inbox, which reads several subscriptions and watches in one thread.

        Args:
            prefetch: The most unsettled messages of all its groups together.

        Example:
            >>> db.inbox(prefetch=10).fetch(timeout=0)
            []
        """
        return Inbox(self, prefetch)

    def cache(
        self,
        prefix: Key = "",
        *,
        max_age: float | None = MAX_AGE_S,
        codec: str | Codec | None = None,
        timeout: float | None = None,
    ) -> Cache:
        """Return the keys that begin with `prefix` as a mapping that follows their changes.

        Reading it sends no request. In an outage it keeps the last values, and then catches up.

        Args:
            prefix: What the keys begin with; see `scan`.
            max_age: Reads raise NoQuorum while no node has confirmed the values for this many
                seconds, 1 to 86,400. With None, they return the last values through any outage.
            codec: See `get`.
            timeout: Seconds for loading the keys.

        Example:
            >>> with db.cache("flags/") as flags:
            ...     flags.get("flags/dark-mode", False)
            False
        """
        cache = Cache(self, prefix, max_age, codec, timeout)
        cache._load()
        return cache

    def lease(self, ttl: Ttl = 10, *, timeout: float | None = None) -> Lease:
        """Return a lease that is renewed in the background, for `put(lease=)`.

        Args:
            ttl: Seconds from the last renewal until its keys are deleted; 0.1 to 365 days.
            timeout: Seconds; by default the client's.

        Example:
            >>> db.lease(ttl=10).revoke()
        """
        return Lease(self, ttl, timeout)

    def lock(self, name: Key, ttl: Ttl = 10, *, timeout: float | None = None) -> Lock:
        """Return a lock, for `with`. Clients get it in the order in which they ask.

        Args:
            name: Its keys begin with this and "#lock/".
            ttl: Seconds from the death of its holder until others can get it.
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

    def subscribe(
        self,
        prefix: Key = "",
        *,
        since: Moment | None = None,
        new: bool = False,
        codec: str | Codec | None = None,
    ) -> Subscription:
        """Return the messages of all topics whose names begin with `prefix`, in one order.

        It also covers topics that are made later. `since` and `new` are as in `Topic.subscribe`.

        Example:
            >>> _ = db.topic("sensors/roof").publish("21.5")
            >>> message = db.subscribe("sensors/").next(timeout=5)
            >>> message.topic, message.value
            ('sensors/roof', b'21.5')
        """
        reader = Reader(self, Query(prefix, True, beginning_of(new, since)))
        subscription = Subscription(self, prefix, self._choose(codec), reader)
        subscription._begin()
        return subscription

    def __getitem__(self, key: Key) -> Any:
        return self.entry(key).value

    def __setitem__(self, key: Key, value: Any) -> None:
        self.put(key, value)

    def __delitem__(self, key: Key) -> None:
        if not self.delete(key):
            raise missing(key)

    def __contains__(self, key: Key) -> bool:
        return self.get(key, codec="bytes") is not None

    def close(self) -> None:
        """Wait for the writes of `futures`, and close the connection. Closing twice does nothing.

        Each write takes at most its timeout. Reads, and the calls of other threads, end with
        ShuttingDown, or with Timeout if a write was already sent. It then waits at most 250 ms for
        the cluster to revoke its leases and locks, and to close the session.

        Raises:
            Error: That of the first failed write whose future nobody has read.

        Example:
            >>> other = paxledger.Client(db.endpoints)
            >>> other.close()
            >>> other.closed
            True
        """
        raise_unseen(self._close())

    def _close(self) -> BaseException | None:
        """Close the connection after the pending writes, and return their first unseen failure."""
        if self.closed:
            self._connection.close()  # Another thread may not have finished closing.
            return None
        try:
            self._connection.writes.wait()
            return self._connection.writes.take_unseen_failure()
        finally:
            self._connection.close()

    def __enter__(self) -> Client:
        self._core.check()
        return self

    def __exit__(self, kind: object, ending: BaseException | None, trace: object) -> None:
        raise_unseen(self._close(), ending)
