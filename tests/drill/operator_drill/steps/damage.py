"""Steps that damage files on all nodes, while enough good copies of everything stay."""

from __future__ import annotations

import sys
from dataclasses import dataclass

from ..checks import expect
from ..cluster import MACHINES
from ..drill import Drill

PATTERNS = {
    "blocks": "blocks/*.blocks",
    "index": "history/*.history",
    "base": "history/*.base",
    "snapshot": "snapshots/*.snapshot",
}
HARMS = ("flip_bit", "flip_bit", "cut_file", "delete_file")
DAMAGED = 7  # an exit code


@dataclass(frozen=True)
class File:
    """A file of a node, and the heights for which it is a copy."""

    part: str
    word: str  # names it in the shell
    heights: range

    def overlaps(self, other: File) -> bool:
        """Return whether both are copies of something."""
        start = max(self.heights.start, other.heights.start)
        return self.part == other.part and start < min(self.heights.stop, other.heights.stop)


def list_files(drill: Drill, machine: str, part: str) -> list[File]:
    """Return a node's files of one part, the oldest first."""
    pattern = f"{drill.cluster.directory(machine)}/{PATTERNS[part]}"
    bounds = [*sorted(int(path.stem) for path in drill.shell.view.glob(pattern)), sys.maxsize]
    files = []
    for number in range(len(bounds) - 1):
        is_state = part in ("base", "snapshot")
        heights = range(sys.maxsize) if is_state else range(bounds[number], bounds[number + 1])
        files.append(File(part, f'"$(nth {number} {pattern})"', heights))
    return files


def rot(drill: Drill) -> None:
    """Flip one bit in a different old block on each node, and verify."""
    with drill.traffic():
        # The log must no longer have these blocks.
        drill.pass_time(max(0, 12 - len(list_files(drill, "m1", "blocks"))))
        damaged: list[File] = []
        for machine in MACHINES:
            old = list_files(drill, machine, "blocks")[:5]
            apart = [file for file in old if not any(map(file.overlaps, damaged))]
            damaged.append(drill.random.choice(apart or _expendable(drill, old, damaged)))
            drill.shell.run(f"flip_bit {damaged[-1].word} {drill.random.randrange(100, 900)}")
        if drill.cluster.scrubs_often:
            _verify_and_await_repair(drill)
        else:
            drill.shell.run(f"exits_with {DAMAGED} on m1 verify")
            _await_repair(drill)


def scrub(drill: Drill) -> None:
    """Damage files of all nodes, and leave it to a frequent scrub, which then stays on."""
    cluster = drill.cluster
    damaged: list[File] = []
    with drill.traffic():
        if not cluster.scrubs_often:
            drill.shell.run("echo 'scrub: 3s' | tee -a settings.yaml m?/cluster.yaml")
            cluster.scrubs_often = True
            for machine in MACHINES:
                drill.shell.run(f"stop {machine}")
                cluster.start(machine)
                cluster.settle()
        for machine in drill.random.sample(MACHINES, 3):
            _harm(drill, machine, damaged)
        # The scrub that runs now may have passed the damage already.
        for _ in range(2):
            drill.shell.run('eventually all_scrubbed_since "$(scrub_times)"')
        _await_repair(drill)


def damage(drill: Drill) -> None:
    """Flip, cut or delete files of all nodes, while they run or are stopped."""
    drill.pass_time()
    drill.random.choice([_while_running, _while_running, _stopped_in_turn, _all_stopped])(drill)


def _while_running(drill: Drill) -> None:
    damaged: list[File] = []
    with drill.traffic():
        for machine in drill.random.sample(MACHINES, 3):
            _harm(drill, machine, damaged)
        _verify_and_await_repair(drill)


def _stopped_in_turn(drill: Drill) -> None:
    damaged: list[File] = []
    with drill.traffic():
        for machine in drill.random.sample(MACHINES, 3):
            drill.shell.run(f"{drill.random.choice(['stop', 'crash'])} {machine}")
            _harm(drill, machine, damaged)
            drill.cluster.start(machine)
            drill.cluster.settle()
        _verify_and_await_repair(drill)


def _all_stopped(drill: Drill) -> None:
    damaged: list[File] = []
    drill.shell.run("eventually all_agree_on revision")
    drill.shell.run("stop m1 && stop m2 && stop m3")
    for machine in drill.random.sample(MACHINES, 3):
        _harm(drill, machine, damaged)
    for machine in MACHINES:
        drill.cluster.start(machine)
    drill.cluster.settle()
    with drill.traffic():
        _verify_and_await_repair(drill)


def _expendable(drill: Drill, files: list[File], damaged: list[File]) -> list[File]:
    """Return those of `files` that the cluster can lose beside `damaged`."""
    found = []
    for file in files:
        # A pruned ledger cannot derive its index and base, and a lone copy stays unconfirmed.
        needs_majority = file.part in ("index", "base") and drill.model.first_block > 1
        copies_left = len(MACHINES) - 1 - sum(map(file.overlaps, damaged))
        if copies_left >= (2 if needs_majority else 1):
            found.append(file)
    return found


def _harm(drill: Drill, machine: str, damaged: list[File]) -> None:
    """Damage a file of up to two parts of a node, and add them to `damaged`."""
    parts = drill.random.sample(list(PATTERNS), len(PATTERNS))
    choices = [_expendable(drill, list_files(drill, machine, part), damaged) for part in parts]
    for files in [each for each in choices if each][: drill.random.choice([1, 2, 2])]:
        file = files[int(drill.random.random() * len(files))]
        # The ends of a file have its header and its directory.
        permille = drill.random.choice([0, 999, *drill.random.sample(range(1000), 4)])
        # A running node may remove the file just now. The next attempt then takes its successor.
        line = f"{drill.random.choice(HARMS)} {file.word} {permille}"
        if drill.shell.attempt(line).code != 0:
            drill.shell.run(line)
        damaged.append(file)


def _verify_and_await_repair(drill: Drill) -> None:
    # A start, a read or the scrub may have found the damage already.
    outcome = drill.shell.attempt("on m1 verify")
    expect(outcome.code in (0, DAMAGED), f"verify gives {outcome}")
    _await_repair(drill)


def _await_repair(drill: Drill) -> None:
    """The nodes have read all files, so none is left once `status` is content."""
    drill.cluster.settle()
    drill.shell.run("on m1 verify")
