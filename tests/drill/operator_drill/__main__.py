"""The command line, which scripts/drill describes."""

from __future__ import annotations

import argparse
import os
import re
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path

from .seed import draw_plan, run_seed
from .shell import ISOLATE, Setup
from .steps import STEPS

ROOT = Path(__file__).resolve().parents[3]
PYTHON = ROOT / ".venv/bin/python"
LAST_RELEASE = "7fa5887"


def _seeds(text: str) -> range:
    match = re.fullmatch(r"([0-9]+)(?:\.\.([0-9]+))?", text)
    seeds = range(int(match[1]), int(match[2] or match[1]) + 1) if match else None
    if not seeds:
        raise argparse.ArgumentTypeError(f"found '{text}', expected a number or FIRST..LAST")
    return seeds


def _count(text: str) -> int:
    if not text.isdecimal() or int(text) == 0:
        raise argparse.ArgumentTypeError(f"found '{text}', expected a number from 1 on")
    return int(text)


def _steps(text: str) -> int | list[str]:
    if text.isdecimal():
        return _count(text)
    for name in text.split(","):
        if name not in STEPS:
            raise argparse.ArgumentTypeError(f"found '{name}', expected one of {', '.join(STEPS)}")
    return text.split(",")


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="scripts/drill")
    programs = os.environ.get("PAXLEDGER_BIN_DIR", ROOT / "build/bin")
    parser.add_argument("seeds", type=_seeds)
    parser.add_argument("--jobs", type=_count, default=1)
    parser.add_argument("--steps", type=_steps, default=6)
    parser.add_argument("--programs", type=Path, default=programs)
    parser.add_argument("--last-release", type=Path, default=os.getenv("PAXLEDGER_LAST_RELEASE"))
    parser.add_argument("--patience", type=_count, default=60)
    parser.add_argument("--keep", type=Path, default=ROOT / "build/drill")
    parser.add_argument("--plan", action="store_true")
    return parser


def _prepare(options: argparse.Namespace, upgrades: bool) -> Setup:
    """Find the programs, and check that the drill can run. Raise OSError if not."""
    tried = subprocess.run([*ISOLATE.split(), "true"], capture_output=True, text=True)
    if tried.returncode != 0:
        raise OSError(f"this user may not make namespaces here: {tried.stderr.strip()}")
    for name in "paxledger", "paxledgerd", "paxledger-etcd":
        if not os.access(options.programs / name, os.X_OK):
            raise OSError(f"{options.programs} lacks {name}; run scripts/build, or use --programs")
    last = options.last_release
    if upgrades and last is None:
        command = [str(ROOT / "scripts/build-release"), LAST_RELEASE, "node"]
        built = subprocess.run(command, stdout=subprocess.PIPE, text=True)
        if built.returncode != 0:
            raise OSError(f"cannot build the release {LAST_RELEASE}; use --last-release")
        last = Path(built.stdout.strip())
    for name in ("paxledger", "paxledgerd") if upgrades else ():
        if not os.access(last / name, os.X_OK):
            raise OSError(f"{last} lacks {name}")
    if not PYTHON.exists():
        raise OSError(f"there is no {PYTHON}, which needs pyzmq; run scripts/internal/venv")
    programs = options.programs.resolve()
    return Setup(programs, (last or programs).resolve(), options.patience, PYTHON)


def main() -> int:
    """Run the seeds, and return the exit code."""
    options = _parser().parse_args()
    plans = {
        seed: draw_plan(seed, options.steps) if isinstance(options.steps, int) else options.steps
        for seed in options.seeds
    }
    if options.plan:
        for seed, plan in plans.items():
            print(seed, ",".join(plan))
        return 0
    try:
        setup = _prepare(options, upgrades=any("upgrade" in plan for plan in plans.values()))
    except OSError as error:
        print(f"drill: {error}", file=sys.stderr)
        return 2

    # Ctrl-C need not wait for the threads, since each shell ends with this process.
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    failed = []
    with ThreadPoolExecutor(options.jobs) as pool:
        runs = {
            pool.submit(run_seed, seed, plans[seed], setup, options.keep): seed for seed in plans
        }
        for run in as_completed(runs):
            print(run.result().text, flush=True)
            if not run.result().passed:
                failed.append(runs[run])
    summary = f"# {len(plans) - len(failed)} of {len(plans)} seeds passed"
    print(f"{summary}; failed: {sorted(failed)}" if failed else summary)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
