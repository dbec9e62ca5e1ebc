"""Workloads of the first release. They are plain classes, and draw what they drew from a seed."""

# ruff: noqa: D102  (the guide to old programs names the successors)

from __future__ import annotations

import bisect
from collections.abc import Callable, Iterator, Sequence
from itertools import accumulate
from random import Random
from typing import Any

from paxledger.codecs import Codec, find_codec
from paxledger.compat.lab_schedule import number, word
from paxledger.compat.renamed import OldNames, warn
from paxledger.lab.experiments.workload import Operation, Workload
from paxledger.transport.connection import whole

KINDS = ("get", "put", "delete", "compare_and_put")
_CONSISTENCIES = ("linearizable", "local", "ledger")
_KEYS_MAX = 1_000_000
_OPERATION_DEFAULTS: dict[str, Any] = {"revision": 0, "consistency": "linearizable", "node": None}
_WORKLOAD_DEFAULTS: dict[str, Any] = {"codec": "bytes", "outstanding_max": 4096}

OPERATION = OldNames("Operation")
WORKLOAD = OldNames("Workload", deadline="timeout", next_operation="operation")

for _table, _successor, _defaults in (
    (OPERATION, "Workload(consistency=, nodes=)", _OPERATION_DEFAULTS),
    (WORKLOAD, "a Workload without it", _WORKLOAD_DEFAULTS),
):
    for _name, _value in _defaults.items():
        _table.add(_successor, property, name=_name)(lambda _, value=_value: value)
WORKLOAD.add("model_dump()", name="describe")(lambda self: self.model_dump(mode="json"))
WORKLOAD.add("a new Workload for each run", name="begin")(lambda self: None)


class OldOperation(Operation):
    """An operation with `revision`, `consistency` and `node`."""

    def __eq__(self, other: object) -> bool:
        mine, theirs = (getattr(each, "__dict__", _OPERATION_DEFAULTS) for each in (self, other))
        return tuple.__eq__(self, other) is True and mine == theirs

    def __ne__(self, other: object) -> bool:
        return not self == other

    __hash__ = tuple.__hash__


def _operation(
    kind: str,
    key: str,
    value: Any = None,
    revision: int = 0,
    consistency: str = "linearizable",
    node: int | None = None,
) -> OldOperation:
    made = tuple.__new__(OldOperation, (word(kind, "kind", KINDS), key, value))
    word(consistency, "consistency", _CONSISTENCIES)
    node = None if node is None else whole(node, "node", 1, 1 << 16)
    vars(made).update(revision=revision, consistency=consistency, node=node)
    return made


def operation(_: object, cls: type, /, *args: Any, **kwargs: Any) -> OldOperation:
    """Serve `Operation` with more than a kind, a key and a value."""
    warn("Operation(revision=, consistency=, node=)", "Workload(consistency=, nodes=)")
    return _operation(*args, **kwargs)


class Keys:
    """Draws keys: "uniform", "zipf" or "sequential"."""

    def __init__(
        self, names: Sequence[str], distribution: str = "uniform", skew: float = 0.99
    ) -> None:
        whole(len(names), "number of keys", 1, _KEYS_MAX)
        number(skew, "skew", 1e-9, 10)
        self.names = names
        self._distribution = word(distribution, "distribution", ("uniform", "zipf", "sequential"))
        ranks = range(1, len(names) + 1) if distribution == "zipf" else ()
        self._weights = list(accumulate(1 / rank**skew for rank in ranks))
        self._drawn = 0

    def begin(self) -> None:
        self._drawn = 0

    def draw(self, random: Random) -> str:
        if self._distribution == "uniform":
            return self.names[int(random.random() * len(self.names))]
        if self._distribution == "zipf":
            return self.names[bisect.bisect(self._weights, random.random() * self._weights[-1])]
        self._drawn += 1
        return self.names[(self._drawn - 1) % len(self.names)]


class OldWorkload:
    """The base of all workloads that have `next_operation`."""

    _model = Workload  # for `isinstance`

    def __init__(
        self,
        *,
        rate: float | None = None,
        concurrency: int | None = None,
        outstanding_max: int | None = None,
        nodes: Sequence[int] | None = None,
        deadline: float = 5.0,
        name: str | None = None,
        codec: str | Codec = "bytes",
    ) -> None:
        if (outstanding_max if rate is None else concurrency) is not None:
            raise ValueError("give either concurrency=, or rate= and perhaps outstanding_max=")
        if rate is not None:
            number(rate, "rate", 1e-9, 1e6)
        self.rate = rate
        self.concurrency = whole(
            16 if concurrency is None else concurrency, "concurrency", 1, 65536
        )
        most = 4096 if outstanding_max is None else outstanding_max
        self.outstanding_max = whole(most, "outstanding_max", 1, 65536)
        self.nodes = None if nodes is None else tuple(whole(n, "node", 1, 1 << 16) for n in nodes)
        if self.nodes == ():
            raise ValueError("invalid nodes: must not be empty; leave it out to ask all nodes")
        self.deadline = number(deadline, "deadline", 1e-9, 3600)
        self.name = name or type(self).__name__.lower()
        self.codec = codec
        find_codec(codec)

    def begin(self) -> None:
        pass

    def next_operation(self, random: Random) -> Operation:
        raise NotImplementedError(f"{type(self).__name__} must define next_operation(random)")

    def initial(self, random: Random) -> Iterator[Operation]:
        return iter(())

    def describe(self) -> dict[str, Any]:
        return {
            "kind": type(self).__name__,
            "name": self.name,
            "rate": self.rate,
            "concurrency": self.concurrency if self.rate is None else None,
            "outstanding_max": self.concurrency if self.rate is None else self.outstanding_max,
            "nodes": self.nodes and list(self.nodes),
            "deadline": self.deadline,
            "codec": self.codec if isinstance(self.codec, str) else type(self.codec).__name__,
        }

    def __getattr__(self, name: str) -> Any:
        if name in ("timeout", "operation"):  # what `lab.run` asks for
            raise AttributeError(
                f"{type(self).__name__} runs only in an Experiment; lab.run takes a Workload"
            )
        return object.__getattribute__(self, name)

    def __repr__(self) -> str:
        pace = f"concurrency={self.concurrency}" if self.rate is None else f"rate={self.rate:g}"
        nodes = "" if self.nodes is None else f", nodes={list(self.nodes)}"
        return f"{type(self).__name__}({pace}{nodes})"


def subclass(name: str, bases: tuple[type, ...], members: dict[str, Any]) -> type | None:
    """Make a class that derives from `Workload` and has `next_operation`; None for other ones."""
    warn("Workload.next_operation", "operation")
    if Workload not in bases:
        return None
    return type(
        name, tuple(OldWorkload if each is Workload else each for each in bases), dict(members)
    )


def initialize(current: Callable[..., None], workload: Any, /, **settings: Any) -> None:
    """Serve `Workload(deadline=, codec=, outstanding_max=)`, unless a subclass has such fields."""
    if isinstance(workload, OldWorkload):  # Workload.__init__(self, …)
        OldWorkload.__init__(workload, **settings)
        return
    names = {"deadline", *_WORKLOAD_DEFAULTS} - type(workload).model_fields.keys()
    if workload.model_config.get("extra") != "forbid":
        names = set()
    old = {name: settings.pop(name) for name in names if name in settings}
    for name in old:
        warn(f"Workload({name}=)", WORKLOAD.successors[name])
    current(workload, **settings, **({"timeout": old.pop("deadline")} if "deadline" in old else {}))
    vars(workload).update(old)


class Mixed(OldWorkload):
    """Gets, puts and deletes of random keys."""

    def __init__(
        self,
        *,
        reads: float = 0.5,
        deletes: float = 0.0,
        keys: int = 1000,
        distribution: str = "uniform",
        skew: float = 0.99,
        value_bytes: int = 64,
        consistency: str = "linearizable",
        node: int | None = None,
        fill: bool = True,
        prefix: str = "key-",
        **pace: Any,
    ) -> None:
        super().__init__(**pace)
        self.reads = number(reads, "reads", 0, 1)
        self.deletes = number(deletes, "deletes", 0, 1)
        number(reads + deletes, "sum of reads and deletes", 0, 1)
        self.value_bytes = whole(value_bytes, "value_bytes", 0, 1 << 20)
        self.consistency = word(consistency, "consistency", _CONSISTENCIES)
        self.node = None if node is None else whole(node, "node", 1, 1 << 16)
        self.fill = fill
        self.skew = skew
        self.distribution = distribution
        self.keys = Keys(self._names(prefix, whole(keys, "keys", 1, _KEYS_MAX)), distribution, skew)

    def _names(self, prefix: str, count: int) -> list[str]:
        return [f"{prefix}{each}" for each in range(count)]

    def begin(self) -> None:
        self.keys.begin()

    def make_value(self, random: Random) -> Any:
        return random.randbytes(self.value_bytes)

    def next_operation(self, random: Random) -> Operation:
        share, key = random.random(), self.keys.draw(random)
        if share < self.reads:
            return _operation("get", key, consistency=self.consistency, node=self.node)
        if share < self.reads + self.deletes:
            return _operation("delete", key)
        return _operation("put", key, self.make_value(random))

    def initial(self, random: Random) -> Iterator[Operation]:
        for key in self.keys.names if self.fill else ():
            yield _operation("put", key, self.make_value(random))

    def describe(self) -> dict[str, Any]:
        names = "reads deletes distribution value_bytes consistency node fill".split()
        skew = self.skew if self.distribution == "zipf" else None
        settings = {name: getattr(self, name) for name in names}
        return {**super().describe(), **settings, "keys": len(self.keys.names), "skew": skew}


class Puts(Mixed):
    """Puts of random keys."""

    def __init__(self, **settings: Any) -> None:
        super().__init__(**{"reads": 0.0, "fill": False, **settings})


class Phonebook(Mixed):
    """Random net ids, each with a phone number, as JSON."""

    def __init__(self, *, people: int = 500, seed: int = 1, **settings: Any) -> None:
        self._seed = seed
        super().__init__(**{"keys": people, "codec": "json", **settings})

    def _names(self, prefix: str, count: int) -> list[str]:
        return [f"{each}_netid" for each in Random(self._seed).sample(range(10**6, 10**7), count)]

    def make_value(self, random: Random) -> Any:
        area, office = random.randrange(200, 1000), random.randrange(1000)
        return {"phone_number": f"({area}) {office:03}-{random.randrange(10_000):04}"}
