"""What the docs promise that the cluster holds. It learns only from acknowledged requests."""

from __future__ import annotations

import copy
from dataclasses import dataclass, field

from accounting.record import Stored


@dataclass(frozen=True, order=True)
class Change:
    """One entry of the history. A delete has no value."""

    revision: int
    key: str
    value: str | None
    user: str


@dataclass
class Job:
    """A job for the worker."""

    published: int  # a revision
    due_us: int
    finished: int | None = None  # At this revision it was known to be acknowledged.
    must_run: bool = True  # This is false if it may have run before a restore.


@dataclass
class Facts:
    """All that only the operator changes, and that a backup keeps."""

    credentials: dict[str, str] = field(default_factory=dict)  # the valid file of each user
    password: str = "example"  # of alice, at the front
    guest: str = ""  # another user of the front
    waiting: list[str] = field(default_factory=list)  # messages that no worker takes
    delayed: list[str] = field(default_factory=list)  # messages that are due in a day
    backlog: list[str] = field(default_factory=list)  # all messages of that topic
    read: dict[str, int] = field(default_factory=dict)  # how many each of its readers has had
    large: list[str] = field(default_factory=list)  # the names of the large messages


@dataclass(frozen=True)
class Moment:
    """A revision that steps can return to."""

    name: str
    revision: int
    facts: Facts

    @property
    def word(self) -> str:
        """The revision, as the shell gets it in any run."""
        return f'"$(at {self.name})"'


@dataclass
class Model:
    """One cluster. A restore or a recovery begins another."""

    origin: dict[str, str] = field(default_factory=dict)
    facts: Facts = field(default_factory=Facts)
    changes: list[Change] = field(default_factory=list)
    jobs: dict[str, Job] = field(default_factory=dict)
    moments: list[Moment] = field(default_factory=list)  # The history reaches back to the first.
    pruned: Moment | None = None  # the newest that is gone
    first_block: int = 1
    bus_messages: dict[str, list[Stored]] = field(default_factory=dict)  # as last accounted for

    def data(self, revision: int | None = None) -> dict[str, str]:
        """Return the keys and values at a revision, or the present ones."""
        data = dict(self.origin)
        for change in sorted(self.changes):
            if revision is not None and change.revision > revision:
                break
            if change.value is None:
                del data[change.key]
            else:
                data[change.key] = change.value
        return data

    def history(self) -> list[Change]:
        """Return the changes that every node must keep."""
        return sorted(each for each in self.changes if each.revision > self.moments[0].revision)

    def moment(self, name: str, revision: int) -> Moment:
        """Return a moment with the present facts."""
        return Moment(name, revision, copy.deepcopy(self.facts))

    def prune(self, before: Moment, first_block: int) -> None:
        """Forget the moments before one."""
        while self.moments[0] != before:
            self.pruned = self.moments.pop(0)
        self.first_block = first_block

    def successor(self, at: Moment) -> Model:
        """Return the model of a new cluster that has the state of a moment."""
        model = Model(self.data(at.revision), copy.deepcopy(at.facts))
        for name, job in self.jobs.items():
            is_finished = job.finished is not None and job.finished <= at.revision
            if job.published <= at.revision and not is_finished:
                model.jobs[name] = Job(0, job.due_us, must_run=False)
        for topic, messages in self.bus_messages.items():
            model.bus_messages[topic] = [each for each in messages if each.number <= at.revision]
        return model


@dataclass
class Backup:
    """A file, and what it can restore."""

    file: str
    model: Model
    end: Moment
    moments: list[Moment] = field(default_factory=list)  # for `restore --at`
    can_continue: bool = False
