"""Three nodes, the front, and programs on all libraries, which send numbered messages."""

from __future__ import annotations

import dataclasses
import itertools
import pickle
import random
import threading
import time
from typing import Any

from accounting import audit
from accounting.causes import Findings, describe
from accounting.record import SENDERS, Fault, Frames, Kind, Program, Topic, split_envelope
from cluster import Cluster
from middles import Fronts, loopback
from participants import Participants
from waiting import wait_until

TICK_S = 0.4  # between two messages of a sender
TICKS_PER_SCAN = 4
PATIENCE_S = 90
STANDSTILL_S = 3  # A tick that takes longer shows that the whole machine was paused.
LARGE_SIZES = (70_000, 1_000_000, 2_200_000, 8_000_000)
REPLY_BYTES_MAX = 2_000_000
SETTINGS = "history: keep\nzeromq_journal: {size: 256MiB}\n"


class Bus:
    """Owns all processes but the nodes. Only the topic `bulk` has no steady traffic."""

    def __init__(self, cluster: Cluster, chance: random.Random) -> None:
        self.cluster = cluster
        self.participants = Participants(cluster, chance)
        self.topics = self.participants.topics
        self.peers = self.participants.peers
        self.fronts = Fronts(cluster, self.participants.entries)
        self.faults: list[Fault] = []
        self.settled_at = 0.0  # All messages from before this time have arrived.
        self._spare_entry = {"topic": "spare", "bind": loopback(cluster.take_port())}
        self._is_over = threading.Event()
        self._feeder = threading.Thread(target=self._feed, daemon=True)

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

    def send_large(self, chance: random.Random) -> None:
        """Let one of the drawn senders send a large message. A worker repeats it in its reply."""
        kinds = "pub", "push", "dealer"
        peer = chance.choice(
            [each for each in self.participants.drawn if each.record.type in kinds]
        )
        size = chance.choice(LARGE_SIZES)
        peer.send_large(min(size, REPLY_BYTES_MAX) if peer.record.type == "dealer" else size)

    def reload(self) -> None:
        """Add an entry that no program uses, or remove it again."""
        entries = self.participants.entries
        is_there = self._spare_entry in self.fronts.entries
        self.fronts.reload(entries if is_there else [*entries, self._spare_entry])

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

        wait_until("all programs work", all_work, PATIENCE_S, interval=0.25)
        for fault in self.faults:
            fault.until = min(fault.until, time.time())
        self.settled_at = began

    def _await_groups(self) -> None:
        """Wait until the groups have done what they have now. They do not keep its order."""
        for topic in self.topics.values():
            if topic.of_type("pull"):
                self._await_jobs(topic)
            elif topic.of_type("rep"):
                self._await_replies(topic.name)

    def _await_jobs(self, topic: Topic) -> None:
        self.fronts.read_into(topic)

        def all_have_arrived() -> bool:
            self._require_processes()
            got = {event.frames for each in topic.of_type("pull") for event in each.received()}
            missing = [describe(each.frames) for each in topic.stored if each.frames not in got]
            assert not missing, f"no PULL has got {len(missing)} jobs, such as {missing[:3]}"
            return True

        wait_until(f"the jobs of {topic.name} arrive", all_have_arrived, PATIENCE_S, interval=0.2)

    def _await_replies(self, topic: str) -> None:
        self._group_of(topic)  # An answer shows that earlier publishes have ended.
        began = time.time()
        wait_until(
            f"the group of {topic} has acknowledged its messages",
            lambda: self._has_finished(topic, began),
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
        if scans := self.topics.get("scans"):
            scans.stored = [
                dataclasses.replace(each, frames=_as_reported(each.frames)) for each in scans.stored
            ]
        return audit(list(self.topics.values()), self.faults)

    def close(self) -> None:
        self._is_over.set()
        self.participants.close()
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
