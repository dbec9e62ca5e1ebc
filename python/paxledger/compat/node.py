"""Nodes as objects with methods, and their status as a dictionary."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partialmethod
from pathlib import Path
from typing import Any

from paxledger.cluster.local import Cluster
from paxledger.cluster.status import NodeStatus
from paxledger.compat import renamed
from paxledger.compat.hooks.cluster import origin
from paxledger.compat.hooks.wrappers import adapter
from paxledger.compat.renamed import OldNames
from paxledger.errors import ClosedError

# The fields of `/status`, which are None for a node that does not answer.
_REPORTED = (
    "role ballot height head ready not_ready_reason hears_quorum repairing repair_reason damage "
    "revision keys sessions queue uptime_s version"
).split()


def status_of(node: NodeStatus) -> dict[str, Any]:
    """Return a status as the dictionary of the first release."""
    report = origin(node).get("report", vars(node))
    status = {"node": node.id, "state": node.state, "pid": node.pid, "lag": node.lag}
    status |= {"error": report.get("error", ""), "leader": node.leader}
    status |= {name: report.get(name) for name in _REPORTED}
    peers, counters = report.get("peers"), report.get("counters")
    return status | {
        "ballot": node.ballot and node.ballot.partition(".")[2],  # Ballots had no epoch then.
        "decided": report.get("chosen"),
        "abstaining": report.get("non_voting"),
        "peers": peers and [{**peer, "abstaining": peer.get("non_voting")} for peer in peers],
        "counters": counters
        and counters | {f"{n}_decided": counters[f"{n}_applied"] for n in ("blocks", "commands")},
    }


@dataclass(frozen=True)
class BaseNode:
    """A node of a live or simulated cluster. Unlike a `NodeStatus`, each access asks again."""

    _cluster: Any = field(repr=False)
    id: int

    def _order(self, action: str) -> Any:
        return getattr(self._cluster, action)(self.id)

    state = property(lambda self: self._cluster._states()[self.id])
    stop = partialmethod(_order, "stop")
    kill = partialmethod(_order, "kill")
    pause = partialmethod(_order, "pause")
    resume = partialmethod(_order, "resume")
    restart = partialmethod(_order, "restart")
    wipe = partialmethod(_order, "wipe")

    def start(self, rejoin: bool = False) -> None:
        """Start it. A node without data fetches the history, whatever `rejoin` says."""
        self._cluster.start(self.id)


class Node(BaseNode):
    """A node of a `Cluster`."""

    endpoint = property(lambda self: self._cluster._nodes[self.id]["client"])
    http = property(lambda self: self._cluster._nodes[self.id]["http"])
    directory = property(lambda self: Path(self._cluster._nodes[self.id]["directory"]))

    @property
    def pid(self) -> int | None:
        """Its process, or None if it is stopped."""
        pids = {node: pid for node, _, pid in self._cluster._usable.processes()}
        return pids.get(self.id) or None

    def logs(self, lines: int = 50) -> str:
        """Return the last lines that it logged."""
        return str(self._cluster.logs(self.id, lines)) if lines else ""

    def status(self) -> dict[str, Any]:
        """Return what it reports about itself."""
        return status_of(self._cluster.node(self.id))


def id_of(current: Callable[..., int], cluster: object, node: object) -> int:
    """Return the id of a node that may be given as an object."""
    if isinstance(node, (BaseNode, NodeStatus)):
        renamed.warn("a node as an argument", "its id")
        node = node.id
    return current(cluster, node)


def _node_of(status: NodeStatus) -> Any:
    if "cluster" not in origin(status):
        raise AttributeError("only the result of cluster.node() has the methods of a node")
    if (cluster := origin(status)["cluster"]()) is None:
        raise ClosedError(f"the cluster of node {status.id} is gone")
    kind = Node if isinstance(cluster, Cluster) else adapter("sim_world.SimulatedNode")
    return kind(cluster, status.id)


class LiveStatus(NodeStatus):
    """What a status turns into once a program uses it as a node, and so expects it to change."""

    state = property(lambda self: _node_of(self).state)
    pid = property(lambda self: getattr(_node_of(self), "pid", None))


def _method_of_node(name: str) -> property:
    def find(status: NodeStatus) -> Any:
        method = getattr(_node_of(status), name)
        object.__setattr__(status, "__class__", LiveStatus)
        return method

    return property(find)


STATUS = OldNames("NodeStatus")
for _name in ("start", "stop", "kill", "pause", "resume", "restart", "wipe", "logs"):
    STATUS.add(f"cluster.{_name}(node)", name=_name)(_method_of_node(_name))
STATUS.add("cluster.node(node)", name="status")(_method_of_node("status"))
for _name in ("__getitem__", "get", "items"):
    STATUS.add("its attributes", property, name=_name)(
        lambda node, name=_name: getattr(status_of(node), name)
    )

DIRECTORY = OldNames("NodeStatus.directory")
for _name in {"__truediv__", *dir(Path)} - {*dir(str)}:
    DIRECTORY.add("Path(node.directory)", property, name=_name)(
        lambda text, name=_name: getattr(Path(text), name)
    )
