"""Whether the values that the clients of an experiment saw are linearizable.

The ledger has the order of each key's versions, so no search is needed. This places every request
at its version, and the simulator's checker judges them (bindings/lab_binding.cpp).
"""

from __future__ import annotations

import bisect
import hashlib
import heapq
import os
from collections import Counter, defaultdict
from collections.abc import Sequence
from typing import Any, NamedTuple

from paxledger import _core, op
from paxledger.aio import AsyncClient
from paxledger.cluster.local import Cluster
from paxledger.errors import Error, NotFound
from paxledger.lab.experiments.workload import Operation

KINDS = ("get", "put", "delete")
_TEXT_MAX = 24


class Seen(NamedTuple):
    """A row of `Result.values`; docs/reference/result-format.md describes it."""

    start: float
    end: float
    workload: str
    kind: str
    key: str
    value: str | None
    revision: int | None  # None for a write without an answer; 0 for a missing key

    def __str__(self) -> str:
        if self.revision is None:
            return f"{self.kind} without an answer"
        if self.revision == 0:
            return f"{self.kind} found nothing"
        verb = {"get": "get read", "put": "put wrote", "delete": "delete made"}[self.kind]
        return f"{verb} revision {self.revision}"


def text_of(value: str | bytes) -> str:
    """Return a short text as it is, and else "#" with a digest."""
    data = value.encode() if isinstance(value, str) else bytes(value)
    is_plain = len(data) <= _TEXT_MAX and data.isascii() and not data.startswith(b"#")
    if is_plain and data.decode().isprintable():
        return data.decode()
    return f"#{hashlib.blake2b(data, digest_size=8).hexdigest()}"


async def observe(db: AsyncClient, operation: Operation, consistency: str) -> tuple[Any, int]:
    """Send a request of `KINDS`, and return `value` and `revision` of its `Seen`."""
    kind, key, value = operation
    if kind == "put":
        return text_of(value), await db.put(key, value)
    if kind == "delete":  # Unlike delete(), a transaction returns its revision.
        commit = await db.commit(then=[op.delete(key)])
        return None, commit.revision if commit.results[0] else 0
    try:
        entry = await db.entry(key, consistency=consistency)
    except NotFound:
        return None, 0
    return text_of(entry.value), entry.revision


def judge(cluster: Cluster, seen: Sequence[Seen], since: int) -> dict[str, Any]:
    """Return `verdict`, `failure` and `violation`. The run began at the revision `since`."""
    by_key: dict[str, list[Seen]] = defaultdict(list)
    for each in sorted(seen, key=lambda each: each.start):
        by_key[each.key].append(each)
    if all(each.revision is None for each in seen):
        return _verdict("inconclusive", "no get, put or delete was answered")
    versions: dict[str, dict[int, str | None]] = defaultdict(dict)
    try:
        with cluster.client() as db:
            for change in db.history(prefix=os.path.commonprefix(list(by_key)), after=since):
                value = None if change.deleted else text_of(change.value)
                versions[change.key][change.revision] = value
    except Error as error:
        return _verdict("inconclusive", f"the history could not be read: {error}")
    found = [violation(requests, versions[key], since) for key, requests in by_key.items()]
    if not any(found):
        return _verdict("passed", "")
    first = min(filter(None, found), key=lambda requests: requests[-1].start)
    told = [f"{each} ({each.workload}, {each.start:.4f} to {each.end:.4f} s)" for each in first]
    why = "the ledger has no such version" if len(first) == 1 else "the ledger has the other order"
    return _verdict("linearizability", f"{first[0].key!r}: {', then '.join(told)}; {why}", first)


def _verdict(verdict: str, failure: str, requests: Sequence[Seen] = ()) -> dict[str, Any]:
    return {"verdict": verdict, "failure": failure, "violation": [e._asdict() for e in requests]}


def violation(requests: list[Seen], changes: dict[int, str | None], since: int) -> list[Seen]:
    """Return one or two requests that the changes of their key cannot explain; none if all is well.

    Args:
        requests: The requests for one key, in the order of their starts.
        changes: The value that each revision above `since` gave it; None for a delete.
        since: The revision before the run. The value of a version up to it is taken from the first
            request that read it.
    """
    older = [each for each in requests if each.revision and each.revision <= since]
    known = {**{each.revision or 0: each.value for each in reversed(older)}, **changes}
    if known and known[min(known)] is None:
        known[0] = ""  # The first change is a delete, so the key had some value before.
    revisions = sorted(known)
    values = [known[revision] for revision in revisions]
    placed = _placed(requests, revisions, values, since)
    seen = []
    for each, wrote, version in placed:
        end = None if each.revision is None else round(each.end * 1e9)
        # A revision that the ledger lacks counts as a value that was there before any version.
        value = (each.value or "") if each.revision and not version else each.value
        seen.append((wrote, version, value, round(each.start * 1e9), end))
    return [placed[position][0] for position in _core.find_violation(values, seen)]


def _placed(
    requests: list[Seen], revisions: list[int], values: list[str | None], since: int
) -> list[tuple[Seen, bool, int]]:
    """Return the requests, each with whether it wrote, and the number of its version."""
    numbers = {revision: number for number, revision in enumerate(revisions, 1)}
    absent = [0, *(number for number, value in enumerate(values, 1) if value is None)]
    claimed = {each.revision for each in requests if each.kind != "get"}
    unclaimed: dict[str | None, list[int]] = defaultdict(list)
    for revision, value in zip(revisions, values, strict=True):
        if revision > since and revision not in claimed:
            unclaimed[value].append(numbers[revision])
    puts = Counter(each.value for each in requests if each.kind == "put")
    placed = []
    floor = 0  # the newest version that a completed request has seen
    running: list[tuple[float, int]] = []
    for each in requests:
        while running and running[0][0] < each.start:
            floor = max(floor, heapq.heappop(running)[1])
        if each.revision is None:
            # Only a unique value shows whether a put without an answer took effect.
            if each.kind == "put" and puts[each.value] == len(unclaimed[each.value]) == 1:
                placed.append((each, True, unclaimed[each.value][0]))
            continue
        if each.revision == 0:
            # The request found no key. Place it at the first absence that it may have seen.
            number = absent[min(bisect.bisect_left(absent, floor), len(absent) - 1)]
        else:
            number = numbers.get(each.revision, 0)
        placed.append((each, each.kind != "get" and bool(each.revision and number), number))
        heapq.heappush(running, (each.end, number))
    return placed
