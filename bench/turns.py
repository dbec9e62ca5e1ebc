"""Measure this build and the last release in turns.

A process can import only one Python module of Paxledger, so each build runs a part in a process of
its own. A part is a generator of rounds, and only one of the processes advances at a time.
"""

from __future__ import annotations

import argparse
import functools
import itertools
import multiprocessing
import statistics
import sys
import tempfile
from collections import defaultdict
from collections.abc import Callable, Generator, Iterable, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from multiprocessing.connection import Connection
from pathlib import Path
from typing import TypeVar

import results
from clients_systems import RELEASE, Build, candidate_named, check_optimised
from clusters import ROOT

Item = TypeVar("Item")
Figure = tuple[str, float, float]  # the row, the value, and what it is compared with, or 0
Rounds = Generator[list[Figure], None, None]
Part = Callable[[Path, argparse.Namespace], Rounds]


def in_turn(items: Iterable[Item], round_number: int) -> list[Item]:
    """Return the order of a round, which is reversed in every other one."""
    return list(items)[:: -1 if round_number % 2 else 1]


@functools.cache
def release_build() -> Build:
    """Return the optimised release, and build what it lacks."""
    release = candidate_named(RELEASE)
    assert isinstance(release, Build)
    check_optimised(release, allow_unoptimised=False)
    return release


def serve_rounds(pipe: Connection, part: Part, folder: Path, options: argparse.Namespace) -> None:
    """Measure one round for each request, until the pipe closes. No figures mean the end."""
    with closing(part(folder, options)) as rounds, suppress(EOFError):
        pipe.send("ready")
        while pipe.recv():
            pipe.send(next(rounds, []))


@contextmanager
def worker(build: Build, part: Part, options: argparse.Namespace) -> Iterator[Connection]:
    """Run `serve_rounds` with a build's Python package. The options tell the part which build."""
    options = argparse.Namespace(**vars(options), build=build, is_release=build.name == RELEASE)
    context = multiprocessing.get_context("spawn")
    ours, theirs = context.Pipe()
    with tempfile.TemporaryDirectory(prefix="bench-", dir=ROOT / "build") as folder:
        build.assemble_package(Path(folder) / "package")
        process = context.Process(target=serve_rounds, args=(theirs, part, Path(folder), options))
        # The new process takes over this path before it imports the part.
        sys.path.insert(0, str(build.python_path))
        process.start()
        del sys.path[0]
        theirs.close()
        try:
            ours.recv()
            yield ours
        finally:
            ours.close()
            process.join()


def figures_in_turns(
    builds: list[Build], part: Part, options: argparse.Namespace
) -> Iterator[tuple[str, Figure]]:
    """Yield each figure of a part with the name of its build."""
    with ExitStack() as stack:
        pipes = {build.name: stack.enter_context(worker(build, part, options)) for build in builds}
        for number in itertools.count():
            for name, pipe in in_turn(pipes.items(), number):
                pipe.send("next")
                figures = pipe.recv()
                if not figures:
                    return
                yield from ((name, figure) for figure in figures)


def comparison(values: list[float], others: list[float]) -> str:
    """Return two cells: the other values, and the median of the ratios within a round."""
    if not all(others):
        return "- | -"
    ratio = statistics.median(a / b for a, b in zip(values, others, strict=True))
    return f"{results.spread(others)} | {ratio:.2f}"


def measure_parts(parts: dict[str, Part], options: argparse.Namespace) -> None:
    """Measure the chosen parts, or all, on both builds, and print a table."""
    builds = [Build("Paxledger", ROOT / "build/bin"), release_build()]
    rows: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
    for part in options.parts or parts:
        for name, (row, value, other) in figures_in_turns(builds, parts[part], options):
            print(f"  {row:<64} {name:<10} {value:>12,.2f}", file=sys.stderr, flush=True)
            rows[row][name].append(value)
            if name != RELEASE:
                rows[row]["other"].append(other)
    heads = f"Paxledger | the other | ratio | {RELEASE} | ratio to {RELEASE}"
    print(f"| figure; compared with | {heads} |\n|---|---|---|---|---|---|")
    for row, columns in rows.items():
        values = columns["Paxledger"]
        cells = " | ".join(comparison(values, columns[name]) for name in ("other", RELEASE))
        print(f"| {row} | {results.spread(values)} | {cells} |")
