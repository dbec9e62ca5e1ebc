"""The target lab of deploy/Containerfile serves the course, and runs its experiments."""

from __future__ import annotations

import re
from pathlib import Path

from cluster import ROOT
from containers import container
from waiting import wait_until
from zeromq_probe import fetch

ADDRESS = "127.0.0.1:8888"
EXPERIMENT = """
import paxledger
from paxledger import lab

with paxledger.Cluster(nodes=3) as cluster:
    result = lab.run(cluster, lab.phonebook(rate=50), lab.at(1, "kill leader"), duration=5)
result.plot().savefig("/var/lib/paxledger/course/failover.png")
print("writes continue:", result.gaps()["gap"].notna().tolist())
"""


def test_jupyter_has_the_course_and_runs_an_experiment(tmp_path: Path) -> None:
    with container("lab", tmp_path / "jupyter.log") as lab:
        lab.start_entrypoint()
        printed = wait_until(
            "JupyterLab prints its link",
            lambda: re.search(r"token=(\w{20,})\s", lab.log.read_text()),
            timeout=120,
        )
        token = printed[1]
        wait_until("JupyterLab answers", lambda: fetch(ADDRESS, "/api")[0] == 200, 60)
        assert fetch(ADDRESS, "/api/contents")[0] == 403
        assert "01_first_cluster.ipynb" in fetch(ADDRESS, "/api/contents", token)[1]

        client = (ROOT / "tests/deploy/notebook_client.py").read_text()
        link = f"http://{ADDRESS}/?token={token}"
        assert "writes continue: [True]" in lab.run("python", "-", link, EXPERIMENT, stdin=client)
        assert "failover.png" in fetch(ADDRESS, "/api/contents", token)[1]
