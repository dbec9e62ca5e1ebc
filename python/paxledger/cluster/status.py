"""What the nodes of a cluster report about themselves."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from functools import cached_property
from typing import Any

from paxledger import _core, display

_COLUMNS: dict[str, Callable[[NodeStatus], str]] = {
    "node": lambda node: str(node.id),
    "site": lambda node: node.site,
    "state": lambda node: node.state,
    "votes": lambda node: {True: "yes", False: "no", None: ""}[node.votes],
    "role": lambda node: node.role or "",
    "leader": lambda node: str(node.leader or ""),
    "ballot": lambda node: node.ballot or "",
    "height": lambda node: "" if node.height is None else f"{node.height:,}",
    "lag": lambda node: "" if node.lag is None else f"{node.lag:,}",
    "keys": lambda node: "" if node.keys is None else f"{node.keys:,}",
    "head": lambda node: (node.head or "")[:8],
    "problem": lambda node: node.problem,
}


@dataclass(frozen=True)
class NodeStatus:
    """A node at the time when it was asked.

    Attributes:
        id: Its id.
        state: "running", "paused", "stopped", or "elsewhere": it is on another machine, and does
            not answer.
        problem: Why it does not serve requests; empty if it does, and if it does not run or vote.
        votes: Whether it is one of the voters; None if no node answered.
        role: "leader", "follower" or "candidate". This and what follows is None if the node did
            not answer.
        leader: The leader that it follows.
        ballot: The highest ballot that it promised, as epoch.round.node.
        height: The height of its chain.
        lag: How many blocks it is behind the highest chain.
        head: The hash of its newest block.
        keys: How many keys it has.
        pid: Its process, if it runs. Simulated nodes have neither this nor what follows.
        endpoint: Its address for clients.
        http: Its address for `/status` and `/metrics`.
        directory: The path of its data.
        version: The release of its program, such as "0.2.0".
        preferred: Whether `prefer_leader` names it, as the node itself says.
        site: The name of its site; empty if the cluster has no sites.

    Example:
        >>> node = cluster.node(1)
        >>> node.state, node.problem, node.role in ("leader", "follower")
        ('running', '', True)
    """

    id: int
    state: str
    problem: str = ""
    votes: bool | None = None
    role: str | None = None
    leader: int | None = None
    ballot: str | None = None
    height: int | None = None
    lag: int | None = None
    head: str | None = None
    keys: int | None = None
    pid: int | None = None
    endpoint: str = ""
    http: str = ""
    directory: str = ""
    version: str = ""
    preferred: bool = False
    site: str = ""


@dataclass(frozen=True)
class ZeromqStatus:
    """The ZeroMQ front at the time when it was asked.

    Attributes:
        state: "running", "paused", "stopped" or "hung".
        pid: Its process, if it has answered.
        entries: What it reports of each entry, such as `address`, `connections`, `stored`,
            `delivered`, `lag_s`, `pauses` and `refused_messages` (docs/reference/http.md).

    Example:
        >>> with paxledger.Cluster(nodes=1, zeromq=[{"topic": "scans"}]) as bus:
        ...     front = bus.status().zeromq
        >>> front.state, front.entries[0]["stored"]
        ('running', 0)
    """

    state: str
    pid: int | None
    entries: tuple[dict[str, Any], ...]


class ClusterStatus(tuple[NodeStatus, ...]):
    """The status of all nodes: a tuple that is shown as a table, with a verdict below it.

    The verdict is that of `paxledger status`.

    Attributes:
        faults: The injected faults that are in effect, such as "cut 1 2".
        zeromq: The ZeroMQ front; None if the cluster has none.

    Example:
        >>> print(cluster.status())
        node  state    votes  role  ...
        >>> [node.id for node in cluster.status()]
        [1, 2, 3]
    """

    faults: tuple[str, ...] = ()
    zeromq: ZeromqStatus | None = None
    _reports: Sequence[Mapping[str, Any]] = ()
    _bus_tables: Sequence[Sequence[Sequence[str]]] = ()  # The first row of each has its titles.

    @classmethod
    def of(cls, reports: Iterable[Mapping[str, Any]]) -> ClusterStatus:
        """Create it from the fields of `NodeStatus` and of `/status` (docs/reference/http.md)."""
        reports = list(reports)
        newest = max(reports, key=lambda report: report.get("epoch", 0), default={})
        voters = newest.get("voters")  # A node that lags may know only earlier voters.
        rows = [*reports, *_unlisted_voters(reports, newest)]
        top = max((report.get("height") or 0 for report in rows), default=0)
        names = NodeStatus.__dataclass_fields__.keys() - {"lag", "leader", "problem", "votes"}
        status = cls(
            NodeStatus(
                **{name: report[name] for name in names if name in report},
                leader=report.get("leader") or None,
                lag=top - report["height"] if "height" in report else None,
                problem=_problem_of(report, voters),
                votes=report["id"] in voters if voters else None,
            )
            for report in rows
        )
        status._reports = reports
        return status

    def _add_bus(self, assess: Callable[[str], tuple[str, Any]]) -> None:
        """Add the front and the subscribers, with `assess_bus` of `_core.LocalCluster`."""
        verdict, tables = assess(self._reports_as_json())
        vars(self)["_verdict"] = json.loads(verdict)
        self._bus_tables = [[[title.lower() for title in t[0]], *t[1:]] for t in tables if t]
        for front in self._verdict["zeromq"]:
            self.zeromq = ZeromqStatus(front["state"], front.get("pid"), tuple(front["entries"]))

    @cached_property
    def _verdict(self) -> Mapping[str, Any]:
        verdict: Mapping[str, Any] = json.loads(_core.assess(self._reports_as_json()))
        return verdict

    def _reports_as_json(self) -> str:
        reports = [
            {
                **(report if report["state"] == "running" else {}),
                "node": report["id"],
                "process": report["state"],
                "etcd_front": report.get("etcd_front"),
            }
            for report in self._reports
        ]
        return json.dumps(reports, default=str)

    @property
    def takes_writes(self) -> bool | None:
        """Whether the cluster takes writes; None if the reports of the nodes do not tell."""
        takes: bool | None = self._verdict["takes_writes"]
        return takes

    @property
    def survives(self) -> int:
        """How many more voters can fail before writes stop."""
        return int(self._verdict["survives"])

    @property
    def attention(self) -> tuple[dict[str, Any], ...]:
        """What needs attention, the worst first, each with `kind`, `node` and `text`."""
        return tuple(self._verdict["attention"])

    @property
    def summary(self) -> str:
        """The verdict in one line."""
        return str(self._verdict["summary"])

    @property
    def cluster_version(self) -> int | None:
        """The version of the cluster, which decides on its features; None if no node answered."""
        version: int | None = self._verdict["cluster_version"]
        return version

    @property
    def history_copies(self) -> int | None:
        """The lowest number of nodes that hold a part of the history; None if it is unknown."""
        copies: int | None = self._verdict["history_copies"]
        return copies

    @property
    def history_since(self) -> datetime | None:
        """How far back the history reaches; None if no node tells."""
        return _time_of(self._verdict["history_since"])

    @property
    def last_backup(self) -> datetime | None:
        """When the last backup was made; None if no node knows of one."""
        return _time_of(self._verdict["last_backup"])

    @property
    def holes(self) -> tuple[dict[str, Any], ...]:
        """The ranges of the history that a node lacks or cannot vouch for.

        Each has `node`, `part`, `state`, the heights `first` and `last`, and the times `after`
        and `before`, which may be None (docs/reference/http.md).
        """
        return tuple(
            {
                "node": report["id"],
                **hole,
                "after": _time_of(hole["after"]),
                "before": _time_of(hole["before"]),
            }
            for report in self._reports
            for hole in report.get("holes", ())
        )

    @property
    def voters(self) -> tuple[int, ...]:
        """The nodes whose majority decides."""
        return tuple(node.id for node in self if node.votes)

    @property
    def leader(self) -> int | None:
        """The leader that a majority of the voters follows, or None."""
        for node in self:
            followers = sum(each.leader == node.id for each in self if each.votes)
            if node.role == "leader" and not node.problem and followers > len(self.voters) // 2:
                return node.id
        return None

    @property
    def in_sync(self) -> bool:
        """Whether all nodes that were not stopped serve, and have the same chain."""
        nodes = [node for node in self if node.state != "stopped"]
        serving = all(node.head is not None and not node.problem for node in nodes)
        return serving and len({node.head for node in nodes}) == 1

    def _table(self) -> tuple[list[str], list[list[str]]]:
        names = [name for name in _COLUMNS if name != "site" or any(node.site for node in self)]
        return names, [[_COLUMNS[name](node) for name in names] for node in self]

    def _topics(self) -> list[tuple[str, str]]:
        """Return the lines between the table and the verdict."""
        upkeep = [(line["topic"], line["text"]) for line in self._verdict["upkeep"]]
        return [("faults", "; ".join(self.faults)), *upkeep] if self.faults else upkeep

    def __repr__(self) -> str:
        upkeep = [f"{topic:<10}{text}" for topic, text in self._topics()]
        tables = [f"\n{display.text_table(titles, rows)}" for titles, *rows in self._bus_tables]
        lines = [display.text_table(*self._table()), *tables, *([""] if tables else [])]
        return "\n".join([*lines, *upkeep, self.summary])

    def _repr_html_(self) -> str:
        return display.page("", self.to_html())

    def to_html(self) -> str:
        """Return an HTML table, and the verdict."""
        upkeep = [f"{topic}: {text}" for topic, text in self._topics()]
        lines = "<br>".join(display.text(line) for line in [*upkeep, self.summary])
        tables = "".join(display.html_table(titles, rows) for titles, *rows in self._bus_tables)
        return f"{display.html_table(*self._table())}{tables}<p>{lines}</p>"


def _time_of(text: str | None) -> datetime | None:
    return datetime.strptime(text, "%Y-%m-%dT%H:%M:%S.%f%z") if text else None


def _unlisted_voters(
    reports: Sequence[Mapping[str, Any]], witness: Mapping[str, Any]
) -> Iterator[dict[str, Any]]:
    """Yield a report for each voter that was not asked, from what `witness` hears of it."""
    listed = {report["id"] for report in reports}
    heard = {peer["node"]: peer for peer in witness.get("peers", ()) if peer.get("heard")}
    for voter in witness.get("voters", ()):
        if voter in listed:
            continue
        known = ("height", "head", "non_voting") if voter in heard else ()
        yield {"id": voter, "state": "elsewhere", **{name: heard[voter][name] for name in known}}


def _problem_of(report: Mapping[str, Any], voters: Sequence[int] | None) -> str:
    """Return why a running voter does not serve requests, or an empty text."""
    if report["state"] in ("stopped", "paused"):
        return ""
    conflicting = [str(peer["node"]) for peer in report.get("peers", ()) if peer["conflicting"]]
    if report.get("directory_deleted"):
        return "directory deleted"
    if report.get("damage"):
        return "damaged files"
    if conflicting:
        return f"different history than node {', '.join(conflicting)}"
    if voters and report["id"] not in voters and "height" in report:
        return "does not vote yet" if report.get("joining") else ""
    if report.get("repairing"):
        return "repairing"
    if report.get("non_voting"):
        return "does not vote yet"
    return str(report.get("error") or report.get("not_ready_reason") or "")
