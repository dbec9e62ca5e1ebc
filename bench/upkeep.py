#!/usr/bin/env python3
"""Measure what repairs, new nodes and the scrub cost, on three nodes (bench/README.md).

    scripts/bench --upkeep [OPTION…] [PART…]

repair  the bytes fetched and the extra disk for one flipped bit, and the writes that fail
memory  the memory of a scrub and of a copy, as a multiple of that for a tenth of the ledger
join    the time until a new node votes, as a multiple of that of release 0.3.0
scrub   puts per second during a scrub, as a multiple of those without
copy    the same while a new node copies the history
"""

from __future__ import annotations

import argparse
import json
import random
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from clusters import ROOT, Load, wait_for
from results import FOLDER, machine, spread
from upkeep_ledger import Ledger

Round = dict[str, float]  # The figures of one round, by their titles.
NEW_NODE = 3  # Only this node loses its disk, so two others always have the history.


def peaks(work: Callable[[], object], *gauges: Callable[[], int]) -> list[int]:
    """Do some work, and return the highest value that each gauge had meanwhile."""
    samples = []
    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(work)
        while not running.done():
            samples.append([gauge() for gauge in gauges])
            time.sleep(0.01)
        running.result()
    samples.append([gauge() for gauge in gauges])
    return [max(column) for column in zip(*samples, strict=True)]


def flip_bit(file: Path) -> None:
    """Flip one bit at a random place."""
    place = random.randrange(file.stat().st_size)
    with file.open("r+b") as stream:
        stream.seek(place)
        (byte,) = stream.read(1)
        stream.seek(place)
        stream.write(bytes([byte ^ 1]))


def is_compressed(file: Path) -> bool:
    """Return whether a block file has the compressed format."""
    with file.open("rb") as stream:
        return stream.read(6) == b"PXLK\x02\x00"


def repair_once(ledger: Ledger, node: int) -> Round:
    """Damage one of the older block files, and write until the node has repaired it."""
    files = sorted(ledger.directory(node).glob("blocks/*.blocks"))
    file = random.choice(files[: len(files) // 2])
    # An earlier round may have repaired this file. Its compression would replace the flipped bit.
    wait_for(lambda: is_compressed(file), "the compression of a repaired file")
    size, stored = file.stat().st_size, ledger.stored_bytes(node)
    before = ledger.status(node)["counters"]
    load = Load(rate=200, connections=3, seconds=1, warm_up=0)
    command = [*ledger.generator(list(ledger.ports)), *load.options()]
    failed: list[int] = []

    def write_and_look() -> bool:
        found = json.loads(subprocess.run(command, capture_output=True, check=False).stdout)
        failed.append(found["failed"] + found["unfinished"])
        is_repaired = ledger.counter(node, "files_repaired") > before["files_repaired"]
        return is_repaired and ledger.has_all_history(node)

    flip_bit(file)
    (peak,) = peaks(lambda: wait_for(write_and_look, "a repair"), lambda: ledger.stored_bytes(node))
    fetched = ledger.counter(node, "repair_bytes_fetched") - before["repair_bytes_fetched"]
    return {
        "bytes fetched for a flipped bit, × the damaged file": fetched / size,
        "extra disk, × the damaged file": (peak - stored) / size,
        "writes that failed": sum(failed),
    }


def measure_repair(ledger: Ledger, options: argparse.Namespace) -> Iterator[Round]:
    """Let a follower scrub without a pause, so that it finds each damage soon."""
    node = ledger.follower()
    ledger.restart(node, scrub="1s")
    for _ in range(options.rounds):
        yield repair_once(ledger, node)
    ledger.restart(node)


def peak_memory(ledger: Ledger) -> dict[str, int]:
    """Return the most memory during one whole scrub and one whole copy."""
    ledger.restart()
    ledger.restart(NEW_NODE, scrub="1s")
    end = ledger.counter(NEW_NODE, "scrub_bytes") + ledger.status(NEW_NODE)["history_bytes"]
    (scrub,) = peaks(
        lambda: wait_for(lambda: ledger.counter(NEW_NODE, "scrub_bytes") >= end, "a scrub"),
        lambda: ledger.memory(NEW_NODE),
    )
    ledger.configure(scrub="off")
    ledger.start_empty(NEW_NODE)
    copy, peers = peaks(
        lambda: ledger.wait_until_copied(NEW_NODE),
        lambda: ledger.memory(NEW_NODE),
        lambda: max(ledger.memory(node) for node in ledger.ports if node != NEW_NODE),
    )
    if ledger.counter(NEW_NODE, "repair_bytes_fetched") == 0:
        raise RuntimeError("the new node had no history to copy; raise --megabytes")
    return {"a node that scrubs": scrub, "a node that copies": copy, "its peers": peers}


def measure_memory(ledger: Ledger, options: argparse.Namespace) -> Iterator[Round]:
    """Compare with a second cluster that has the same keys, and a tenth of the ledger."""
    with Ledger(ledger.folder.with_name("tenth"), options.programs) as tenth:
        tenth.fill(options.megabytes * 100_000)
        for _ in range(options.rounds):
            small, large = peak_memory(tenth), peak_memory(ledger)
            figures = {}
            for name, size in large.items():
                figures[f"memory of {name}, × at a tenth of the ledger"] = size / small[name]
                figures[f"memory of {name}, MiB"] = size / 2**20
            yield figures


def seconds_to_vote(ledger: Ledger, programs: Path) -> float:
    """Run all nodes with these programs, and replace the disk of one."""
    ledger.programs = programs.resolve()
    ledger.restart(scrub=None)  # Release 0.3.0 refuses the key.
    ledger.start_empty(NEW_NODE)
    begin = time.perf_counter()
    ledger.wait_until_voting(NEW_NODE)
    return time.perf_counter() - begin


def measure_join(ledger: Ledger, options: argparse.Namespace) -> Iterator[Round]:
    """Let both releases take turns on the same files."""
    for _ in range(options.rounds):
        before = seconds_to_vote(ledger, options.before)
        today = seconds_to_vote(ledger, options.programs)
        yield {
            "time until a new node votes, × 0.3.0": today / before,
            "time until a new node votes, s": today,
        }
    ledger.wait_until_copied(NEW_NODE)


def put_beside(ledger: Ledger, load: Load, counter: str, nodes: list[int]) -> tuple[float, float]:
    """Return the puts per second, and the MB/s by which the counter rose on the slowest node."""
    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(ledger.run, load)
        # Both readings lie within the load, since a copy is faster without one.
        time.sleep(load.warm_up)
        before = {node: ledger.counter(node, counter) for node in nodes}
        time.sleep(0.9 * load.seconds)
        progress = min(ledger.counter(node, counter) - before[node] for node in nodes)
        if progress == 0:
            raise RuntimeError(f"{counter} stood still during the load; try more --megabytes")
        return running.result()["per_second"], progress / 1e6 / (0.9 * load.seconds)


def measure_scrub(ledger: Ledger, options: argparse.Namespace) -> Iterator[Round]:
    """Load the cluster with the scrub off, and while all nodes scrub at the default pace."""
    load = Load(seconds=options.seconds)
    for _ in range(options.rounds):
        ledger.restart()
        without = ledger.run(load)["per_second"]
        ledger.restart(scrub="7d")
        during, pace = put_beside(ledger, load, "scrub_bytes", list(ledger.ports))
        if any(map(ledger.has_scrubbed, ledger.ports)):
            raise RuntimeError("the scrub ended before the load; raise --megabytes")
        yield {"puts during a scrub, × without": during / without, "pace of that scrub, MB/s": pace}


def measure_copy(ledger: Ledger, options: argparse.Namespace) -> Iterator[Round]:
    """Load the cluster while a new node copies the history, and afterwards."""
    load = Load(seconds=options.seconds)
    ledger.restart()
    for _ in range(options.rounds):
        ledger.start_empty(NEW_NODE)
        ledger.wait_until_voting(NEW_NODE)
        during, pace = put_beside(ledger, load, "repair_bytes_fetched", [NEW_NODE])
        if ledger.has_all_history(NEW_NODE):
            raise RuntimeError("the copy ended before the load; raise --megabytes")
        ledger.wait_until_copied(NEW_NODE)
        ledger.wait_until_idle()
        without = ledger.run(load)["per_second"]
        yield {"puts during a copy, × without": during / without, "pace of that copy, MB/s": pace}


# The parts that add much to the ledger come last.
PARTS = {
    "repair": measure_repair,
    "memory": measure_memory,
    "join": measure_join,
    "scrub": measure_scrub,
    "copy": measure_copy,
}


def parse_options() -> argparse.Namespace:
    """Read the command line, and build the earlier release if it is needed."""
    parser = argparse.ArgumentParser(description="Measure repairs, new nodes and the scrub.")
    parser.add_argument("parts", nargs="*", metavar="PART", help=", ".join(PARTS))
    parser.add_argument("--megabytes", type=int, default=1000, help="of the ledger")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=4, help="of each load")
    parser.add_argument("--programs", type=Path, default=ROOT / "build/bin")
    parser.add_argument("--before", type=Path, help="the programs of 0.3.0; default: build them")
    options = parser.parse_args()
    if unknown := set(options.parts) - set(PARTS):
        parser.error(f"unknown part {min(unknown)}; choose from {', '.join(PARTS)}")
    if options.megabytes < 100:
        parser.error("--megabytes must be at least 100, so that there is an old block file")
    options.parts = [part for part in PARTS if part in (options.parts or PARTS)]
    if "join" in options.parts and not options.before:
        built = subprocess.check_output([ROOT / "scripts/build-release", "85e0529"], text=True)
        options.before = Path(built.strip())
    return options


def main() -> None:
    """Run the program."""
    options = parse_options()
    FOLDER.mkdir(parents=True, exist_ok=True)
    path = FOLDER / f"upkeep-{time.strftime('%Y%m%d-%H%M%S')}.json"
    found = {"machine": machine(), "megabytes": options.megabytes}
    with (
        tempfile.TemporaryDirectory(prefix="bench-", dir=ROOT / "build") as folder,
        Ledger(Path(folder) / "nodes", options.programs) as ledger,
    ):
        ledger.fill(options.megabytes * 1_000_000)
        print(f"The block files of a node have {ledger.status(1)['history_bytes'] / 1e6:.0f} MB.")
        print("\n| part | figure | median [range] |\n|---|---|---|")
        for part in options.parts:
            rounds = list(PARTS[part](ledger, options))
            for title in rounds[0]:
                values = [each[title] for each in rounds]
                print(f"| `{part}` | {title} | {spread(values)} |", flush=True)
            found[part] = rounds
            path.write_text(json.dumps(found, indent=1) + "\n", encoding="utf-8")
    print(f"\nWritten to {path.relative_to(ROOT)}")


if __name__ == "__main__":
    main()
