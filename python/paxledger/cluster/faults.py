"""Faults that undo themselves."""

from __future__ import annotations

import weakref
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from paxledger.errors import BadRequest

Link = tuple[int, int]  # (from, to)
_DELAY_MS_MAX = 60_000.0


@dataclass(frozen=True)
class LinkEffect:
    """What happens to the messages of one direction of a link.

    Attributes:
        block: All messages are lost.
        drop: The probability that a message is lost.
        delay_ms: How much later each message arrives.
        jitter_ms: Up to how much more than that, uniformly.
        duplicate: The probability that a message arrives twice.
        reorder: The probability that a message is overtaken by the next one.
        drop_large: The probability that a message of more than `above_bytes` is lost.
        above_bytes: The size of the largest message that `drop_large` spares.

    Example:
        >>> with cluster.drop(1, 2, 0.25):
        ...     cluster.link_faults()[1, 2]
        drop 0.25
    """

    block: bool = False
    drop: float = 0.0
    delay_ms: float = 0.0
    jitter_ms: float = 0.0
    duplicate: float = 0.0
    reorder: float = 0.0
    drop_large: float = 0.0
    above_bytes: int = 0

    def __add__(self, other: LinkEffect) -> LinkEffect:
        """Return both together, as if each message met one after the other."""
        if self.drop_large and other.drop_large and self.above_bytes != other.above_bytes:
            raise BadRequest(
                f"the link already loses messages above {self.above_bytes} B; "
                f"undo that before it loses those above {other.above_bytes} B"
            )
        return LinkEffect(
            self.block or other.block,
            _either(self.drop, other.drop),
            min(self.delay_ms + other.delay_ms, _DELAY_MS_MAX),
            min(self.jitter_ms + other.jitter_ms, _DELAY_MS_MAX),
            _either(self.duplicate, other.duplicate),
            _either(self.reorder, other.reorder),
            _either(self.drop_large, other.drop_large),
            self.above_bytes if self.drop_large else other.above_bytes,
        )

    def __repr__(self) -> str:
        parts = [
            "cut" if self.block else "",
            f"drop {self.drop:.3g}" if self.drop else "",
            f"drop {self.drop_large:.3g} above {self.above_bytes} B" if self.drop_large else "",
            f"delay {self.delay_ms:g} ms" if self.delay_ms else "",
            f"jitter {self.jitter_ms:g} ms" if self.jitter_ms else "",
            f"duplicate {self.duplicate:.3g}" if self.duplicate else "",
            f"reorder {self.reorder:.3g}" if self.reorder else "",
        ]
        return ", ".join(filter(None, parts)) or "none"


def _either(p: float, q: float) -> float:
    """Return the probability of at least one of two independent events."""
    if p == 0 or q == 0:
        return p + q  # The formula below would add a rounding error.
    return 1 - (1 - p) * (1 - q)


class Fault:
    """A fault that was injected. A `with` block undoes it at the end.

    Undoing it leaves all other faults in place. Undoing it twice does nothing.

    Attributes:
        kind: The method that injected it, such as "kill" or "partition".
        text: The fault as in `paxledger fault`, such as "kill 3" or "cut 1 2".
        nodes: The nodes that it concerns; none for a fault of the ZeroMQ front.
        start: When it took effect: `time.monotonic()`, or the simulated time.
        end: When it was undone; None while it is in effect.

    Example:
        >>> with cluster.cut(1, 2) as fault:
        ...     fault, fault.active
        (<paxledger.Fault: cut 1 2>, True)
        >>> fault.active
        False
    """

    def __init__(
        self,
        cluster: Any,
        text: str,
        nodes: tuple[int, ...],
        links: Mapping[Link, LinkEffect],
        start: float,
    ) -> None:
        self.kind = text.partition(" ")[0]
        self.text = text
        self.nodes = nodes
        self.start = start
        self.end: float | None = None
        self._links = dict(links)
        self._is_of_front = not nodes and self.kind in ("kill", "pause", "stop")
        self._cluster = cluster  # a BaseCluster, whose module imports this one

    @property
    def active(self) -> bool:
        """Whether it is still in effect."""
        return self.end is None and self in self._cluster.faults()

    def undo(self) -> None:
        """Undo the fault.

        Raises:
            Error: A node does not obey, or does not start again. The fault stays in effect.
        """
        if self.end is None:
            self._cluster._undo(self)

    def _note_end(self, time: float) -> None:
        """Mark it as undone. From then on, it does not keep its cluster running."""
        if self.end is None:
            self._cluster = weakref.proxy(self._cluster)
        self.end = time

    def __enter__(self) -> Fault:
        return self

    def __exit__(self, *exception: object) -> None:
        self.undo()

    def __repr__(self) -> str:
        return f"<paxledger.Fault: {self.text}{'' if self.end is None else ' (undone)'}>"


def unlisted_faults(
    listed: Sequence[Fault],
    states: Mapping[int, str],
    killed: Collection[int],
    links: Mapping[Link, LinkEffect],
) -> Iterator[tuple[str, tuple[int, ...], dict[Link, LinkEffect]]]:
    """Yield the text, the nodes and the links of each fault that is in effect, but not `listed`."""
    stopped = {(fault.kind, node) for fault in listed for node in fault.nodes}
    for node, state in states.items():
        kind = "pause" if state == "paused" else "kill"
        is_fault = state == "paused" or (state == "stopped" and node in killed)
        if is_fault and (kind, node) not in stopped:
            yield f"{kind} {node}", (node,), {}
    known = {link for fault in listed for link in fault._links}
    others = {link: effect for link, effect in links.items() if link not in known}
    for effect in set(others.values()):
        same = {link: effect for link, other in others.items() if other == effect}
        nodes = tuple(sorted({node for link in same for node in link}))
        yield f"{str(effect).partition(' ')[0]} {' '.join(map(str, nodes))}", nodes, same
