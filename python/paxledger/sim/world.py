"""A simulated cluster."""

from __future__ import annotations

import json
import time
import warnings
from collections.abc import Iterable, Mapping
from random import Random
from typing import TYPE_CHECKING, Any
from urllib.parse import quote

import pandas as pd

from paxledger import _core
from paxledger.chain import Block, Chain
from paxledger.cluster.base import BaseCluster, NodeName
from paxledger.cluster.faults import Fault, Link, LinkEffect
from paxledger.cluster.link_faults import direction_of, direction_text
from paxledger.cluster.names import name_word
from paxledger.cluster.sites import Sites, site_of
from paxledger.cluster.status import ClusterStatus
from paxledger.codecs import Codec, find_codec
from paxledger.errors import BadRequest, CompareFailed, NoQuorum, Timeout, error_of
from paxledger.lab.experiments.result import Result
from paxledger.lab.schedule import Action, Player
from paxledger.sim import diagram
from paxledger.sim.injector import Injector
from paxledger.sim.journal import Journal
from paxledger.sim.past import Past, RewindingPlayer
from paxledger.sim.plan import Clients, Network, Timing, make_plan, sites_of
from paxledger.sim.planted import planted_simulation
from paxledger.sim.records import Event, Request
from paxledger.transport.arguments import encode_value, key_bytes

if TYPE_CHECKING:
    from matplotlib.axes import Axes

_TIME_MAX = 80_000.0
_PIECE_S = 0.05  # the length of one run of C++; Ctrl-C is noticed between two pieces


class World(BaseCluster):
    """A cluster in one thread and in virtual time. Equal arguments and calls give equal runs.

    The nodes run the production code; network, disks, clocks and clients are simulated. Time
    stands still until you call `run` or `step`. After each event the simulator checks the
    guarantees of the protocol; a violation ends the run, and `failure` describes it.

    All methods that `Cluster` has for faults work here, too.

    Attributes:
        ids: The ids of the nodes.
        seed: Determines everything that is random.
        plan: All settings.
        requests: The requests that were made with `put`, `get` and `delete`.

    Example:
        >>> world = World(nodes=3, seed=1)
        >>> with world.partition([1], [2, 3]):
        ...     world.run(2.0)
        >>> world.leader() in (2, 3)
        True
    """

    def __init__(
        self,
        nodes: int = 3,
        seed: int = 1,
        *,
        faults: str | Iterable[str] | None = None,
        faults_every: float = 0.5,
        clients: Clients | None = None,
        timing: Timing | None = None,
        network: Network | None = None,
        sites: Sites | None = None,
        prefer_leader: int | str | Iterable[int | str] = (),
        disk: float = 0.002,
        interval: float = 0.1,
        events: bool = True,
        plan: Mapping[str, Any] | str | None = None,
        bug: int | str | None = None,
    ) -> None:
        """Create a world.

        Args:
            nodes: How many, 1 to 9.
            seed: Determines everything that is random.
            faults: Random faults: "all", or some of "crashes", "kills", "partitions", "links",
                "disks", "pauses", "slow_disks", "clocks", "bit_flips", "disk_errors", "full_disks",
                "forgery", "slow_links", "versions", "restores", "rot", "replacements",
                "large_messages" and "members", which changes the voters and the leader.
            faults_every: Seconds between two random faults, at most.
            clients: Clients that send random requests; by default there are none.
            timing: The timeouts of the nodes.
            network: The delays and losses of messages.
            sites: Regions with round trips between them; see `Cluster`.
            prefer_leader: Ids or sites. The lead returns to one of these nodes once that has been
                healthy for a while.
            disk: Seconds that a write takes, at most.
            interval: Seconds between two samples of all nodes for `result`.
            events: Whether to record what `events` and `diagram` need.
            plan: All settings at once, instead of those above, as a mapping or JSON. See
                `draw_plan`.
            bug: The number or name of a bug that the nodes have, for exercises. `bugs` lists all.

        Raises:
            BadRequest: A setting is invalid.
            ConfigurationError: The sites are invalid, or `prefer_leader` names no node.
            ImportError: `bug` is given, but the package was built without planted bugs.
        """
        super().__init__()
        if plan is None:
            plan = make_plan(
                seed=seed,
                nodes=nodes,
                faults=faults,
                faults_every=faults_every,
                clients=clients or Clients(count=0),
                timing=timing or Timing(),
                network=network or Network(),
                disk=disk,
                sites=sites,
                prefer_leader=prefer_leader,
            )
        text = _core.plan_of_case(plan if isinstance(plan, str) else json.dumps(dict(plan)))
        if bug is None:
            self._simulation = _core.Simulation(text, events)
        else:
            self._simulation = planted_simulation(bug, text, events)
        self.plan: dict[str, Any] = json.loads(self._simulation.plan())
        self.seed: int = self.plan["seed"]
        self.ids = tuple(range(1, self.plan["nodes"] + 1))
        self.sites = sites_of(self.plan)
        self.requests: list[Request] = []
        self._records_events = events
        self._journal = Journal(self._simulation)
        self._interval = interval
        self._injector = Injector(self._simulation, self.seed)
        self._player = RewindingPlayer(self, Random(self.seed), self._now)
        self._past = Past()
        self._schedule: list[Action] = []
        self._piece = 0.05
        self._viewed = 0.0  # when the console's page was last told what happened

    # ---- time

    @property
    def now(self) -> float:
        """The simulated time in seconds."""
        return self._simulation.now()

    def run(self, duration: float | None = None, *, until: float | None = None) -> None:
        """Let time pass. Ctrl-C interrupts it; another call continues.

        Args:
            duration: Simulated seconds from now.
            until: Instead of that, the time at which to stop.

        Example:
            >>> world = World(seed=1)
            >>> world.run(until=0.5)
            >>> world.run(0.25)
            >>> world.now
            0.75
        """
        if (until is None) == (duration is None):
            raise ValueError("run takes either a duration or until=")
        end = self.now + duration if duration is not None else until or 0.0
        if not self.now <= end <= _TIME_MAX:
            raise ValueError(f"cannot run until {end:g} s; it is {self.now:g} s")
        while not self.failure:
            due = self._due()
            self._advance(min(due, end))
            if due >= end:
                break
            self._perform_due()

    def go_to(self, time: float) -> None:
        """Go to another time of this run, as the slider of the console does.

        The run is repeated from its seed, with your faults and requests. Those after `time` still
        happen when time passes, until you change something: a new fault, request or schedule
        replaces them. So does undoing a fault that has not begun yet, as at the end of its `with`
        block. What `finish` did is taken back.

        Args:
            time: Simulated seconds, from 0 to the latest time that the run has reached.

        Raises:
            ValueError: The run has not reached this time.

        Example:
            >>> world = World(seed=1)
            >>> world.run(1)
            >>> fault = world.kill(2)
            >>> world.run(1)
            >>> world.go_to(0.5)
            >>> world.node(2).state
            'running'
            >>> world.run(1)
            >>> world.node(2).state
            'stopped'
        """
        end = self._past.follow(self).end
        if not 0 <= time <= end + 1e-9:
            raise ValueError(f"cannot go to {time:g} s; the run reaches from 0 to {end:g} s")
        try:
            while not self._simulation.go_to(time):
                pass
        finally:
            self._past.follow(self)

    def _forget_run(self) -> None:
        """Drop what was taken from the simulation, which has begun again."""
        self._journal = Journal(self._simulation)

    def _due(self) -> float:
        """Return when the schedule acts next. In the past, that is the end of the record."""
        at = self._past.follow(self)
        return max(at.end, at.now + 2e-9) if at.is_in_past else self._player.due()

    def _perform_due(self) -> None:
        """Perform the next action of the schedule, if it is time; the console may be faster."""
        with self._changing:
            if self._due() <= self.now + 1e-9:
                self._player.perform_next()

    def step(self) -> list[Event]:
        """Process one event, such as the arrival of a message, and return what happened.

        Example:
            >>> world = World(seed=1)
            >>> while not any(event.event == "role" for event in world.step()):
            ...     pass
            >>> world.node(2).role
            'candidate'
        """
        before = len(self._journal.events())
        due = self._due()
        happened = self._simulation.step(min(due, _TIME_MAX))
        self._past.follow(self)
        if not happened and due <= _TIME_MAX and not self.failure:
            self._simulation.run_until(max(due, self.now), 0.0)
            self._perform_due()
        return self._journal.events()[before:]

    def play(self, schedule: Action | Iterable[Action]) -> None:
        """Schedule faults and requests, as `paxledger.lab.run` does with a live cluster.

        Args:
            schedule: Its times count from the start of the simulation.

        Raises:
            ValueError: It names an unknown node, or a time in the past.

        Example:
            >>> world = World(seed=1)
            >>> world.play(every(1, "kill leader", duration=0.5))
            >>> world.play(at(1.2, lambda world: world.put(1, "alice", "555-0100")))
            >>> world.run(until=2.5)
            >>> len(world.result().faults), len(world.requests)
            (2, 1)
        """
        actions = [schedule] if isinstance(schedule, Action) else list(schedule)
        for action in actions:
            if action.time < self.now:
                raise ValueError(f"{action} is in the past: it is {self.now:g} s")
        with self._changing:
            if self._past.follow(self).is_in_past:
                Player(self, Random(), self._now).add(actions)  # A mistake must not drop the rest.
                self._simulation.drop_future()
                self._past.follow(self)
            self._schedule += self._player.add(actions)

    def finish(self) -> str:
        """Heal all faults, wait until all nodes and clients make progress, and judge the run.

        Ctrl-C interrupts it; another call starts over.

        Returns:
            "passed", "correctness" (a guarantee was violated), "liveness" (the cluster does not
            serve although everything was healed), "assertion" (one in the code failed) or
            "inconclusive" (an action of the schedule never succeeded). `outcome` has the details.

        Example:
            >>> world = World(nodes=3, seed=1)
            >>> world.run(until=1.0)
            >>> world.finish()
            'passed'
        """
        if not self._journal.outcome:
            self._simulation.drop_future()
            self._past.follow(self)
            self._journal.finish(self._player.missed(self._schedule))
            self._injector.forget_links()
            self.faults()
        return str(self._journal.outcome["verdict"])

    @property
    def outcome(self) -> dict[str, Any]:
        """What `finish` found: verdict, failure, trace_hash, height, ….

        `elections` says how often a node became leader, and `faults` how many there were: the rows
        of `leaders` and `faults` in `result`.
        """
        self.finish()
        return dict(self._journal.outcome)

    def _advance(self, end: float) -> None:
        """Run in pieces that take about `_PIECE_S` each."""
        at = self._past.follow(self)
        now = at.now
        while now < end and not self.failure:
            start = time.perf_counter()
            now = min(end, now + self._piece)
            self._simulation.run_until(now, self._interval)
            taken = time.perf_counter() - start
            if at.is_in_past:
                at = self._past.follow(self)
            if taken > _PIECE_S:
                self._piece = max(self._piece / 2, 1e-4)
            elif taken < _PIECE_S / 4:
                self._piece = min(self._piece * 2, 60.0)

    # ---- requests

    def put(
        self, node: NodeName, key: str | bytes, value: str | bytes, timeout: float = 5.0
    ) -> Request:
        """Send a write to a node. The answer comes when time passes.

        Args:
            node: The node.
            key: The key.
            value: The value.
            timeout: Simulated seconds after which the request fails.

        Raises:
            BadRequest: The node is stopped, or the key is invalid.

        Example:
            >>> request = world.put(1, "alice", "555-0100")
            >>> world.run(0.1)
            >>> request
            <paxledger.sim.Request: put b'alice' at node 1: ok>
        """
        return self._request(node, "put", key, value, timeout)

    def get(
        self, node: NodeName, key: str | bytes, *, local: bool = False, timeout: float = 5.0
    ) -> Request:
        """Send a read to a node; with `local` it returns what this node has, possibly old."""
        return self._request(node, "get_local" if local else "get", key, b"", timeout)

    def delete(self, node: NodeName, key: str | bytes, timeout: float = 5.0) -> Request:
        """Ask a node to delete a key."""
        return self._request(node, "delete", key, b"", timeout)

    def _request(
        self, node: NodeName, kind: str, key: str | bytes, value: str | bytes, timeout: float
    ) -> Request:
        node = self._id(node)
        if self._states()[node] == "stopped":
            raise BadRequest(f"node {node} is stopped")
        value = encode_value(find_codec("bytes"), key, value)
        key = key_bytes(key)
        place = self._simulation.request(node, kind, key, value, timeout)
        self.requests.append(Request(self._simulation, node, kind, key, place))
        return self.requests[-1]

    # ---- faults that live clusters lack

    def crash(self, node: NodeName, unsynced: str | None = None) -> Fault:
        """Cut the power of a node, which loses data that was not synced.

        Its peers notice only that it is silent. After `kill` they see its connections close.

        Args:
            node: The node.
            unsynced: What happens to this data: "lost", "kept", "random" (some sectors survive) or
                "torn" (parts of sectors survive). By default a random one.

        Example:
            >>> with world.crash(3, unsynced="torn"):
            ...     world.node(3).state
            'stopped'
        """
        node = self._id(node)
        self._apply("crash", node=node, **({"unsynced": unsynced} if unsynced else {}))
        return self._begin(Fault(self, f"crash {node}", (node,), {}, self.now))

    def wrong_mtu(
        self,
        a: NodeName,
        b: NodeName | None = None,
        *,
        above: int | str = 1400,
        one_way: bool = False,
    ) -> Fault:
        """Lose large packets below TCP, so that the first large message stalls its connection.

        All later messages of that connection wait until the fault ends. Heartbeats have another
        connection. With `drop(…, above=…)`, only the large messages themselves are lost.

        Args:
            a: A node.
            b: Another node; by default all others.
            above: The size of the largest message that passes, in bytes or as a text like "1400B".
            one_way: Only what `a` sends to `b`.

        Example:
            >>> with world.wrong_mtu(3):
            ...     world.link_faults()[3, 1]
            drop 1 above 1400 B
        """
        words = [name_word(a)] if b is None else [name_word(a), name_word(b)]
        options = direction_of(one_way) | {"above": str(above)}
        loss = _core.LinkFault("drop", [*words, "100%"], options)
        ends, links = self._names().find_links(loss)
        text = f"wrong_mtu {ends} --above={loss.above_bytes}B{direction_text(options)}"
        return self._inject(text, links, LinkEffect(*loss.effect()))

    def disk_fault(self, node: NodeName, kind: str, duration: float | None = None) -> None:
        """Disturb the disk of a node.

        Args:
            node: The node.
            kind: "flip_bit" changes a random bit. "fail_sync" and "fail_write" let the next sync or
                write fail, which stops the node. "fail_reads", "slow_disk" (no write ends) and
                "full_disk" take a duration.
            duration: Seconds.

        Example:
            >>> world.disk_fault(2, "full_disk", duration=0.5)
        """
        self._apply(kind, node=self._id(node), duration_us=round((duration or 0) * 1e6))

    def clock_fault(self, node: NodeName, *, jump: float = 0.0, rate: float = 1.0) -> None:
        """Disturb the clocks of a node.

        Args:
            node: The node.
            jump: Seconds by which the wall clock jumps.
            rate: The speed of all clocks, 0.05 to 1.95.

        Example:
            >>> world.clock_fault(1, jump=-3600, rate=1.01)
        """
        node = self._id(node)
        self._apply("clock_jump", node=node, amount=round(jump * 1e6))
        self._apply("clock_rate", node=node, amount=round((rate - 1) * 1e6))

    def _apply(self, kind: str, **members: Any) -> None:
        self._injector.apply(kind, **members)

    # ---- for BaseCluster

    def start(self, node: NodeName | None = None) -> World:
        """Start a node or a site, by default all that are stopped or paused."""
        states = self._states()
        for each in self.ids if node is None else self._named(node)[1]:
            action = {"stopped": "start", "paused": "resume"}.get(states[each])
            if action is not None:
                self._apply(action, node=each)
        self.faults()
        return self

    def heal(self, timeout: float = 30.0) -> None:
        """Undo all faults. It does not wait; `timeout` has no effect."""
        self._apply("heal")
        self._injector.forget_links()
        self.faults()

    def lead(self, node: NodeName, timeout: float = 10.0) -> None:
        """Let a node lead, and let time pass until it does.

        It warns if `prefer_leader` will move the lead away again.

        Args:
            node: The node, which must be a voter.
            timeout: Simulated seconds.

        Raises:
            BadRequest: The node is unknown or no voter.
            NoQuorum: No node leads, or this one is down, behind or otherwise unfit.
            Timeout: The node did not take over.

        Example:
            >>> world = World(seed=1)
            >>> world.lead(3)
            >>> world.leader()
            3
        """
        node, end = self._id(node), self.now + timeout
        self.wait_for_leader(timeout)
        self._apply("lead", node=node, duration_us=max(1, round((end - self.now) * 1e6)))
        while (reply := self._simulation.lead_reply()) is None or self.leader() != node:
            if reply is not None and reply[0] != 0:
                error = error_of(*reply)
                # The leader has this code for a node that is unfit.
                raise NoQuorum(reply[1]) if isinstance(error, CompareFailed) else error
            if self.now > end:
                raise Timeout(f"node {node} does not lead after {timeout:g} s")
            self._sleep(0.001)
        if (preferred := self.plan["prefer_leader"]) and node not in preferred:
            warnings.warn(
                f"prefer_leader does not name node {node}, so the lead will move away again",
                stacklevel=2,
            )

    def link_faults(self) -> dict[Link, LinkEffect]:
        """Return the disturbed links as {(from, to): effect}; random faults are missing."""
        return dict(self._injector.injected.links)

    def _undo(self, fault: Fault) -> None:
        with self._changing:
            self._past.follow(self)
            if self._past.is_ahead(fault):
                self._simulation.drop_future()
                self._past.follow(self)
            super()._undo(fault)

    def _note_others(self, states: Mapping[int, str], links: dict[Link, LinkEffect]) -> None:
        """Add nothing: only this object can disturb its cluster."""

    def _states(self) -> Mapping[int, str]:
        return {node: self._simulation.status(node)["state"] for node in self.ids}

    def _order(self, action: str, node: int) -> None:
        state = self._states()[node]
        if action == "wipe":
            self._apply("lose_disk", node=node)
        elif state != "stopped":
            self._apply("kill" if action == "stop" else action, node=node)
        elif action != "stop":
            raise BadRequest(f"cannot {action} node {node}: it is stopped")

    def _set_vote(self, node: int, votes: bool, timeout: float) -> None:
        end = self.now + timeout
        command = {"action": "add_voter" if votes else "remove_voter", "node": node}
        while (node in self.status().voters) != votes or self.leader() is None:
            if self.now >= end:
                raise NoQuorum(f"the voters are still {self.status().voters} after {timeout:g} s")
            self._run_command(command)
            self._sleep(0.1)

    def _set_links(self, effects: Mapping[Link, LinkEffect], reason: str) -> None:
        self._injector.set_links(effects, reason, self._faults)

    def _make_console(self) -> Any:
        from paxledger.cluster.widget import WorldWidget

        return WorldWidget(self)

    def _play_view(self) -> list[str]:
        """Let time pass as the console's page says, and return what it shows next."""
        now = time.monotonic()
        passed, self._viewed = now - self._viewed, now
        due = min(self._due(), _TIME_MAX)
        self._simulation.advance_view(min(passed, 60.0), due, self._interval)
        self._perform_due()
        return self._simulation.view_events(False)

    def _run_command(self, command: Mapping[str, Any]) -> Any:
        """Run a command of the console's page, which may move time in either direction."""
        with self._changing:
            self._past.follow(self)
            answer = self._simulation.run_command(json.dumps(command))
            self._past.follow(self)
        return json.loads(answer)

    def _now(self) -> float:
        return self.now

    def _sleep(self, seconds: float) -> None:
        if self.failure:
            raise NoQuorum(f"the simulation has ended: {self.failure}")
        self._advance(self.now + seconds)

    # ---- state

    def status(self) -> ClusterStatus:
        """Return what every node reports about itself. It is shown as a table.

        Example:
            >>> [node.state for node in world.status()]
            ['running', 'running', 'running']
        """
        status = ClusterStatus.of(
            {"id": id, "site": site_of(self.sites, id), **self._simulation.status(id)}
            for id in self.ids
        )
        return self._with_faults(status) if self._faults else status

    def chain(self, node: NodeName | None = None) -> Chain:
        """Return the blocks that the nodes agreed on, or only those that one node has.

        Example:
            >>> world.chain()[0].height
            1
        """
        chain = Chain(map(Block.decode, self._simulation.blocks()))
        return chain if node is None else chain[: self.node(node).height or 0]

    def kv(self, node: NodeName, prefix: str = "", codec: str | Codec = "bytes") -> dict[str, Any]:
        """Return the keys and values that a node has; none if it is stopped.

        Example:
            >>> _ = world.put(1, "bob", "555-0199")
            >>> world.run(0.2)
            >>> world.kv(3)["bob"]
            b'555-0199'
        """
        found: Mapping[Any, bytes] = self._simulation.keys_of(self._id(node))
        values = {key.decode("utf-8", "surrogateescape"): value for key, value in found.items()}
        decode = find_codec(codec).decode
        return {key: decode(each) for key, each in values.items() if key.startswith(prefix)}

    @property
    def failure(self) -> str:
        """What went wrong; empty if nothing did."""
        return self._simulation.failure()

    @property
    def link(self) -> str:
        """A link to this world and all its faults so far, for people with `paxledger sim --play`.

        The requests that you made with this object, and its `bug`, are not part of it.
        """
        answer = json.loads(self._simulation.run_command('{"action": "plan"}'))
        return f"http://127.0.0.1:7301/#plan={quote(answer['plan'])}"

    @property
    def trace_hash(self) -> str:
        """A hash of everything that happened: equal runs have equal hashes."""
        return self._journal.trace_hash

    @property
    def events(self) -> pd.DataFrame:
        """Everything that happened, a row for each `Event`.

        Raises:
            ValueError: The world was created with `events=False`.

        Example:
            >>> bool((world.events["event"] == "arrived").any())
            True
        """
        if not self._records_events:
            raise ValueError("nothing was recorded: this world was created with events=False")
        return pd.DataFrame(self._journal.events(), columns=list(Event._fields))

    def leaderships(self) -> list[dict[str, Any]]:
        """Return who led from when to when.

        Example:
            >>> world.leaderships()[0]["node"]
            2
        """
        return self._journal.leaderships()

    def result(self) -> Result:
        """Return data frames and plots like those of a live experiment.

        `metadata` has the plan, and after `finish` also `verdict`, `failure` and `trace_hash`.
        Before `finish`, a request that is under way is left out until it is older than the timeout
        of `Clients`.
        """
        return self._journal.result(self.plan, self._metadata())

    def _metadata(self) -> dict[str, Any]:
        return {
            **self._journal.metadata(self.plan),
            "seed": self.seed,
            "interval": self._interval,
            "plan": self.plan,
            "schedule": [each.model_dump(mode="json") for each in self._schedule],
            "notes": self._player.failures,
            "failed": self._player.failures,
            "missed": self._player.missed(self._schedule),
        }

    def diagram(
        self,
        begin: float = 0.0,
        end: float | None = None,
        *,
        nodes: Iterable[NodeName] | None = None,
        kinds: Iterable[str] | None = None,
        axis: str = "time",
        acceptors: bool = False,
        ax: Axes | None = None,
        title: str = "",
    ) -> Axes:
        """Draw the messages between nodes as arrows, with the values that they carry.

        Args:
            begin: Simulated seconds.
            end: By default now, which is also the latest.
            nodes: The nodes or sites to draw; by default all.
            kinds: Which messages, such as ["Prepare", "Promise"]; by default all but heartbeats.
            axis: "time" is to scale, without long silences. "events" gives each event the same
                room, so that a round of 2 ms is as wide as an election.
            acceptors: Whether a table below shows what each node holds for each slot at `end`.
            ax: Where to draw; by default in a new figure.
            title: The title. Like keys and values, it is plain text, never TeX.

        Example:
            >>> axes = world.diagram(0.15, 0.25)
        """
        first, last = begin or 0.0, self.now if end is None else end
        shown = self.ids if nodes is None else self._group(nodes)
        return diagram.draw(
            self, first, last, kinds, ax, title, nodes=shown, axis=axis, acceptors=acceptors
        )

    def _repr_html_(self) -> str:
        return self._to_html(f"{self!r} {self.failure}")

    def __repr__(self) -> str:
        outcome = self._journal.outcome
        verdict = f", {outcome['verdict']}" if outcome else ""
        failed = ", FAILED" if self.failure else ""
        return (
            f"<paxledger.sim.World: {len(self.ids)} nodes, seed {self.seed}, at {self.now:g} s"
            f"{verdict}{failed}>"
        )
