"""Renders the Helm chart, for the tests of its values and of its containers."""

from __future__ import annotations

import functools
import subprocess
from pathlib import Path
from typing import Any

import yaml

from cluster import ROOT

CHART = ROOT / "deploy/helm/paxledger"
ALL_PARTS = (
    "fronts.enabled=true,backups.enabled=true,monitoring.enabled=true,users.app.role=read,"
    "mirror.from={http://etcd:2379}"
)


@functools.cache
def helm() -> Path:
    """Return the program, and install it if it is missing."""
    subprocess.run([ROOT / "scripts/install-kubernetes", "helm"], check=True)
    return ROOT / "build/etcd/kubernetes/bin/helm"


def template(
    *options: str | Path, name: str = "ledger", chart: Path = CHART
) -> subprocess.CompletedProcess[str]:
    """Run `helm template`, which may fail."""
    command = [helm(), "template", name, chart, *options]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def objects_in(manifest: str) -> dict[tuple[str, str], Any]:
    """Return the objects by their kind and name."""
    objects = filter(None, yaml.load_all(manifest, yaml.CSafeLoader))
    return {(each["kind"], each["metadata"]["name"]): each for each in objects}


def render(
    *options: str | Path, parts: str = ALL_PARTS, chart: Path = CHART
) -> dict[tuple[str, str], Any]:
    """Return the objects of a release with the name ledger. `parts` is for --set."""
    done = template("--set", parts, *options, chart=chart)
    assert done.returncode == 0, done.stderr
    return objects_in(done.stdout)
