"""What a check records. In a `Report`, times are seconds since the workers began."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from paxledger.check_runner.failures import Excuse
from paxledger.lab.checks import sources
from paxledger.lab.schedule import Action
from paxledger.transport.arguments import key_like


@dataclass(frozen=True)
class Calls:
    """How the calls of your function ended. `calls["producer"]` counts those of one role.

    Attributes:
        done: The number of calls that returned.
        unknown: The number of calls that were cut short. Each may have made all, some or none of
            its writes.

    Example:
        >>> calls = Calls.sum({"producer": Calls(5, 1), "consumer": Calls(4, 0)}.items())
        >>> calls.done, calls["producer"].unknown
        (9, 1)
    """

    done: int = 0
    unknown: int = 0
    roles: Mapping[str, Calls] = field(default_factory=dict, repr=False)

    @classmethod
    def sum(cls, counts: Iterable[tuple[str, Calls]]) -> Calls:
        """Add up counts, each with the name of its role."""
        roles: dict[str, Calls] = {}
        for role, each in counts:
            before = roles.get(role, cls())
            roles[role] = cls(before.done + each.done, before.unknown + each.unknown)
        done = sum(each.done for each in roles.values())
        unknown = sum(each.unknown for each in roles.values())
        return cls(done, unknown, roles)

    def __getitem__(self, role: str) -> Calls:
        return self.roles[role]


@dataclass(slots=True)
class Call:
    """A call of a worker to Paxledger, such as `get('alice')`.

    Attributes:
        outcome: "ok", "error", "unknown" if it may have written, or "open".
        result: What it returned or raised, as a short text.
        revision: The revision of its write, even if the worker never learned it; otherwise 0.
        method: The name of what it called, such as "get" or "txn.put".
    """

    start: float
    text: str
    file: str
    line: int
    end: float | None = None
    outcome: str = "open"
    result: str = ""
    revision: int = 0
    method: str = ""

    @property
    def place(self) -> str:
        """The place in the source, such as `bank.py:12`."""
        return sources.place(self.file, self.line)

    def __str__(self) -> str:
        if self.outcome == "ok":
            is_revision = self.revision and self.result == str(self.revision)
            result = f"revision {self.result}" if is_revision else self.result
            return f"{self.text} → {result}" if result else self.text
        if self.outcome == "unknown":
            ran = f"; it wrote revision {self.revision}" if self.revision else ""
            return f"{self.text} → {self.result or 'cut short'}, outcome unknown{ran}"
        return f"{self.text} → {self.result or 'no answer yet'}"


@dataclass
class Trouble:
    """An exception of a worker, or its end.

    Attributes:
        since: When the call, the command or the job began that failed.
        victim: The thread, task or job that it has killed; empty if the function raised it.
    """

    worker: str
    name: str
    text: str
    time: float
    since: float
    excuse: int = Excuse.NONE
    victim: str = ""


@dataclass
class Attempt:
    """An attempt at a job that raised an exception; without `trouble`, one that was rejected.

    Attributes:
        key: The key that exists while the job is open.
        token: The revision at which the worker got the job.
    """

    key: str
    token: int
    trouble: Trouble | None = None


@dataclass(eq=False)
class LockWait:
    """A thread, a task or a command that waits for the lock `name`.

    Attributes:
        held: The names of the locks that it holds, each with its key.
        is_final: Whether nothing else in its process could end the wait or release these locks.
    """

    start: float
    worker: str
    name: bytes
    held: dict[bytes, bytes]
    is_final: bool = False
    file: str = ""
    line: int = 0

    def __str__(self) -> str:
        held = ", ".join(repr(key_like("", name)) for name in self.held)
        place = f" at {sources.place(self.file, self.line)}" if self.file else ""
        return f"{self.worker} holds {held}, and waits for {key_like('', self.name)!r}{place}"


@dataclass
class Span:
    """A bar of the timeline: "calls", "leader", or the kind of a fault."""

    start: float
    end: float
    kind: str


@dataclass
class Strike(Span):
    """A fault that struck.

    Attributes:
        target: A worker, or nodes.
        detail: Where in the program it struck, or the fault as in `paxledger fault`.
        action: The action of a schedule that repeats this fault.
        request: The name or the action by which it was asked for.
        leases: How many leases of the worker it ended.
    """

    target: str
    detail: str
    action: Action
    request: str
    leases: int = 0

    def __str__(self) -> str:
        verb = _VERBS.get(self.kind)
        if verb is None:
            return self.detail
        ended = f"; {plural(self.leases, 'lease')} ended" if self.leases else ""
        return f"{verb} {self.detail}".strip() + ended


_VERBS = {
    "kill_client": "killed",
    "pause_client": "paused",
    "stall_client": "paused beyond its time to live",
    "cut_client": "cut off",
    "lose_reply": "lost a reply",
    "lose_request": "lost a request",
}


def plural(count: int, word: str) -> str:
    """Return a text such as "2 faults"."""
    return f"{count:,} {word}{'' if count == 1 else 's'}"


def printable(text: str) -> str:
    """Return a line with escapes for what a terminal would obey, or a page could not hold."""
    return "".join(each if each.isprintable() else ascii(each)[1:-1] for each in text)
