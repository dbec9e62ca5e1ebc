"""Measure what a mirror takes from etcd while it catches up, and while it compares all keys."""

from __future__ import annotations

import re
import shutil
import subprocess
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from cluster import COMMAND, DAEMON
from clusters import Etcd
from mirror import mirror_of, revision_of
from mirrors import Mirror
from move import TOOLS, call
from option_types import Options
from results import Figures, compared
from slow_link import slow_link
from turns import in_turn

LAST_KEY = b"the-end-of-the-backlog"
SLOW_BYTES_PER_SECOND = 20e6 / 8


def heap_mib(etcd: Etcd) -> float:
    """Return the member's memory without the pages of its database, which the kernel can drop."""
    status = Path(f"/proc/{etcd.servers[1].pid}/status").read_text(encoding="utf-8")
    return int(re.findall(r"RssAnon:\s*(\d+)", status)[0]) / 1024


def cost_of(read: Callable[[], float], etcd: Etcd) -> tuple[float, float]:
    """Return the seconds that `read` reports, and the most that a restarted etcd has grown."""
    etcd.kill(1)
    etcd.start(1)
    etcd.wait_until_ready()
    peak = before = heap_mib(etcd)
    with ThreadPoolExecutor() as pool:
        seconds = pool.submit(read)
        while not seconds.done():
            peak = max(peak, heap_mib(etcd))
            time.sleep(0.02)
    return seconds.result(), peak - before


def read_with_etcdctl(url: str, after: int) -> float:
    """Return the seconds from the start of `etcdctl watch` until it has printed the backlog."""
    command = [str(TOOLS / "etcdctl"), f"--endpoints={url}", "watch", "--prefix", ""]
    begin = time.perf_counter()
    with subprocess.Popen([*command, f"--rev={after + 1}"], stdout=subprocess.PIPE) as watch:
        has_ended = any(line.startswith(LAST_KEY) for line in watch.stdout or ())
        seconds = time.perf_counter() - begin
        watch.kill()
    if not has_ended:
        raise RuntimeError("etcdctl has ended early")
    return seconds


def read_with_mirror(url: str, mirror: Mirror, saved: Path, last: int) -> float:
    """Return the seconds from the start of the mirror's process until its node has the backlog."""
    shutil.rmtree(mirror.folder / "data")
    shutil.copytree(saved, mirror.folder / "data")
    mirror.node.launch([str(DAEMON), "--config", str(mirror.config)])
    mirror.run("status", "--wait", "1m")
    begin = time.perf_counter()
    mirror.follower.launch([str(COMMAND), "mirror", "run", "-f", str(mirror.config), "--from", url])
    mirror.wait_for(last)
    seconds = time.perf_counter() - begin
    mirror.follower.kill()
    mirror.node.kill()
    return seconds


def catching_up(folder: Path, options: Options) -> Figures:
    """Read the same backlog with a mirror and with one watch, over a fast and a slow link."""
    with (
        Etcd(folder / "etcd", 1) as etcd,
        mirror_of(etcd) as mirror,
        slow_link(etcd.ports[1], SLOW_BYTES_PER_SECOND) as slow_url,
    ):
        mirror.follower.stop()
        mirror.node.stop()
        saved = shutil.copytree(mirror.folder / "data", folder / "saved")
        first = revision_of(etcd)
        load = ["--workload=fill", f"--keys={options.revisions}", "--value-bytes=1024"]
        subprocess.run([*etcd.generator([1]), *load, "--outstanding=256"], check=True)
        call(etcd.ports[1], "kv/put", key=LAST_KEY)
        last = revision_of(etcd)

        links = {"on loopback": f"http://{etcd.address(1)}", "at 20 Mbit/s": slow_url}
        for number in range(options.rounds):
            for link, url in links.items():
                readers = {
                    "mirror": partial(read_with_mirror, url, mirror, saved, last),
                    "watch": partial(read_with_etcdctl, url, first),
                }
                costs = {name: cost_of(readers[name], etcd) for name in in_turn(readers, number)}
                (seconds, mib), (watch_seconds, watch_mib) = costs["mirror"], costs["watch"]
                row = f"growth of etcd's memory {link}, MiB"
                yield from compared(row, mib, "etcdctl watch", watch_mib)
                rate, watch_rate = (last - first) / seconds, (last - first) / watch_seconds
                yield from compared(
                    f"revisions per second {link}", rate, "etcdctl watch", watch_rate
                )


def fill_with_objects(etcd: Etcd, count: int) -> None:
    """Write small values under names as Kubernetes has them, a hundred in each revision."""

    def write(first: int) -> None:
        names = range(first, min(first + 100, count))
        keys = [b"/registry/pods/team-%d/web-%x" % (n % 97, n * 2654435761 % 2**32) for n in names]
        puts = [{"request_put": {"key": key, "value": bytes(100)}} for key in keys]
        call(etcd.ports[1], "kv/txn", success=puts)

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(write, range(0, count, 100)))


def processor_seconds_for(read: Callable[[], object], etcd: Etcd) -> float:
    """Return the processor time that etcd spends meanwhile."""
    before = etcd.processor_seconds()[1]
    read()
    return etcd.processor_seconds()[1] - before


def get_all_keys(etcd: Etcd) -> None:
    """Read all keys with one request, which no way of paging can beat by much."""
    options = [f"--endpoints={etcd.address(1)}", "--command-timeout=5m", "--write-out=protobuf"]
    command = [str(TOOLS / "etcdctl"), *options, "get", "--prefix", ""]
    subprocess.run(command, stdout=subprocess.DEVNULL, check=True)


def comparison(folder: Path, options: Options) -> Figures:
    """Compare all keys of one etcd, and those of another with a tenth."""
    with Etcd(folder / "small", 1) as small, Etcd(folder / "large", 1) as large:
        fill_with_objects(small, options.keys // 10)
        fill_with_objects(large, options.keys)
        with mirror_of(small) as small_mirror, mirror_of(large) as large_mirror:
            mirrors = {small: small_mirror, large: large_mirror}
            for number in range(options.rounds):
                paged, whole = {}, {}
                for etcd in in_turn(mirrors, number):
                    verify = partial(mirrors[etcd].run, "mirror", "verify")
                    paged[etcd] = processor_seconds_for(verify, etcd)
                    whole[etcd] = processor_seconds_for(partial(get_all_keys, etcd), etcd)
                row = f"etcd's processor time for a comparison of {options.keys:,} keys, s"
                yield from compared(row, paged[large], "a tenth", paged[small])
                for etcd, size in ((large, "all these keys"), (small, "the tenth")):
                    yield from compared(
                        f"the same for {size}, s", paged[etcd], "one get", whole[etcd]
                    )
