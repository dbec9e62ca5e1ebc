"""What `paxledger bench` reports, also when the cluster fails meanwhile."""

from __future__ import annotations

import json
import re
import signal
import subprocess

import pytest

from cluster import COMMAND, Cluster
from cluster_fixtures import MakeCluster
from waiting import scaled, wait_until

SUMS = r"begun (\d+) = completed (\d+) \+ failed (\d+) \+ unfinished (\d+)"


@pytest.mark.quick
def test_a_good_run_reports_the_same_sums_everywhere(cluster: Cluster) -> None:
    for arguments in (("--outstanding", 8), ("--rate", 200), ("--workload", "get")):
        run = cluster.command("bench", *arguments, "--duration", "300ms", "--warm-up", "100ms")
        assert run.returncode == 0 and "P99" in run.stdout, run
        result = re.findall(SUMS, run.stdout)
        assert result[-1] == re.findall(SUMS, run.stderr)[-1]
        begun, completed, failed, unfinished = map(int, result[-1])
        assert begun == completed > 0 == failed == unfinished


def stored(cluster: Cluster) -> dict[str, str]:
    return {item["key"]: item["value"] for item in cluster.json("scan")["items"]}


def test_it_touches_only_keys_of_its_own_and_deletes_them(make_cluster: MakeCluster) -> None:
    one = make_cluster(1).start()
    one.json("put", "bench/00000000", "mine")
    short = ("--duration", "100ms", "--warm-up", "0s", "--outstanding", 1, "--keys", 1800)
    for workload in ("put", "mixed", "range", "batch"):
        assert one.json("bench", *short, "--workload", workload)["ok"]
        assert stored(one) == {"bench/00000000": "mine"}
    one.json("bench", *short, "--workload", "get", "--overwrite")
    assert one.json("scan", "--count")["count"] == 1800


@pytest.mark.parametrize("ending", [signal.SIGINT, signal.SIGTERM])
def test_an_interrupted_run_deletes_its_keys(make_cluster: MakeCluster, ending: int) -> None:
    one = make_cluster(1).start()
    # A shell that starts the tests in the background makes them ignore SIGINT.
    command = ["env", "--default-signal", str(COMMAND), "bench", "-f", str(one.config)]
    with subprocess.Popen([*command, "--rate", "500", "--duration", "1h"]) as run:
        try:
            wait_until("the load writes", lambda: one.json("scan", "--count")["count"] > 1)
            run.send_signal(ending)
            assert run.wait(scaled(30)) == -ending
        finally:
            run.kill()
    assert stored(one) == {}


@pytest.mark.parametrize(
    ("load", "code"),
    [
        (("--outstanding", 8, "--timeout", "1s"), (4, 5)),
        (("--rate", 100, "--timeout", "30s", "--grace", "500ms", "--overwrite"), (5,)),
    ],
    ids=["closed-failed", "open-unfinished"],
)
def test_an_outage_shows_in_the_latency_and_in_the_exit_code(
    cluster: Cluster, load: tuple[object, ...], code: tuple[int, ...]
) -> None:
    options = ("-f", cluster.config, *load, "--warm-up", "200ms", "--duration", "4s", "-o", "json")
    pipe = subprocess.PIPE
    with subprocess.Popen(
        [str(COMMAND), "bench", *map(str, options)], stdout=pipe, stderr=pipe, text=True
    ) as run:
        try:
            assert run.stderr is not None
            while not any(int(sums[1]) for sums in re.findall(SUMS, run.stderr.readline())):
                assert run.poll() is None
            for node in cluster.others(cluster.leader()):
                node.pause()
            out, said = run.communicate(timeout=scaled(60))
        finally:
            run.kill()
            for node in cluster.nodes:
                node.resume()
    result = json.loads(out)
    assert ("paxledger delete --prefix bench/" in said) == ("--overwrite" not in load)
    lost = result["failed"] + result["unfinished"]
    assert run.returncode in code and not result["ok"] and lost >= 8, result
    assert result["begun"] == result["completed"] + lost, result
    assert sum(result["errors"].values()) == result["failed"], result
    assert result["latency_ms"]["max"] > 900, result
