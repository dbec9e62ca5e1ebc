"""Run the benchmarks that the command line of scripts/bench names.

benchmarks.py has the table of all parts. Each part yields figures, and this program collects them,
prints them as tables, saves them in build/bench, and on request writes them into the docs.
"""

from __future__ import annotations

import importlib
import resource
import signal
import sys
import traceback
from typing import Any

import command_line
import doc_writer
import prerequisites
from benchmarks import BENCHMARKS
from command_line import Run
from doc_tables import TABLES
from option_types import Options
from results import FOLDER, ROOT, Results, machine, save_json


def function_named(name: str) -> Any:
    """Import a function that the table names, such as `speed.puts`."""
    module, function = name.split(".")
    return getattr(importlib.import_module(module), function)


def measure(run: Run) -> Results:
    """Measure the chosen parts. Print and save the figures, also those before a failure."""
    driver = function_named(run.benchmark.driver)
    parts = [function_named(part.function) for part in run.parts]
    context = {"machine": machine(), "command": run.command, "options": vars(run.options)}
    results = Results()
    try:
        for figure in driver(parts, run.options):
            results.add(figure)
            print(f"  {figure.row}; {figure.system}: {figure.value:,.2f}", file=sys.stderr)
    finally:
        if results.rows:
            path = save_json(run.benchmark.name, {**context, "rows": results.rows})
            print(f"\n{results.markdown()}\n\nSaved in {path.relative_to(ROOT)}", flush=True)
    if not results.rows:
        sys.exit("none of these parts applies to these systems")
    return results


def complete(run: Run, general: Options) -> list[str]:
    """Build, measure, and write the tables if that is wanted. Return the names of those."""
    if not general.no_build:
        prerequisites.prepare(run)
    results = measure(run)
    if not general.write:
        return []
    written = doc_writer.write(run.benchmark.name, results, run.command, machine())
    if written:
        print(f"Written: {', '.join(written)}")
    elif not general.all:
        sys.exit("--write: this run has measured no whole table of the docs")
    return written


def complete_all(runs: list[Run], general: Options) -> None:
    """Continue after a failure, and name the failed benchmarks at the end."""
    failed = []
    written = []
    for run in runs:
        print(f"\n## {run.command}", flush=True)
        try:
            written += complete(run, general)
        except SystemExit as failure:
            print(failure, file=sys.stderr)
            failed.append(run.command)
        except Exception:
            traceback.print_exc()
            failed.append(run.command)
    if general.published and general.write:
        failed += [f"the table {table.name}" for table in TABLES if table.name not in written]
    if failed:
        sys.exit("\n  ".join(["These have failed:", *failed]))


def main(arguments: list[str]) -> None:
    """Run the program."""
    general, runs = command_line.parse(arguments)
    if general.list:
        print("\n".join(map(command_line.description, BENCHMARKS.values())))
        return
    FOLDER.mkdir(parents=True, exist_ok=True)
    if general.all or general.published:
        complete_all(runs, general)
    else:
        complete(runs[0], general)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # Clean up as after Ctrl-C.
    # Thousands of clients need a descriptor each.
    _, descriptors_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (descriptors_max, descriptors_max))
    main(sys.argv[1:])
