"""Three nodes, the front, and programs on all libraries, which send numbered messages."""

from __future__ import annotations

import dataclasses
import itertools
import pickle
import threading
import time
from typing import Any

from accounting import audit
from accounting.causes import Findings
from accounting.record import SENDERS, Fault, Frames, Kind, Program, Topic, split_envelope
from cluster import Cluster
from middles import Fronts, loopback
from peers import GENERAL_LIBRARIES, LIBRARIES, Peer
from waiting import wait_until

TICK_S = 0.4  # between two messages of a sender
TICKS_PER_SCAN = 4
PATIENCE_S = 90
STANDSTILL_S = 3  # A tick that takes longer shows that the whole machine was paused.
RESEND = {"libzmq": 200, "jeromq": 200, "bluesky": 1000}  # The others run without.


class Bus:
    """Owns all processes but the nodes. Only the topic `bulk` has no steady traffic."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.topics: dict[str, Topic] = {}
        self.peers: dict[str, Peer] = {}
        self.faults: list[Fault] = []
        self.settled_at = 0.0  # All messages from before this time have arrived.
        self._entries: list[dict[str, Any]] = []
        self._is_over = threading.Event()
        self._feeder = threading.Thread(target=self._feed, daemon=True)
        self._add_news()
        self._add_groups()
        self._add_others()
        self.fronts = Fronts(cluster, self._entries)

    # ---- who takes part

    def _entry(self, topic: str, address: str = "", way: str = "bind", **keys: object) -> str:
        address = address or loopback(self.cluster.take_port())
        self._entries.append({"topic": topic, way: address, **keys})
        return address

    def _add(self, topic: str, library: str, kind: str, address: str, **facts: Any) -> None:
        name = f"{topic}-{library}-{kind}{'-named' if facts.get('is_named') else ''}"
        record = Program(name, kind, gives_receipts=LIBRARIES[library].zmtp > (3, 0), **facts)
        self.topics.setdefault(topic, Topic(topic)).programs.append(record)
        self.peers[name] = Peer(library, record, address, self.cluster.root)

    def _add_named(
        self, topic: str, library: str, kind: str = "sub", address: str = "", **facts: Any
    ) -> str:
        resend = {"resend": RESEND[library]} if library in RESEND else {}
        address = self._entry(topic, address, subscriber=f"{library}-{kind}", **resend)
        self._add(topic, library, kind, address, is_named=True, **resend, **facts)
        return address

    def _add_news(self) -> None:
        address = self._entry("news")
        for library in GENERAL_LIBRARIES:
            self._add("news", library, "pub", address)
            self._add_named("news", library)
        for kind in "xpub", "push", "req", "dealer", "sub":
            self._add("news", "pyzmq", kind, address)
        self._add("news", "jeromq", "req", address)
        self._add("news", "go", "sub", address, prefix=b"news-pyzmq")
        self._add_named("news", "pyzmq", "xsub", prefix=b"news-pyzmq-p")

    def _add_groups(self) -> None:
        jobs = self._entry("jobs", group="workers")
        calls = self._entry("calls", group="workers")
        for library in GENERAL_LIBRARIES:
            self._add("jobs", library, "push", jobs)
            self._add("jobs", library, "pull", jobs)
            self._add("calls", library, "req", calls)
            self._add("calls", library, "rep", calls)
        self._add("calls", "pyzmq", "dealer", calls)

    def _add_others(self) -> None:
        self._add("blocks", "pyzmq", "pub", "@" + self._entry("blocks", way="connect"))
        self._add_named("blocks", "node", address=f"ipc://{self.cluster.root}/blocks")

        self._add("scans", "bluesky", "pub", self._add_named("scans", "bluesky"))

        self.bulk_address = self._add_named("bulk", "pyzmq")
        self._add("bulk", "libzmq", "push", self.bulk_address)
        self._add("bulk", "libzmq", "sub", self._entry("bulk"))

    def steady_topics(self) -> list[Topic]:
        return [topic for topic in self.topics.values() if topic.name != "bulk"]

    # ---- traffic

    def start(self) -> None:
        self.cluster.start()
        self.fronts.start()
        for name, peer in self.peers.items():
            self.note(Kind.PROGRAM_START, "start", name)
            peer.start()
        self._feeder.start()
        self.settle()

    def _feed(self) -> None:
        for tick in itertools.count():
            began = time.monotonic()
            if self._is_over.wait(TICK_S):
                return
            if (waited := time.monotonic() - began) > STANDSTILL_S:
                self._note_standstill(waited)
            self._send_to(SENDERS, with_scan=tick % TICKS_PER_SCAN == 0)

    def _note_standstill(self, seconds: float) -> None:
        """A virtual machine may stand still. That pauses all processes, as a planned fault does."""
        for kind in Kind.NODES, Kind.FRONT_PAUSE, Kind.PROGRAM_STALL:
            self.note(kind, f"the machine stands still for {seconds:.0f} s").struck -= seconds

    def _send_to(self, types: tuple[str, ...], with_scan: bool = False) -> None:
        for topic in self.steady_topics():
            for sender in topic.of_type(*types):
                if with_scan or topic.name != "scans":
                    # The REP of go-zeromq takes the last empty frame for the end of the envelope.
                    self.peers[sender.name].send_next(has_empty_frames=topic.name != "calls")

    def burst(self, count: int) -> None:
        """Put messages on their way, so that the next fault has something to hit."""
        for _ in range(count):
            self._send_to(("pub", "xpub", "push", "dealer"))

    def note(self, kind: Kind, text: str, program: str = "") -> Fault:
        """Record a fault that has just struck."""
        self.faults.append(Fault(kind, self.settled_at, time.time(), program=program, text=text))
        return self.faults[-1]

    def settle(self) -> None:
        """Wait until all that was sent so far has arrived or is lost, and end the faults' windows.

        Connections keep their order. So it is enough that each program has passed a newer message.
        """
        began = time.time()
        self._await_groups()
        firsts = {name: len(peer.record.events) for name, peer in self.peers.items()}
        now = time.time()

        def all_work() -> bool:
            self._require_processes()
            idle = [name for each in self.steady_topics() for name in _idle(each, firsts, now)]
            assert not idle, f"these pass no new message: {idle}"
            return True

        wait_until("all programs work", all_work, PATIENCE_S, interval=0.1)
        for fault in self.faults:
            fault.until = min(fault.until, time.time())
        self.settled_at = began

    def _await_groups(self) -> None:
        """Wait until the groups have acknowledged what they have now."""
        for topic in "jobs", "calls":
            self._group_of(topic)  # An answer shows that earlier publishes have ended.
            began = time.time()
            wait_until(
                f"the group of {topic} has acknowledged its messages",
                lambda t=topic, moment=began: self._has_finished(t, moment),
                PATIENCE_S,
                interval=0.2,
            )

    def _group_of(self, topic: str) -> dict[str, Any]:
        return self.cluster.json("topic", topic, "--timeout", "60s")["groups"][0]

    def _has_finished(self, topic: str, moment: float) -> bool:
        asked_at = time.time()
        age = self._group_of(topic)["oldest_age_s"]
        return age is None or asked_at - age > moment

    def _require_processes(self) -> None:
        for name, peer in self.peers.items():
            if peer.has_crashed:
                raise RuntimeError(f"{name} has ended: {peer.errors.read_text()[-2000:]}")
        if not self.fronts.newest.running:
            log = self.fronts.newest.log_file.read_text()[-2000:]
            raise RuntimeError(f"the front has ended: {log}")

    # ---- the end

    def finish(self) -> Findings:
        """End the traffic, and account for all messages once the programs are silent."""
        self.settle()
        self._is_over.set()
        self._feeder.join()
        counts = [0]

        def is_silent() -> bool:
            counts.append(sum(len(peer.record.events) for peer in self.peers.values()))
            return len(set(counts[-4:])) == 1

        wait_until("the programs are silent", is_silent, PATIENCE_S, interval=1)
        for topic in self.topics.values():
            self.fronts.read_into(topic)
        scans = self.topics["scans"]
        scans.stored = [
            dataclasses.replace(each, frames=_as_reported(each.frames)) for each in scans.stored
        ]
        return audit(list(self.topics.values()), self.faults)

    def close(self) -> None:
        self._is_over.set()
        for peer in self.peers.values():
            peer.kill()
        self.fronts.close()


def _idle(topic: Topic, firsts: dict[str, int], since: float) -> list[str]:
    """Return the programs that have not yet passed a message which was sent after a time."""
    sent = {
        each.name: {event.frames for event in each.sent(firsts[each.name]) if event.time > since}
        for each in topic.of_type(*SENDERS)
    }
    got = {
        each.name: {event.frames for event in each.received(firsts[each.name])}
        for each in topic.programs
    }
    all_sent = set().union(*sent.values())
    all_got = set().union(*got.values())

    def works(program: Program) -> bool:
        name = program.name
        if program.type == "dealer":
            labels = {frames[0] for frames in sent[name]}
            return any(split_envelope(reply)[0][0] in labels for reply in got[name])
        if program.type == "req":
            return len(got[name]) >= 2  # The first may be the reply to an older request.
        if program.type == "rep":
            return bool(got[name])
        return bool(sent[name] & all_got if program.type in SENDERS else got[name] & all_sent)

    return [program.name for program in topic.programs if not works(program)]


def _as_reported(frames: Frames) -> Frames:
    """Turn a message of Bluesky's Publisher into the name and the uid of its document."""
    (frame,) = frames
    _, name, document = frame.split(b" ", 2)
    return name, pickle.loads(document)["uid"].encode()
