"""Compares the cluster with the model, once `status` says that nothing needs attention."""

from __future__ import annotations

import os
import struct
import subprocess
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from .cluster import MACHINES
from .drill import Drill
from .intruders import check_front
from .model import Change
from .shell import Failure

TIMEOUT, REFUSED = 5, 6  # exit codes


def expect(holds: object, otherwise: str) -> None:
    """Fail the seed unless a condition holds."""
    if not holds:
        raise Failure(otherwise)


def expect_same(what: str, found: Iterable[object], promised: Iterable[object]) -> None:
    """Fail the seed unless two sequences are equal."""
    found, promised = list(found), list(promised)
    if found == promised:
        return
    missing = [each for each in promised if each not in found]
    extra = [each for each in found if each not in promised]
    raise Failure(
        f"{what}: {len(found)} entries, and the model has {len(promised)}. "
        f"Missing: {missing[:3]}. Unexpected: {extra[:3]}"
    )


def _read(drill: Drill, command: str, machine: str | None) -> Any:
    """Ask only the node of a machine, or else any node."""
    if machine is None:
        return drill.shell.ask(f"app {command}")
    return drill.shell.ask(f"on {machine} {command} --node {drill.cluster.nodes[machine]} -o json")


def _scan(drill: Drill, arguments: str, machine: str | None = None) -> list[tuple[str, str]]:
    items = _read(drill, f"scan {arguments}", machine)["items"]
    return [(item["key"], item["value"]) for item in items]


def check_data(drill: Drill) -> None:
    """Every node has exactly the acknowledged writes."""
    promised = sorted(drill.model.data().items())
    for machine in MACHINES:
        expect_same(f"the data of {machine}", _scan(drill, "app/", machine), promised)


def check_history(drill: Drill) -> None:
    """The cluster, and then each node alone, has all kept changes and states, and no others."""
    model = drill.model
    oldest = model.moments[0]
    for machine in (None, *MACHINES):
        answer = _read(drill, f"history --prefix app/ --after {oldest.word}", machine)
        changes = [
            Change(each["revision"], each["key"], each.get("value"), each["user"])
            for each in answer["changes"]
        ]
        expect_same("the history", sorted(changes), model.history())
        # The oldest state needs the most of a node's files, and its base.
        moment = oldest if machine else drill.random.choice(model.moments)
        promised = sorted(model.data(moment.revision).items())
        expect_same("the old state", _scan(drill, f"app/ --at {moment.word}", machine), promised)
    if model.pruned:
        outcome = drill.shell.probe(f"app get mark --at {model.pruned.word}")
        expect('"error":"pruned"' in outcome.output, f"a pruned moment gives {outcome.output}")


def check_blocks(drill: Drill) -> None:
    """Every node keeps the blocks from the last pruning on."""
    promised = drill.model.first_block
    for machine, report in drill.cluster.reports().items():
        first = report.get("first_block")
        expect(first == promised, f"the blocks of {machine} begin at {first}, not at {promised}")


def check_access(drill: Drill) -> None:
    """Only the present credentials let a client in."""
    facts, shell = drill.model.facts, drill.shell
    revoked = [file for file in drill.all_credentials if file not in facts.credentials.values()]
    for file in revoked:
        # A client reports the refusal only when its time is up, so begin with little time.
        for timeout in "200ms", "1s", "10s":
            outcome = shell.probe(f"paxledger get mark -f {file} --timeout {timeout}")
            if outcome.code != TIMEOUT:
                break
        expect(outcome.code == REFUSED, f"the revoked {file} gives {outcome}")


def _plain_bytes(file: Path) -> bytes:
    """Return the content of a file, and decompress a block file (docs/spec/chain-format.md)."""
    try:
        data = file.read_bytes()
    except FileNotFoundError:
        return b""
    if not data.startswith(b"PXLK\2\0") or len(data) < 60:
        return data
    size, piece = struct.unpack_from("<QQ", data, 8)
    pieces = data[60 + 8 * -(-size // max(piece, 1)) :]
    # A damaged file gives the pieces before its damage.
    return data + subprocess.run(["zstd", "-d"], input=pieces, capture_output=True).stdout


def files_with(drill: Drill, values: list[str]) -> list[str]:
    """Return the files of all machines that have one of these values."""
    found = []
    for machine in MACHINES:
        for folder, _, names in os.walk(drill.shell.view / machine):
            for file in (Path(folder, name) for name in names):
                content = _plain_bytes(file)
                if any(value.encode() in content for value in values):
                    found.append(str(file.relative_to(drill.shell.view)))
    return found


def check_erased(drill: Drill) -> None:
    """A value that was deleted and pruned is in no file, and never returns."""
    if drill.erased:
        files = files_with(drill, drill.erased)
        expect(not files, f"one of the erased values {drill.erased} is in {files}")


def check_jobs(drill: Drill) -> None:
    """Each job runs, never early, and never after it was acknowledged. Delayed messages stay."""
    model = drill.model
    delayed = [value for _, value in _scan(drill, "'later#topic/delayed/'")]
    expect_same("the delayed messages", sorted(delayed), sorted(model.facts.delayed))

    drill.shell.run("eventually jobs_are_done")
    unfinished = {name: job for name, job in model.jobs.items() if job.finished is None}
    ran = set()
    for line in drill.take_lines("worked"):
        name, time_us = line.split()
        expect(name in unfinished, f"the job {name} has run, but is finished or does not exist")
        early_us = unfinished[name].due_us - int(time_us)
        expect(early_us <= 0, f"the job {name} has run {early_us} microseconds early")
        ran.add(name)
    now = drill.mark()
    for name, job in unfinished.items():
        expect(name in ran or not job.must_run, f"the job {name} is gone, and has never run")
        job.finished = now.revision


def check_backlog(drill: Drill) -> None:
    """Every node has each message that still waits for a reader."""
    drill.backlog.check(drill.model.facts)


def check_bus(drill: Drill) -> None:
    """Each message of the ZeroMQ programs has arrived once, unless a documented cause applies."""
    drill.bus.check(drill.model, drill.name("check"))


CHECKS = (
    check_data,
    check_history,
    check_blocks,
    check_access,
    check_front,
    check_erased,
    check_backlog,
    check_bus,
    check_jobs,
)
