"""The verdict of a check with its explanation: as text, in a notebook, and as a page."""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Literal

from paxledger import display
from paxledger._paths import typed_path
from paxledger._private_files import not_replaced, replace_privately
from paxledger.keys.entries import Change
from paxledger.lab.checks import timeline
from paxledger.lab.checks.findings import Call, Calls, Span, Strike, plural, printable
from paxledger.lab.schedule import Action
from paxledger.transport.connection import seconds

_FAULTS_SHOWN = 5
_OUTPUT_LINES = 5
_COLOURS = {"ok": "0,158,115", "failed": "240,70,60", "inconclusive": "230,159,0"}
_PAGE = """<!doctype html>
<html lang="en"><meta charset="utf-8"><title>Paxledger: {verdict}</title>
<meta http-equiv="Content-Security-Policy"
 content="default-src 'none'; img-src data:; style-src 'unsafe-inline'">
<style>body {{ font: 15px sans-serif; max-width: 60em; margin: 2em auto; padding: 0 1em }}
td, th {{ padding: 1px 1em 1px 0; vertical-align: top }} img {{ max-width: 100% }}</style>
{body}
</html>
"""


def _is_report_or_empty(path: Path) -> bool:
    if not path.is_file():
        return False
    start = _PAGE.partition("{verdict}")[0].encode()
    with path.open("rb") as stream:
        return stream.read(len(start)) in (start, b"")


@dataclass(repr=False, eq=False)
class Report:
    """What `check` found. It is true only if it is `ok`. Print it, or show it in a notebook.

    Times are seconds since the workers began.

    Attributes:
        verdict: "ok", "failed" or "inconclusive".
        reason: Why, in one line.
        cause: What failed: "always", "at_end", "exit", "deadlock", or the name of an exception.
        revision: The first revision that broke `always`.
        changes: The changes of that revision.
        writer: The worker that wrote it, or that raised the exception.
        source: The place of the call that wrote it, such as "bank.py:12".
        code: The line at that place.
        time: When it happened.
        traceback: The traceback of the exception or the invariant, or the stack of a hung worker.
        details: Lines about the revision, or about the last state.
        recent: For each worker, its last calls to Paxledger up to then.
        faults: The faults that struck up to then.
        lanes: For each worker and node, the bars of the timeline.
        output: The end of what each worker printed.
        seed: Repeats the faults, but not the timing.
        workers: The number of workers in each role.
        calls: How the calls of the program ended.
        revisions: How many were judged.
        excused: How many exceptions of each name the faults explain.
        duration: The seconds until the workers stopped, or until something failed.
        started_in: Seconds from the call of `check` until the workers began.
        judged_in: Seconds spent on replaying revisions and asking the invariants.
        untried: The default faults that could not strike, each with the reason.
        dead_jobs: How many messages became dead letters, also by `reject` or by faults.
    """

    seed: int
    workers: dict[str, int]
    calls: Calls
    revisions: int
    excused: dict[str, int]
    output: dict[str, str]
    duration: float
    started_in: float
    judged_in: float = 0.0
    verdict: Literal["ok", "failed", "inconclusive"] = "ok"
    reason: str = ""
    cause: str | None = None
    revision: int | None = None
    changes: list[Change] = field(default_factory=list)
    writer: str | None = None
    source: str | None = None
    code: str = ""
    time: float | None = None
    traceback: str = ""
    details: list[str] = field(default_factory=list)
    recent: dict[str, list[Call]] = field(default_factory=dict)
    faults: list[Strike] = field(default_factory=list)
    lanes: dict[str, list[Span]] = field(default_factory=dict)
    _shrink: Callable[[float], Report] | None = None
    untried: dict[str, str] = field(default_factory=dict)
    dead_jobs: int = 0

    @property
    def ok(self) -> bool:
        """Whether the program made progress under every requested fault, and nothing failed."""
        return self.verdict == "ok"

    @property
    def schedule(self) -> list[Action]:
        """The faults that struck, for `faults=` of another check. They aim at the same lines."""
        return [each.action for each in self.faults]

    def shrink(self, timeout: float = 60.0) -> Report:
        """Look for the fewest faults and workers that fail in the same way, and return that report.

        Each attempt is a short check on a new cluster. Timing differs between runs, so the result
        is small, but may not be the smallest. Each gets a copy of the invariants as they were
        before the check.

        Args:
            timeout: Seconds after which it starts no further attempt.

        Raises:
            ValueError: The check has not failed, or `always` has a memory that cannot be copied.
        """
        if self.verdict != "failed" or self._shrink is None:
            raise ValueError(f"only a failed check can be shrunk; this one is {self.verdict}")
        return self._shrink(seconds(timeout, "timeout"))

    def save(self, file: str | os.PathLike[str]) -> None:
        """Write it as one HTML file, which needs no other file and no network.

        Only you can read the file, since it shows keys and values.

        Raises:
            FileExistsError: The file exists, and is no report.
        """
        path = typed_path(file, "file")
        if path.exists() and not _is_report_or_empty(path):
            raise not_replaced(path, "a report")
        page = _PAGE.format(verdict=self.verdict, body=self._repr_html_())
        with replace_privately(path) as stream:
            stream.write(page.encode())

    def __bool__(self) -> bool:
        return self.ok

    def __repr__(self) -> str:
        return f"<paxledger.lab.Report: {self.verdict}: {printable(self.reason)}>"

    def __str__(self) -> str:
        parts = [printable(self._headline())]
        for title, rows in self._sections():
            lines = display.text_table(rows[0], rows[1:]).splitlines()
            parts.append("\n".join([title, *(f"  {line}".rstrip() for line in lines)]))
        parts.insert(-1, timeline.as_text(self.lanes, self.duration, self.time))
        return "\n\n".join(parts)

    def _repr_html_(self) -> str:
        style = f"background-color:rgba({_COLOURS[self.verdict]},0.24);padding:4px 8px"
        parts = [f'<p style="{style}"><b>{display.text(printable(self._headline()))}</b></p>']
        for title, rows in self._sections():
            lines = display.text(display.text_table(rows[0], rows[1:]))
            parts.append(f'<p><b>{title}</b></p><pre style="white-space:pre-wrap">{lines}</pre>')
        parts.insert(-1, timeline.as_image(self.lanes, self.duration, self.time))
        return display.page("", *parts)

    def _headline(self) -> str:
        return f"{self.verdict.upper()}: {self.reason}"

    def _sections(self) -> list[tuple[str, list[list[str]]]]:
        """Return titles with tables of plain text; the last says what was tried."""
        sections = [] if self.ok else self._explanation()
        sections.append(("What was tried", self._tried()))
        return [
            (title, [[printable(cell) for cell in row] for row in rows])
            for title, rows in sections
            if rows
        ]

    def _explanation(self) -> list[tuple[str, list[list[str]]]]:
        what = list(self.details)
        if self.revision is not None:
            place = f", {self.source}: {self.code}".removesuffix(": ") if self.source else ""
            what.append(f"written at {self.time:.3f} s by {self.writer or 'another client'}{place}")
        if what and self.traceback:
            what.append("")
        what += self.traceback.splitlines()
        printed = [
            [name, line[:200]]
            for name, text in self.output.items()
            for line in text.splitlines()[-_OUTPUT_LINES:]
        ]
        return [
            ("What happened", [[line] for line in what]),
            ("Just before", self._last_steps()),
            ("Last output", printed),
        ]

    def _last_steps(self) -> list[list[str]]:
        """Return the last calls of all workers and the last faults, in the order of time."""
        steps = [
            (
                call.start,
                name,
                call.place,
                f"{call}  ◀" if self._is_culprit(name, call) else str(call),
            )
            for name, calls in self.recent.items()
            for call in calls
        ]
        first = min((step[0] for step in steps), default=self.duration)
        own = [each for each in self.faults if each.target == self.writer][-1:]
        faults = [each for each in self.faults if each.end >= first or each in own]
        shown = [each for each in own if each not in faults[-_FAULTS_SHOWN:]]
        shown += faults[-_FAULTS_SHOWN:] or self.faults[-_FAULTS_SHOWN:]
        steps += [(each.start, each.target, "FAULT", str(each)) for each in shown]
        return [[f"{time:.4f} s", *rest] for time, *rest in sorted(steps)]

    def _is_culprit(self, name: str, call: Call) -> bool:
        return name == self.writer and call.revision == self.revision

    def _tried(self) -> list[list[str]]:
        kinds = Counter(each.kind for each in self.faults)
        roles = ", ".join(f"{count} × {name}" for name, count in self.workers.items())
        excused = ", ".join(f"{count:,} {name}" for name, count in self.excused.items())
        ended = f"{self.calls.done:,} returned, {self.calls.unknown:,} cut short"
        dead = f", {plural(self.dead_jobs, 'dead job')}" if self.dead_jobs else ""
        untried: dict[str, list[str]] = {}
        for kind, reason in self.untried.items():
            untried.setdefault(reason, []).append(kind)
        return [
            ["workers", f"{roles}, for {self.duration:.2f} s"],
            ["calls", ended + (f" ({excused} after faults)" if excused else "")],
            ["judged", plural(self.revisions, "revision") + dead],
            ["faults", ", ".join(f"{n} {kind}" for kind, n in sorted(kinds.items())) or "none"],
            *(["not tried", f"{', '.join(names)}: {why}"] for why, names in untried.items()),
            ["seed", f"{self.seed}; it repeats the faults, but not the timing"],
        ]
