"""The order of a benchmark's rounds, and the drivers that most benchmarks use.

A process can import only one Python module of Paxledger. To compare two builds, each therefore runs
a part in a process of its own. Such a part is a generator of rounds, and only one of the processes
advances at a time.
"""

from __future__ import annotations

import itertools
import multiprocessing
import sys
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping
from contextlib import ExitStack, closing, contextmanager, suppress
from multiprocessing.connection import Connection
from pathlib import Path
from typing import TypeVar

from benchmarks import THIS_BUILD
from candidates import Build, build_of_commit
from clusters import new_folder
from option_types import Options
from results import OWN, ROOT, Figure, Figures

Item = TypeVar("Item")
Rounds = Generator[list[Figure], None, None]
Part = Callable[[Path, Options], Rounds]


def in_turn(items: Iterable[Item], round_number: int) -> list[Item]:
    """Return the order of a round, which is reversed in every other one."""
    return list(items)[:: -1 if round_number % 2 else 1]


def in_turns(items: Iterable[Item], rounds: int) -> Iterator[Item]:
    """Yield each item once in each round."""
    for number in range(rounds):
        yield from in_turn(items, number)


def rounds_of(
    cases: Mapping[str, Callable[[Path], Item]], folder: Path, options: Options
) -> Iterator[dict[str, Item]]:
    """Measure each case once in a round, in a new folder. Yield the round's values by name."""
    for number in range(options.rounds):
        found = {}
        for name in in_turn(cases, number):
            with new_folder(folder) as own_folder:
                found[name] = cases[name](own_folder)
        yield found


def in_new_folders(parts: list[Callable[[Path, Options], Figures]], options: Options) -> Figures:
    """Run each part in a folder of its own."""
    for part in parts:
        with new_folder() as folder:
            yield from part(folder, options)


def serve_rounds(pipe: Connection, part: Part, folder: Path, options: Options) -> None:
    """Measure one round for each request, until the pipe closes. No figures mean the end."""
    with closing(part(folder, options)) as rounds, suppress(EOFError):
        pipe.send("ready")
        while pipe.recv():
            pipe.send(next(rounds, []))


@contextmanager
def worker(build: Build, part: Part, options: Options) -> Iterator[Connection]:
    """Run `serve_rounds` with a build's Python package. The options tell the part which build."""
    options = Options(**vars(options), build=build)
    context = multiprocessing.get_context("spawn")
    ours, theirs = context.Pipe()
    with new_folder() as folder:
        build.assemble_package(folder / "package")
        process = context.Process(target=serve_rounds, args=(theirs, part, folder, options))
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
    builds: list[Build], part: Part, options: Options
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


def on_each_build(parts: list[Part], options: Options) -> Figures:
    """Run each part on this build, and in turns on the commit of `--against`."""
    builds = [Build(OWN, ROOT / THIS_BUILD)]
    if options.against:
        builds.append(build_of_commit(options.against))
    for part in parts:
        for name, figure in figures_in_turns(builds, part, options):
            if name == OWN:
                yield figure
            elif figure.system == OWN:  # What the commit compares itself with is left out.
                yield figure._replace(system=name)
