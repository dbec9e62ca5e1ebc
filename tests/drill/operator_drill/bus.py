"""ZeroMQ programs behind the front, and the account of their messages (tests/zeromq/README.md)."""

from __future__ import annotations

import json
import time

from accounting import audit
from accounting.record import SENDERS, Fault, Frames, Kind, Program, Stored, Topic, parse_event
from accounting.store import messages_of, replies_of

from .model import Model
from .shell import Failure, Shell

# Each topic has a front of its own, with this port and these options, and these programs.
ENTRIES = {
    "news": (5577, "--subscriber archive", ("push", "req", "sub")),
    "tasks": (5578, "--group workers", ("push", "pull")),
    "calls": (5579, "--group workers", ("req", "rep")),
}
# The topics keep all messages. So a pruned cluster still shows what it has stored, and a prune
# alone costs the subscriber nothing.
KEEP = 1_000_000


class Bus:
    """The programs run for the whole seed. Its account begins again with each new cluster."""

    def __init__(self, shell: Shell, is_old: bool) -> None:
        self.is_old = is_old  # The fronts are of the last release: no journal, and no reload.
        self._shell = shell
        self._fronts_run = False
        self._faults: list[Fault] = []
        self._settled_at = 0.0  # All earlier messages are accounted for.
        self._began_at = 0.0  # when the present cluster began
        self._inherited: dict[str, set[Frames]] = {name: set() for name in ENTRIES}
        self._trimmed: set[Frames] = set()  # A topic need not keep these.

    def set_up(self) -> None:
        """Create the topics, and start the programs, which wait for their fronts."""
        for name, (port, _, types) in ENTRIES.items():
            self._shell.run(f"app topic bus/{name} --keep {KEEP}")
            for kind in types:
                self._shell.run(f"start_program {name} {kind} {port}")

    def start_front(self, name: str) -> None:
        """Start the front of a topic, as on a machine without a node."""
        port, options, _ = ENTRIES[name]
        self._shell.run(f"start_zeromq {name} {port} {options}")

    def start_fronts(self) -> None:
        """Start all fronts."""
        for name in ENTRIES:
            self.start_front(name)
        self._fronts_run = True

    def renew_fronts(self) -> None:
        """Give the fronts the present credentials. A reload is no fault, and excuses nothing."""
        if not self._fronts_run:
            self.start_fronts()
            return
        for name in ENTRIES:
            self._shell.run(f"reload_zeromq {name}")

    def end_fronts(self, how: str, *, have_read_all: bool = False) -> None:
        """End the fronts with `stop` or `crash`. Only what they have not read may be lost."""
        self.note(Kind.FRONT_STOP if how == "stop" or have_read_all else Kind.FRONT_KILL)
        for name in ENTRIES:
            self._shell.run(f"{how} zeromq-{name}")
        self._fronts_run = False

    def send_into_journals(self, label: str) -> None:
        """While the cluster is down, let each sender send a message, which its front must read."""
        self._shell.run(f"send_zeromq {label}")
        for name, (_, _, types) in ENTRIES.items():
            senders = sum(kind in SENDERS for kind in types)
            self._shell.run(f"eventually zeromq_counts {name} buffered_messages {senders}")

    def note(self, kind: Kind, program: str = "") -> None:
        """Record a fault. Its window is the present step."""
        self._faults.append(Fault(kind, self._settled_at, time.time(), program=program))

    def inherit(self, model: Model) -> None:
        """Check that a new cluster has the messages of its moment, and leave them out from now."""
        self._began_at = time.time()
        for name in ENTRIES:
            found, promised = self._scan(name), model.bus_messages.get(name, [])
            wrong = [each for each in {*found} ^ {*promised} if not self._is_trimmed(name, each)]
            if wrong:
                raise Failure(f"the new cluster differs from its moment in bus/{name}: {wrong[:3]}")
            self._inherited[name] = {message.frames for message in promised}

    def trim_news(self, model: Model, label: str) -> None:
        """Delete the kept messages of `news`, so that only the history has them."""
        self._shell.run(f"send_zeromq {label} && eventually news_has_stored {label}")
        self._trimmed |= {message.frames for message in self._read_stored("news", model)}
        self._shell.run("app topic bus/news --keep 1")

    def keep_news(self) -> None:
        """Undo the retention of trim_news()."""
        self._shell.run(f"app topic bus/news --keep {KEEP}")

    def _is_trimmed(self, name: str, message: Stored) -> bool:
        return name == "news" and message.frames in self._trimmed

    def check(self, model: Model, label: str) -> None:
        """Send one more message with each sender, and wait until the account has no violation."""
        self._faults.append(Fault(Kind.NODES, self._settled_at, self._settled_at))
        if self.is_old:  # Whenever its lease ends, it repeats messages as after a restart.
            self._faults.append(Fault(Kind.FRONT_STOP, self._settled_at, self._settled_at))
        self._shell.run(f"send_zeromq {label} && eventually zeromq_has_passed {label}")
        deadline = time.monotonic() + self._shell.patience_s
        while True:
            topics = [self._read_topic(name, model) for name in ENTRIES]
            findings = audit(topics, self._faults)
            if not findings.violations:
                break
            if time.monotonic() > deadline:
                raise Failure(f"the account of the ZeroMQ messages:\n{findings}")
            time.sleep(0.25)
        self._settled_at = time.time()
        for fault in self._faults:
            fault.until = min(fault.until, self._settled_at)

    def _scan(self, name: str) -> list[Stored]:
        lines = self._shell.read(f"kept_messages bus/{name}").splitlines()
        return messages_of([json.loads(line) for line in lines])

    def _read_stored(self, name: str, model: Model) -> list[Stored]:
        """Return all messages that a topic has or had, and tell the model."""
        known = model.bus_messages.get(name, [])
        stored = {*self._scan(name), *(each for each in known if self._is_trimmed(name, each))}
        model.bus_messages[name] = sorted(stored, key=lambda message: message.number)
        return model.bus_messages[name]

    def _read_topic(self, name: str, model: Model) -> Topic:
        inherited, oldest = self._inherited[name], model.moments[0]
        topic = Topic(name, pruned_through=oldest.revision)
        topic.stored = [
            each for each in self._read_stored(name, model) if each.frames not in inherited
        ]
        topic.programs = [self._read_program(name, kind) for kind in ENTRIES[name][2]]
        if topic.of_type("rep"):
            history = f"app history --prefix 'bus/{name}#reply/' --after {oldest.word}"
            topic.replies = {
                number: replies
                for number, replies in replies_of(self._shell.ask(history)["changes"]).items()
                if replies[0][1:] not in inherited
            }
        return topic

    def _read_program(self, topic: str, kind: str) -> Program:
        name = f"{topic}-{kind}"
        lines = (self._shell.view / f"zeromq/{name}.out").read_text().split("\n")[:-1]
        # A restored cluster may deliver again what had been delivered after its moment.
        events = [
            event
            for event in map(parse_event, lines)
            if event.time > self._began_at and event.frames not in self._inherited[topic]
        ]
        return Program(name, kind, is_named=kind == "sub", events=events)
