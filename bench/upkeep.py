"""Measure what repairs, new nodes and the scrub cost, on three nodes."""

from __future__ import annotations

import json
import random
import subprocess
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from clusters import Load, new_folder, wait_for
from option_types import Options
from results import ROOT, Figure, Figures, compared, figures_of
from upkeep_ledger import Ledger

RELEASE = "85e0529"  # version 0.3.0, the baseline of `join`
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


def repair_once(ledger: Ledger, node: int) -> dict[str, float]:
    """Damage one of the older block files, and write until the node has repaired it."""
    files = sorted(ledger.directory(node).glob("blocks/*.blocks"))
    file = random.choice(files[: len(files) // 2])
    # An earlier round may have repaired this file. Its compression would replace the flipped bit.
    ledger.wait_until_idle()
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


def repair(ledger: Ledger, options: Options) -> Figures:
    """Let a follower scrub without a pause, so that it finds each damage soon."""
    node = ledger.follower()
    ledger.restart(node, scrub="1s")
    for _ in range(options.rounds):
        yield from figures_of(repair_once(ledger, node))
    ledger.restart(node)


def peak_memory(ledger: Ledger) -> dict[str, int]:
    """Return the most memory during one whole scrub and one whole copy."""
    ledger.restart()
    ledger.restart(NEW_NODE, scrub="1s")
    end = ledger.counter(NEW_NODE, "scrub_bytes") + ledger.status(NEW_NODE)["history_bytes"]
    (scrubbing,) = peaks(
        lambda: wait_for(lambda: ledger.counter(NEW_NODE, "scrub_bytes") >= end, "a scrub"),
        lambda: ledger.memory(NEW_NODE),
    )
    ledger.configure(scrub="off")
    ledger.start_empty(NEW_NODE)
    copying, peers = peaks(
        lambda: ledger.wait_until_copied(NEW_NODE),
        lambda: ledger.memory(NEW_NODE),
        lambda: max(ledger.memory(node) for node in ledger.ports if node != NEW_NODE),
    )
    if ledger.counter(NEW_NODE, "repair_bytes_fetched") == 0:
        raise RuntimeError("the new node had no history to copy; raise --megabytes")
    return {"a node that scrubs": scrubbing, "a node that copies": copying, "its peers": peers}


def memory(ledger: Ledger, options: Options) -> Figures:
    """Compare with a second cluster that has the same keys, and a tenth of the ledger."""
    with Ledger(ledger.folder.with_name("tenth"), options.programs) as tenth:
        tenth.fill(options.megabytes * 100_000)
        for _ in range(options.rounds):
            small, large = peak_memory(tenth), peak_memory(ledger)
            for name, size in large.items():
                row = f"memory of {name}, MiB"
                yield from compared(row, size / 2**20, "a tenth", small[name] / 2**20)


def seconds_to_vote(ledger: Ledger, programs: Path) -> float:
    """Run all nodes with these programs, and replace the disk of one."""
    ledger.programs = programs.resolve()
    ledger.restart(scrub=None)  # Release 0.3.0 refuses the key.
    ledger.start_empty(NEW_NODE)
    begin = time.perf_counter()
    ledger.wait_until_voting(NEW_NODE)
    return time.perf_counter() - begin


def join(ledger: Ledger, options: Options) -> Figures:
    """Let both releases take turns on the same files."""
    for _ in range(options.rounds):
        before = seconds_to_vote(ledger, options.before)
        today = seconds_to_vote(ledger, options.programs)
        yield from compared("time until a new node votes, s", today, "0.3.0", before)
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


def scrub(ledger: Ledger, options: Options) -> Figures:
    """Load the cluster with the scrub off, and while all nodes scrub at the default pace."""
    load = Load(seconds=options.seconds)
    for _ in range(options.rounds):
        ledger.restart()
        without = ledger.run(load)["per_second"]
        ledger.restart(scrub="7d")
        during, pace = put_beside(ledger, load, "scrub_bytes", list(ledger.ports))
        if any(map(ledger.has_scrubbed, ledger.ports)):
            raise RuntimeError("the scrub ended before the load; raise --megabytes")
        yield from compared("puts per second during a scrub", during, "without", without)
        yield Figure("pace of that scrub, MB/s", pace)


def copy(ledger: Ledger, options: Options) -> Figures:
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
        yield from compared("puts per second during a copy", during, "without", without)
        yield Figure("pace of that copy, MB/s", pace)


def on_one_ledger(parts: list[Callable[[Ledger, Options], Figures]], options: Options) -> Figures:
    """Fill a ledger, and run the parts on it. Build the earlier release first, if it is needed."""
    if join in parts and not options.before:
        built = subprocess.check_output([ROOT / "scripts/build-release", RELEASE], text=True)
        options.before = Path(built.strip())
    with new_folder() as folder, Ledger(folder / "nodes", options.programs) as ledger:
        ledger.fill(options.megabytes * 1_000_000)
        yield Figure("block files of a node, MB", ledger.status(1)["history_bytes"] / 1e6)
        for part in parts:
            yield from part(ledger, options)
