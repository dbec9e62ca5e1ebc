"""Traces of running nodes.

`_core.Tracer` collects the events in a thread of its own, which needs no GIL. This module adds the
faults that the `Cluster` injects, and shows the result as a simulation does.
"""

from __future__ import annotations

import contextlib
import time
import warnings
from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Any

from paxledger import _core
from paxledger.client.blocking import Client
from paxledger.cluster import trace_rows
from paxledger.cluster.base import BaseCluster
from paxledger.cluster.trace_rows import Cut, Row
from paxledger.errors import BadRequest, ClosedError

if TYPE_CHECKING:
    import pandas as pd
    from matplotlib.axes import Axes

_CATCH_UP_S = 3.0  # The longest wait for the newest events of a node.
_POLL_S = 0.002


class Trace:
    """The messages, blocks and faults of a running cluster. `Cluster.trace` begins one.

    It records until `close`, or the end of its `with` block. Printing it shows a line for each
    event. `events` and `diagram` need the extra `lab`.

    Attributes:
        ids: The ids of the nodes that are traced.
    """

    def __init__(
        self, cluster: BaseCluster, db: Client, ids: Sequence[int], heartbeats: bool, limit: int
    ) -> None:
        if isinstance(limit, bool) or not isinstance(limit, int):
            raise TypeError(f"limit must be a number of events, not {limit!r}")
        if not 1 <= limit < 2**63:
            raise BadRequest(f"limit must be at least 1 and below 2**63, not {limit}")
        if not ids:
            raise BadRequest("a trace needs at least one node")
        self.ids = tuple(sorted(set(ids)))
        self._cluster: BaseCluster | None = cluster  # None once the trace is closed
        self._heartbeats = heartbeats
        self._halts: list[Row] = []
        self._rows: list[Row] = []
        self._until = 0.0  # The seconds up to which the rows were last read.
        self._began_us = time.time_ns() // 1000
        self._began = cluster._now()  # The same moment, by the clock of the faults.
        endpoints = {node: db._connection.endpoint_of(node) for node in self.ids}
        self._tracer = _core.Tracer(db._connection.core, endpoints, heartbeats, limit)
        try:
            self._catch_up(cluster, self.ids)
            self._tracer.check()
        except BaseException:
            self._tracer.stop()
            raise

    # ---- recording

    def _seconds(self) -> float:
        return (time.time_ns() // 1000 - self._began_us) / 1e6

    def _catch_up(self, cluster: BaseCluster, nodes: Iterable[int]) -> list[int]:
        """Wait for the events of these nodes up to now. Returns the nodes that stay behind."""
        now_us = time.time_ns() // 1000
        end = time.monotonic() + _CATCH_UP_S
        paused = set()
        with contextlib.suppress(ClosedError):  # A cluster that closes ends its traces.
            paused = {node for node, state in cluster._states().items() if state == "paused"}
        behind = [node for node in nodes if node in self.ids and node not in paused]
        while behind and time.monotonic() < end:
            time.sleep(_POLL_S)
            behind = [node for node in behind if not self._tracer.has_reached(now_us, [node])]
        return behind

    @contextlib.contextmanager
    def _around(self, action: str, node: int) -> Iterator[None]:
        """Fetch the last events of a node before it is halted, and note when that happens."""
        cluster = self._cluster
        if cluster is None or action not in trace_rows.HALTS:
            yield
            if cluster is not None and action == "wipe":
                wiped = Row(self._seconds(), "fault", node, name="lose_disk", text=f"wipe {node}")
                self._halts.append(wiped)
            return
        self._catch_up(cluster, [node])
        was_running = cluster._states()[node] != "stopped"
        before = self._seconds()
        yield
        if was_running:
            # A node that is told to stop first hands over its lead. A signal acts at once.
            at = self._seconds() if action == "stop" else before
            self._halts.append(Row(at, "fault", node, name=action, text=f"{action} {node}"))

    def _faults(self, cluster: BaseCluster) -> tuple[list[Row], list[Cut]]:
        """Return the rows for the faults of the cluster, and the times in which links were cut."""
        rows, cuts = list(self._halts), []
        for fault in list(cluster._fault_history):
            start = max(fault.start - self._began, 0.0)
            end = None if fault.end is None else fault.end - self._began
            if end is not None and end < 0:
                continue
            if fault._links:
                rows.append(Row(start, "fault", name=fault.kind, text=fault.text))
                if end is not None:
                    rows.append(Row(end, "fault", name="mend", text=f"undo {fault.text}"))
                blocked = [link for link, effect in fault._links.items() if effect.block]
                cuts += [Cut(link, start, end) for link in blocked]
            for node in fault.nodes if fault.kind == "pause" else ():
                if start == 0:
                    rows.append(Row(start, "fault", node, name="pause", text=fault.text))
                if end is not None:
                    rows.append(Row(end, "fault", node, name="resume", text=f"resume {node}"))
        return rows, cuts

    def _read(self) -> list[Row]:
        """Return all rows up to now."""
        cluster = self._cluster
        if cluster is None:
            return self._rows
        end = self._until = self._seconds()
        behind = self._catch_up(cluster, self.ids)
        rows, cuts = self._faults(cluster)
        for row in map(Row._make, self._tracer.events()):
            at = (row.time - self._began_us) / 1e6
            # A gap has the time of its end, which may be later than that of the trace.
            if at <= end or row.event in ("gap", "notice"):
                rows.append(row._replace(time=min(at, end), text=f"node {row.node} {row.text}"))
        for node in behind:
            text = f"node {node}      has not sent its last events in time"
            rows.append(Row(end, "notice", node, name="late", text=text))
        return trace_rows.joined(rows, cuts)

    def _end(self) -> None:
        try:
            self._rows = self._read()
        finally:
            self._cluster = None
            self._tracer.stop()

    def close(self) -> None:
        """Stop recording, and warn if events are missing. Closing twice is fine."""
        if self._cluster is None:
            return
        self._end()
        unseen = ("refused", "late")
        problems = [" ".join(row.text.split()) for row in self._rows if row.name in unseen]
        if self.dropped:
            problems.append(f"it dropped {self.dropped:,} events")
        if problems:
            warnings.warn(f"the trace is incomplete: {'; '.join(problems)}", stacklevel=2)

    def __enter__(self) -> Trace:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    # ---- what was recorded

    @property
    def dropped(self) -> int:
        """The number of events that had no room. The rows of the kind "gap" say where."""
        return sum(row.id for row in self._read() if row.event == "gap")

    @property
    def events(self) -> pd.DataFrame:
        """A row for each event, with the columns of `sim.Event`. The trace began at time 0.

        Example:
            >>> with cluster.trace() as trace:
            ...     _ = db.put("alice", "555-0100")
            >>> "put alice 555-0100" in set(trace.events["commands"])
            True
        """
        try:
            import pandas as pd
        except ImportError as error:
            advice = "run `pip install pandas matplotlib`, or print the trace"
            raise ImportError(f"Trace.events: {error}; {advice}", name=error.name) from error
        return pd.DataFrame(self._read(), columns=list(Row._fields))

    def diagram(
        self,
        begin: float | None = None,
        end: float | None = None,
        *,
        kinds: Iterable[str] | None = None,
        axis: str = "events",
        acceptors: bool = False,
        ax: Axes | None = None,
        title: str = "",
    ) -> Axes:
        """Draw the messages as arrows between the nodes, as `sim.World.diagram` does.

        Args:
            begin: Seconds since the trace began.
            end: The same; by default the last event.
            kinds: Which messages, such as ["Prepare", "Promise"]; by default all that were traced.
            axis: "events" gives each event the same width, and "time" each millisecond.
            acceptors: Whether to add a table of what each acceptor holds for each slot.
            ax: Where to draw; by default in a new figure.
            title: The title. Like keys, it is plain text, never TeX.

        Example:
            >>> with cluster.trace() as trace:
            ...     _ = db.put("alice", "555-0100")
            >>> axes = trace.diagram()
        """
        from paxledger.diagram import draw

        events = self.events
        messages = events[events["event"].isin(("message", "arrived"))]
        if kinds is None and self._heartbeats:
            kinds = set(messages["name"]) or None
        options: dict[str, Any] = {"kinds": kinds, "axis": axis, "acceptors": acceptors}
        nodes = sorted({*self.ids, *map(int, messages["peer"])})
        options["until"] = self._until
        return draw(events, begin, end, nodes=nodes, ax=ax, title=title, **options)

    def __str__(self) -> str:
        shown = (row for row in self._read() if row.event not in ("log", "durable"))
        return "\n".join(f"{row.time * 1000:9.3f} ms  {row.text}" for row in shown)

    def __repr__(self) -> str:
        state = "recording" if self._cluster else f"{len(self._rows):,} events"
        return f"<paxledger.Trace of nodes {', '.join(map(str, self.ids))}: {state}>"
