"""The command line of scripts/bench: which benchmarks run, with which parts and options."""

from __future__ import annotations

import argparse
import shlex
import subprocess
from dataclasses import dataclass
from pathlib import Path

from benchmarks import BENCHMARKS, COMPARE, SPEED, THIS_BUILD, Benchmark, Part
from doc_tables import PUBLISHED
from option_types import Options

PROGRAM = "scripts/bench"
ROUNDS_TO_WRITE = 5
QUICK = {"rounds": 1, "seconds": 1, "keys": 100_000, "failovers": 1, "restarts": 1}


@dataclass(frozen=True)
class Run:
    """One benchmark as the command line asks for it."""

    benchmark: Benchmark
    parts: list[Part]
    options: Options
    command: str  # the command line that repeats the measurement


def commit_named(name: str) -> str | None:
    """Return the short hash of a commit, or None. Builds are kept by hash, since branches move."""
    command = ["git", "rev-parse", "--verify", "--quiet", "--short=7", f"{name}^{{commit}}"]
    found = subprocess.run(command, cwd=Path(__file__).parent, capture_output=True, text=True)
    return found.stdout.strip() or None


def general_parser() -> argparse.ArgumentParser:
    """Return the parser of the options of all benchmarks, which scripts/bench describes."""
    parser = argparse.ArgumentParser(prog=PROGRAM, add_help=False, allow_abbrev=False)
    parser.add_argument("--against", metavar="COMMIT")
    for switch in ("--list", "--write", "--tiny", "--no-build"):
        parser.add_argument(switch, action="store_true")
    selection = parser.add_mutually_exclusive_group()
    for switch in ("--all", "--published"):
        selection.add_argument(switch, action="store_true")
    return parser


def parser_of(benchmark: Benchmark, is_tiny: bool) -> argparse.ArgumentParser:
    """Return the parser of a benchmark's own options."""
    parser = argparse.ArgumentParser(
        prog=f"{PROGRAM} --{benchmark.name}",
        description=description(benchmark),
        epilog=f"`{PROGRAM} --help` has the options of all benchmarks.",
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    if benchmark.operands:
        benchmark.operands.add_to(parser, is_tiny)
        parser.set_defaults(parts=[])
    else:
        parser.add_argument("parts", nargs="*", metavar="PART", help="by default, all")
    for option in benchmark.options:
        option.add_to(parser, is_tiny)
    return parser


def description(benchmark: Benchmark) -> str:
    """Return a line for the benchmark, and one for each part that can be chosen."""
    lines = [f"--{benchmark.name:<18}{benchmark.summary}"]
    if not benchmark.operands:
        lines += [f"    {part.name:<18}{part.summary}" for part in benchmark.parts]
    return "\n".join(lines)


def objection_to_writing(options: Options) -> str | None:
    """Tell why the figures of such a run must not get into the docs, or return None."""
    given = vars(options)
    if options.tiny or given.get("allow_unoptimised"):
        return "--write takes no figures of a trial run"
    if given.get("rounds", ROUNDS_TO_WRITE) < ROUNDS_TO_WRITE:
        return f"--write needs at least {ROUNDS_TO_WRITE} rounds"
    if given.get("programs", Path(THIS_BUILD)) != Path(THIS_BUILD):
        return f"--write takes only figures of {THIS_BUILD}"
    return None


def run_of(benchmark: Benchmark, words: list[str], general: Options) -> Run:
    """Parse the words that follow the name of a benchmark."""
    parser = parser_of(benchmark, general.tiny)
    options, unknown_words = parser.parse_known_intermixed_args(words)
    if unknown_words:
        parser.error(f"unknown option {unknown_words[0]!r}; `{PROGRAM} --list` has the benchmarks")
    options.tiny = general.tiny
    options.against = general.against if benchmark.takes_against else None
    if getattr(options, "quick", False):
        vars(options).update(QUICK)

    known = [part.name for part in benchmark.parts]
    if unknown := set(options.parts) - set(known):
        parser.error(f"unknown part {min(unknown)!r}; choose from {', '.join(known)}")
    options.parts = [name for name in known if name in (options.parts or known)]
    if problem := benchmark.objection(options):
        parser.error(problem)
    if general.write and (problem := objection_to_writing(options)):
        parser.error(problem)

    if benchmark.compared_part not in (None, *options.parts):
        options.against = None

    parts = [part for part in benchmark.parts if part.name in options.parts]
    named = [] if benchmark is SPEED and not words else [f"--{benchmark.name}"]
    against = ["--against", options.against] if options.against else []
    command = shlex.join([PROGRAM, *named, *words, *against])
    return Run(benchmark, parts, options, command)


def chosen_benchmark(words: list[str]) -> tuple[Benchmark, list[str]]:
    """Return the benchmark that the first word names, and the words that belong to it."""
    if not words:
        return SPEED, []
    for benchmark in BENCHMARKS.values():
        if words[0] == f"--{benchmark.name}":
            return benchmark, words[1:]
    return COMPARE, words


def parse(arguments: list[str]) -> tuple[Options, list[Run]]:
    """Return the general options and the runs. Exit with 2 if the command line is wrong."""
    parser = general_parser()
    general, words = parser.parse_known_args(arguments)
    if general.against is not None:
        commit = commit_named(general.against)
        if commit is None:
            parser.error(f"--against: this clone has no commit {general.against!r}")
        general.against = commit
    if general.all:
        if words:
            parser.error(f"--all takes no benchmark, and no option of one: {words[0]}")
        return general, [
            run_of(each, [] if general.tiny else each.in_all.split(), general)
            for each in BENCHMARKS.values()
            if each.in_all is not None
        ]
    if general.published:
        if words:
            parser.error(f"--published takes no benchmark, and no option of one: {words[0]}")
        if general.tiny:
            parser.error("--published has fixed sizes; use --all --tiny")
        return general, [run_of(*chosen_benchmark(line.split()), general) for line in PUBLISHED]
    benchmark, words = chosen_benchmark(words)
    if general.against and not benchmark.takes_against:
        able = ", ".join(f"--{each.name}" for each in BENCHMARKS.values() if each.takes_against)
        parser.error(f"--{benchmark.name} cannot take --against; these can: {able}")
    run = run_of(benchmark, words, general)
    if general.against and not run.options.against:
        parser.error(f"of --{benchmark.name}, only `{benchmark.compared_part}` can take --against")
    return general, [run]
