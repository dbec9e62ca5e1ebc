"""What the accounting compares. All times are seconds since 1970."""

from __future__ import annotations

import enum
import math
from dataclasses import dataclass, field
from typing import NamedTuple

Frames = tuple[bytes, ...]
SENT, RECEIVED, GAVE_UP = ">", "<", "!"
SENDERS = ("pub", "xpub", "push", "req", "dealer")
DEFAULT_QUEUE = 1000  # of a socket, and also the default of `resend`


class Event(NamedTuple):
    """A line that a program has printed (tests/zeromq/README.md)."""

    time: float
    what: str
    frames: Frames


def parse_event(line: str) -> Event:
    milliseconds, what, text = line.rstrip("\n").split(" ")
    return Event(int(milliseconds) / 1000, what, tuple(map(bytes.fromhex, text.split(","))))


def line_of(frames: Frames) -> str:
    """Return the input that makes a program send these frames."""
    return ",".join(frame.hex() for frame in frames) + "\n"


def split_envelope(frames: Frames) -> tuple[Frames, Frames]:
    """Return the frames of a DEALER up to the first empty one, and the message after them."""
    end = frames.index(b"") + 1 if b"" in frames else 0
    return frames[:end], frames[end:]


@dataclass
class Program:
    """A program with one socket, through all its restarts. It never sends a message twice."""

    name: str
    type: str  # of its socket, such as "sub"
    gives_receipts: bool = True  # It speaks ZMTP 3.1.
    prefix: bytes = b""
    is_named: bool = False  # Its entry has `subscriber`.
    resend: int = DEFAULT_QUEUE  # of its entry
    queue: int = DEFAULT_QUEUE  # its RCVHWM
    acknowledges: bool = False  # It subscribes to the prefix "\xffdone" after each message.
    has_heartbeat: bool = False  # So a stall of either side can end its connection.
    lingers: bool = True  # Closing its socket waits until the queue is sent.
    stops_cleanly: bool = True  # With a default socket and small messages, none is half written.
    events: list[Event] = field(default_factory=list)

    def sent(self, first_event: int = 0) -> list[Event]:
        """Return what it has sent, without envelopes."""
        events = [event for event in self.events[first_event:] if event.what == SENT]
        if self.type == "dealer":
            return [event._replace(frames=split_envelope(event.frames)[1]) for event in events]
        return events

    def received(self, first_event: int = 0) -> list[Event]:
        return [event for event in self.events[first_event:] if event.what == RECEIVED]


@dataclass(frozen=True)
class Stored:
    """A message in the cluster."""

    number: int
    frames: Frames
    time: float | None = None  # of its block; None if the history may be pruned


@dataclass
class Topic:
    """A topic with all programs that use it."""

    name: str
    programs: list[Program] = field(default_factory=list)
    stored: list[Stored] = field(default_factory=list)
    replies: dict[int, list[Frames]] = field(default_factory=dict)  # each put, by request
    pruned_through: int = 0  # The replies to requests up to this number may be pruned.

    def of_type(self, *types: str) -> list[Program]:
        return [program for program in self.programs if program.type in types]

    def times(self) -> dict[Frames, float]:
        """Return when each stored message was stored, or else when it was sent."""
        sent = {
            event.frames: event.time for each in self.of_type(*SENDERS) for event in each.sent()
        }
        return {each.frames: each.time or sent.get(each.frames, 0.0) for each in self.stored}


class Kind(enum.Enum):
    """The faults that the accounting tells apart."""

    NODES = "any fault of nodes or of their links"
    FRONT_KILL = "the front crashes"
    FRONT_STOP = "the front gets SIGTERM, or another one takes over"
    FRONT_PAUSE = "the front gets SIGSTOP"
    FRONT_RELOAD = "the front gets SIGHUP, and reads its edited file"
    LINK_CUT = "the connection between a program and the front is reset"
    LINK_STALL = "that connection passes nothing for a while"
    SOCKET_CLOSE = "a sender closes its socket, and opens a new one"
    PROGRAM_START = "a program starts for the first time"
    PROGRAM_KILL = "a program is killed, and starts again"
    PROGRAM_STALL = "a program is paused, or takes no messages from its socket"
    PRUNE = "the history is deleted"


@dataclass
class Fault:
    """A fault with its window. No message from outside the window can have suffered from it."""

    kind: Kind
    since: float  # All earlier messages were seen to have arrived before the fault struck.
    struck: float  # For a kill: the last moment at which the process can have run.
    until: float = math.inf  # All programs were seen to work again.
    program: str = ""  # the name, for a fault of a program or of its link
    text: str = ""
    began: float = math.inf  # For a kill that took a while: the moment before the signal.

    @property
    def earliest(self) -> float:
        """The first moment at which it can have had an effect."""
        return min(self.began, self.struck)
