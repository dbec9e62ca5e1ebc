"""How well `lab.check` finds the mistakes of bench/mistakes.py, and how fast it starts and judges.

It exits with 1 unless each mistake is found for 9 of 10 seeds, every twin is ok, a check starts
within 2 s, and judging takes less time than the run.
"""

from __future__ import annotations

import argparse
import statistics
import sys
from typing import Any

from mistakes import PAIRS
from paxledger import Client, lab

_FOUND_MIN = 0.9
_START_MAX_S = 2.0
_BURST = 200


def measure(name: str, seeds: range, duration: float, reports: list[lab.Report]) -> bool:
    """Print the row of a pair, and return whether it meets the goals."""
    runs = [
        [PAIRS[name].check(repaired=repaired, seed=seed, duration=duration) for seed in seeds]
        for repaired in (False, True)
    ]
    reports += runs[0] + runs[1]
    times = [each.duration for each in runs[0] if PAIRS[name].is_found_by(each)]
    passed = [each for each in runs[1] if each.ok]
    after = f"{statistics.median(times):.2f} s" if times else "-"
    revisions = statistics.median(each.revisions for each in runs[1])
    cells = f"{len(times)} of {len(seeds)}", after, f"{len(passed)} of {len(seeds)}"
    print(f"| {name} | {' | '.join(cells)} | {revisions:,.0f} |", flush=True)
    for report in runs[1]:
        if not report.ok:
            print(report, file=sys.stderr)
    return len(times) >= _FOUND_MIN * len(seeds) and len(passed) == len(seeds)


def _burst(db: Client) -> None:
    for future in [db.futures.increment(f"counter/{n % 10}") for n in range(_BURST)]:
        future.result()


def measure_judging(duration: float) -> lab.Report:
    """Check a program that writes as fast as it can."""

    def counts(state: Any) -> bool:
        return all(value > 0 for value in state.values())

    report = lab.check(_burst, always=counts, codec="json", duration=duration, seed=1)
    print(
        f"Pipelined writes: {report.revisions:,} revisions in {report.duration:.1f} s, "
        f"judged in {report.judged_in:.1f} s: {report.verdict}"
    )
    return report


def main() -> int:
    """Run the pairs, and return the exit code."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("pairs", nargs="*", metavar="PAIR", help=f"of {', '.join(PAIRS)}")
    parser.add_argument("--seeds", type=int, default=10, help="how many; default: 10")
    parser.add_argument("--first-seed", type=int, default=1)
    parser.add_argument("--duration", type=float, default=10.0, help="seconds; default: 10")
    options = parser.parse_args()
    if options.seeds < 1 or set(options.pairs) - PAIRS.keys():
        parser.error(f"give at least one seed, and pairs of {', '.join(PAIRS)}")
    seeds = range(options.first_seed, options.first_seed + options.seeds)
    reports: list[lab.Report] = []
    print("| mistake | found | after | twin ok | revisions of the twin |\n|---|---|---|---|---|")
    met = [measure(name, seeds, options.duration, reports) for name in options.pairs or PAIRS]
    starts = [each.started_in for each in reports]
    print(f"\nStart: median {statistics.median(starts):.2f} s, at most {max(starts):.2f} s")
    whole = [each for each in reports if each.ok]
    share = max((each.judged_in / each.duration for each in whole), default=0.0)
    print(f"Judging: at most {share:.0%} of the time of a run")
    fast = measure_judging(options.duration)
    is_quick = max(starts) < _START_MAX_S and share < 1 and fast.judged_in < fast.duration
    return 0 if all(met) and is_quick and fast.ok else 1


if __name__ == "__main__":
    sys.exit(main())
