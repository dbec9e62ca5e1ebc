"""Checks the samples with `sites`, from release 0.5.0 on: a cluster, a plan and results."""

import time

import pytest
import yaml

import paxledger
from folder import Folder
from sample_json import Object, check_includes
from waiting import scaled

HTTP_OFFSET = 20  # from the client port of a node


def check_cluster(folder: Folder, expected: Object) -> None:
    """`nodes: N` keeps its name and the rule for its ports, and the sites still delay a write."""
    base = yaml.safe_load((folder.path / "data/local.yaml").read_text())["base_port"]
    nodes = folder.json("up")["nodes"]
    assert [(node["client"], node["http"]) for node in nodes] == [
        (f"tcp://127.0.0.1:{base + number}", f"http://127.0.0.1:{base + HTTP_OFFSET + number}")
        for number in range(1, expected["nodes"] + 1)
    ]

    round_trips = [
        each for site in expected["sites"].values() for each in site["round_trip"].values()
    ]
    with (
        paxledger.Cluster(folder.path / "cluster.yaml") as cluster,
        cluster.client(timeout=scaled(20)) as db,
    ):
        assert cluster.name == expected["name"]
        check_includes(cluster.sites, expected["sites"], "sites")
        db.delete("absent")  # The first write also opens a session.
        began = time.monotonic()
        db.delete("absent")
        assert time.monotonic() - began >= min(round_trips)  # A slow machine cannot fail this.


def check_world(folder: Folder, expected: Object) -> None:
    from paxledger import sim

    with pytest.warns(UserWarning, match="runs them at version 5"):
        world = sim.World(plan=(folder.path / expected["file"]).read_text())
    assert world.sites == expected["sites"]


def check_lab_results(folder: Folder, expected: Object) -> None:
    """The results load with their faults and requests, and can be compared and drawn."""
    from matplotlib import pyplot

    from paxledger import lab

    results = {name: lab.Result.load(folder.path / name) for name in expected["results"]}
    comparison = lab.compare(results)
    figure = comparison.plot()
    figure.savefig(folder.path / "plot.png")
    pyplot.close(figure)
    for name, result in results.items():
        found = {
            "metadata": result.metadata,
            "faults": result.faults["text"].tolist(),
            "operations": len(result.operations),
            "requests": comparison.table["requests"][name],
        }
        check_includes(found, expected["results"][name], name)
