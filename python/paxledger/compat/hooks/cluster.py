"""The hooks on clusters, their status and their faults."""

from __future__ import annotations

import weakref
from collections.abc import Iterable
from typing import Any

from paxledger.audit.deprecation import old_keywords
from paxledger.cluster.base import BaseCluster
from paxledger.cluster.faults import Fault
from paxledger.cluster.local import Cluster
from paxledger.cluster.status import ClusterStatus, NodeStatus
from paxledger.compat.hooks.wrappers import old_calls, old_members, old_result, wrap

_origins: dict[int, dict[str, Any]] = {}  # The keys are the `id()` of each `NodeStatus`.

OLD_OPTIONS = ("deadline", "outstanding_max", "session_ttl", "attempt_timeout", "connections")


def _has_a_list(*args: object, **_: object) -> bool:
    return len(args) > 1 and isinstance(args[1], Iterable) and not isinstance(args[1], str | bytes)


@old_members("node.DIRECTORY", "__truediv__")
class Directory(str):
    """Text, which was a `Path`."""

    __slots__ = ()

    def __reduce__(self) -> tuple[Any, ...]:
        return str, (str(self),)


def origin(node: NodeStatus) -> dict[str, Any]:
    """Return its whole `report` and a weak reference to its `cluster`. A copy has neither."""
    if id(node) not in _origins:
        weakref.finalize(node, _origins.pop, id(node), None)
    return _origins.setdefault(id(node), {})


def _note_reports(status: ClusterStatus, _: type) -> ClusterStatus:
    reports = {report["id"]: report for report in status._reports}
    for node in status:
        origin(node)["report"] = reports.get(node.id, vars(node))
        vars(node)["directory"] = node.directory and Directory(node.directory)
    return status


def _note_cluster(node: NodeStatus, cluster: BaseCluster) -> NodeStatus:
    origin(node)["cluster"] = weakref.ref(cluster)
    return node


def _is_object(_: object, node: object) -> bool:
    return not isinstance(node, int | str)


def install() -> None:
    """Wrap the clusters, their statuses and `Fault`."""
    old_members("cluster.FAULT")(Fault)
    old_members("node.STATUS", "__getitem__")(NodeStatus)
    NodeStatus.__iter__ = None  # type: ignore[attr-defined]  # despite `__getitem__`
    wrap(ClusterStatus, "of", old_result(_note_reports))

    wrap(BaseCluster, "node", old_result(_note_cluster))
    wrap(BaseCluster, "_id", old_calls("node.id_of", when=_is_object))
    takes_none = old_calls("cluster.in_sync", when=lambda _, timeout=0, **__: timeout is None)
    wrap(BaseCluster, "in_sync", takes_none)

    old_members("cluster.CLUSTER")(Cluster)
    wrap(Cluster, "start", old_calls("cluster.start", "rejoin", "patience", when=_has_a_list))
    wrap(Cluster, "heal", old_keywords(patience="timeout"))
    takes_codec = old_calls("cluster.client", *OLD_OPTIONS, when=lambda *args, **_: len(args) > 1)
    wrap(Cluster, "client", takes_codec)
