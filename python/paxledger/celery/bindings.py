"""The bindings of exchanges to queues.

They are kept in the cluster, because a sender need not know the queues that its message reaches.
Celery's default routing names a queue directly, and reads none of them.
"""

from __future__ import annotations

from typing import NamedTuple
from urllib.parse import unquote

from paxledger.celery.store import Store


class Binding(NamedTuple):
    """A rule that routes messages.

    A fanout exchange has a single stored binding without a queue, which tells senders its type.

    Attributes:
        type: The type of the exchange: "direct", "topic" or "fanout".
    """

    exchange: str
    queue: str
    routing_key: str
    type: str

    def matches(self, routing_key: str) -> bool:
        """Return whether the queue gets a message with this routing key."""
        if self.type == "topic":
            return _matches_words(self.routing_key.split("."), routing_key.split("."))
        return self.type == "fanout" or routing_key == self.routing_key

    def save(self, store: Store) -> None:
        """Store it, unless it is stored."""
        if store.call(store.db.get, self._key(store)) != self.type.encode():
            store.call(store.db.put, self._key(store), self.type)

    def delete(self, store: Store) -> None:
        """Remove it from the cluster."""
        store.call(store.db.delete, self._key(store))

    def _key(self, store: Store) -> str:
        return store.key("binding", self.exchange, self.queue, self.routing_key)


def read_bindings(
    store: Store, exchange: str | None = None, timeout: float | None = None
) -> list[Binding]:
    """Return the stored bindings of one exchange, or of all."""
    root = store.key("binding", "")
    prefix = root if exchange is None else store.key("binding", exchange, "")
    bindings = []
    for entry in store.call(lambda: list(store.db.scan(prefix, timeout=timeout))):
        names = str(entry.key).removeprefix(root).split("/")
        bindings.append(Binding._make([*map(unquote, names), entry.value.decode()]))
    return bindings


def _matches_words(pattern: list[str], words: list[str]) -> bool:
    """Match as AMQP does: "*" stands for one word, and "#" for any number of words."""
    ends = {0}  # The pattern so far can cover each of these numbers of words.
    for wanted in pattern:
        if wanted == "#" and ends:
            ends = set(range(min(ends), len(words) + 1))
        else:
            ends = {end + 1 for end in ends if end < len(words) and wanted in ("*", words[end])}
    return len(words) in ends
