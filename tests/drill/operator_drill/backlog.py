"""Messages that wait for the whole seed, while steps prune, damage and replace what holds them.

The topic `backlog` has the default retention, a group and a named subscriber. Both read a part of
it before each step, and never catch up. The topic `large` has messages of several parts.
"""

from __future__ import annotations

import json
import random

from .cluster import Cluster
from .model import Facts
from .shell import Failure, Shell

READERS = ("--group slow", "--subscriber late")
BATCH = 12
LARGE_BYTES = 2_500_000
LARGE_MESSAGES_MAX = 2


class Backlog:
    """The facts say what the topics must have. This remembers the number of each message."""

    def __init__(self, shell: Shell, cluster: Cluster) -> None:
        self._shell = shell
        self._cluster = cluster
        self._numbers: dict[str, int] = {}  # They outlive a restore.

    def set_up(self) -> None:
        """Add the readers."""
        self._shell.run("app topic backlog --add-group slow")
        self._shell.run("app topic backlog --add-subscriber late")

    def advance(self, facts: Facts, label: str, chance: random.Random) -> None:
        """Publish a batch, and let each reader continue exactly where it was."""
        self._shell.run(f"seq -f {label}.%g {BATCH} >batch && app publish backlog --lines <batch")
        facts.backlog += [f"{label}.{number + 1}" for number in range(BATCH)]
        for reader in READERS:
            start, count = facts.read.get(reader, 0), chance.randrange(1, BATCH)
            output = self._shell.run(f"app subscribe backlog {reader} --limit {count}")
            found, promised = self._names_in(output), facts.backlog[start : start + count]
            if found != promised:
                raise Failure(f"the reader {reader} has got {found}, and not {promised}")
            facts.read[reader] = start + count
        is_drawn = chance.random() < 0.4
        if is_drawn and not self._cluster.old and len(facts.large) < LARGE_MESSAGES_MAX:
            self._shell.run(f"publish_large {label} {LARGE_BYTES}")
            facts.large.append(label)

    def delete_large(self, facts: Facts) -> None:
        """Make room for a step with a small budget."""
        self._shell.run("app delete --prefix 'large#' --topics-and-locks")
        facts.large.clear()

    def check(self, facts: Facts) -> None:
        """Each node alone has every unfinished message, with its bytes and its first number."""
        finished = min(facts.read.get(reader, 0) for reader in READERS)
        options = [""]
        if not self._cluster.old:
            options = [
                f"--endpoint {each['endpoint']}" for each in self._cluster.reports().values()
            ]
        for option in options:
            self._expect(f"later {option}", [], facts.waiting)
            self._expect(f"large {option}", [], facts.large)
            self._expect(f"backlog {option}", facts.backlog[:finished], facts.backlog[finished:])

    def _expect(self, arguments: str, may: list[str], must: list[str]) -> None:
        if not must:
            return
        found = self._names_in(self._shell.read(f"kept_messages {arguments}"))
        extra = found[: -len(must)]
        if found[-len(must) :] != must or not set(extra) <= set(may):
            raise Failure(f"{arguments} has {found}, and not {must}")

    def _names_in(self, output: str) -> list[str]:
        names = []
        for row in map(json.loads, output.splitlines()):
            name, is_large, _ = row["value"].partition("\n")
            if is_large and row["value"] != (f"{name}\n" * LARGE_BYTES)[:LARGE_BYTES]:
                raise Failure(f"the large message {name} has other bytes")
            number = self._numbers.setdefault(name, row["revision"])
            if number != row["revision"]:
                raise Failure(f"the message {name} had the number {number}, not {row['revision']}")
            names.append(name)
        return names
