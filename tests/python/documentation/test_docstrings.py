"""The examples in docstrings are correct."""

from __future__ import annotations

import asyncio
import doctest
import importlib

import matplotlib.pyplot as plt
import pytest
from lab_cluster import _three, lab_cluster

import paxledger
from cluster import ROOT
from paxledger import sim
from paxledger.cluster.local import Cluster
from paxledger.lab import at, every

__all__ = ["_three", "lab_cluster"]

PACKAGE = ROOT / "python/paxledger"
# test_lab.py runs those of paxledger.lab.
FILES = [path for path in sorted(PACKAGE.rglob("*.py")) if PACKAGE / "lab" not in path.parents]
MODULES = [
    ".".join(path.relative_to(PACKAGE.parent).with_suffix("").parts)
    for path in FILES
    if ">>> " in path.read_text(encoding="utf-8")
]


@pytest.mark.parametrize("name", MODULES)
def test_examples(name: str, lab_cluster: Cluster) -> None:
    module = importlib.import_module(name)
    names = {"paxledger": paxledger, "asyncio": asyncio, "at": at, "every": every}
    runner = doctest.DebugRunner(optionflags=doctest.ELLIPSIS | doctest.NORMALIZE_WHITESPACE)
    with lab_cluster.client() as db:
        for test in doctest.DocTestFinder(exclude_empty=True).find(module):
            if "cluster." in (test.docstring or ""):
                lab_cluster.heal()
                lab_cluster.start()
            world = sim.World(nodes=3, seed=1)
            world.run(1.0)
            test.globs.update(vars(sim), **names, cluster=lab_cluster, db=db, world=world)
            runner.run(test)
    plt.close("all")
