"""What clients do during an experiment."""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Sequence
from functools import cached_property
from itertools import accumulate
from numbers import Integral
from random import Random
from typing import Any, Literal, NamedTuple

from pydantic import BaseModel, ConfigDict, Field, field_validator


class Operation(NamedTuple):
    """One request of a client, or several that are timed together.

    Attributes:
        kind: "watch" puts the key, and waits until a watch has seen that. "lease" puts it with a
            lease, and revokes that. "lock" takes the lock of this name, makes a guarded put, and
            releases it. "message" publishes to the topic of this name, and takes and acknowledges
            one message as a member of a group.
        key: The key, or the name of a lock or a topic.
        value: The value of a put or a message.
    """

    kind: Literal["get", "put", "delete", "watch", "lease", "lock", "message"]
    key: str
    value: str | bytes = b""


class Workload(BaseModel):
    """Reads and writes of random keys.

    With `rate`, requests start at fixed times, and each latency counts from the time at which the
    request was due: a stall of the database shows in full. Without it, `concurrency` clients each
    send the next request when the last one was answered, which measures the throughput.

    For other requests, subclass it and override `operation`.

    Attributes:
        name: Tells several workloads apart in the result.
        rate: Requests per second.
        concurrency: Clients, if there is no `rate`.
        reads: The share of reads, 0 to 1.
        writes: The kind of the other operations; see `Operation`.
        keys: The number of keys.
        distribution: "zipf" asks for a few keys most of the time.
        value_bytes: The size of each value.
        prefix: What each key starts with.
        consistency: The consistency of the reads: "linearizable", "local" or "ledger".
        nodes: The nodes that the clients know: an id, a site, or a list of them. None for all.
        timeout: Seconds after which a request fails.

    Example:
        >>> Workload(rate=100, reads=0).operation(Random(1)).kind
        'put'
    """

    model_config = ConfigDict(extra="forbid", frozen=True)

    name: str = "workload"
    rate: float | None = Field(default=None, gt=0, le=100_000)
    concurrency: int = Field(default=16, ge=1, le=1024)
    reads: float = Field(default=0.5, ge=0, le=1)
    writes: Literal["put", "watch", "lease", "lock", "message"] = "put"
    keys: int = Field(default=1000, ge=1, le=1_000_000)
    distribution: Literal["uniform", "zipf"] = "uniform"
    value_bytes: int = Field(default=64, ge=0, le=2 << 20)
    prefix: str = "key-"
    consistency: Literal["linearizable", "local", "ledger"] = "linearizable"
    nodes: Sequence[int | str] | None = Field(default=None, min_length=1)
    timeout: float = Field(default=5.0, gt=0, le=3600)

    @field_validator("nodes", mode="before")
    @classmethod
    def _as_tuple(cls, nodes: Any) -> Any:
        names = [nodes] if isinstance(nodes, str | Integral) else nodes
        if isinstance(nodes, bool) or not isinstance(names, Iterable):
            return nodes
        return tuple(int(each) if str(each).isdecimal() else each for each in names)

    def operation(self, random: Random) -> Operation:
        """Return the next request. All randomness must come from `random`."""
        key = self.key(self._draw(random))
        if random.random() < self.reads:
            return Operation("get", key)
        return Operation(self.writes, key, self.value(random))

    def initial(self, random: Random) -> Iterator[Operation]:
        """Yield what is written before the experiment starts, so that reads find something."""
        if self.reads:
            for number in range(self.keys):
                yield Operation("put", self.key(number), self.value(random))

    def key(self, number: int) -> str:
        """Return the name of a key, given its number."""
        return f"{self.prefix}{number}"

    def value(self, random: Random) -> bytes:
        """Return a value to write."""
        return random.randbytes(self.value_bytes)

    def _draw(self, random: Random) -> int:
        if self.distribution == "uniform":
            return random.randrange(self.keys)
        return random.choices(range(self.keys), cum_weights=self._zipf)[0]

    @cached_property
    def _zipf(self) -> list[float]:
        return list(accumulate(1 / rank for rank in range(1, self.keys + 1)))


class _Phonebook(Workload):
    name: str = "phonebook"

    def key(self, number: int) -> str:
        # The factor has no divisor in common with the modulus, so that no two ids are equal.
        return f"{1_000_000 + number * 5_714_581 % 9_000_000}_netid"

    def value(self, random: Random) -> bytes:
        area = random.randrange(200, 1000)
        office = random.randrange(1000)
        line = random.random()
        number = f"({area}) {office:03}-{int(line * 10_000):04}"
        return json.dumps({"phone_number": number}).encode()


def phonebook(people: int = 500, **settings: Any) -> Workload:
    """Return a workload that looks up and changes phone numbers, stored as JSON.

    Args:
        people: How many there are.
        **settings: See `Workload`.

    Example:
        >>> next(phonebook(rate=500).initial(Random(1)))
        Operation(kind='put', key='1000000_netid', value=b'{"phone_number": "(337) 582-8474"}')
    """
    return _Phonebook(keys=people, **settings)
