"""What `paxledger bench` reports, also when the cluster fails meanwhile."""

from __future__ import annotations

import json
import re
import subprocess

import pytest

from cluster import COMMAND, Cluster
from waiting import scaled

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


@pytest.mark.parametrize(
    ("load", "code"),
    [
        (("--outstanding", 8, "--timeout", "1s"), (4, 5)),
        (("--rate", 100, "--timeout", "30s", "--grace", "500ms"), (5,)),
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
            out, _ = run.communicate(timeout=scaled(60))
        finally:
            run.kill()
            for node in cluster.nodes:
                node.resume()
    result = json.loads(out)
    lost = result["failed"] + result["unfinished"]
    assert run.returncode in code and not result["ok"] and lost >= 8, result
    assert result["begun"] == result["completed"] + lost, result
    assert sum(result["errors"].values()) == result["failed"], result
    assert result["latency_ms"]["max"] > 900, result
