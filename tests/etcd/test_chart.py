"""Helm installs and upgrades the chart on kube-apiserver. No kubelet runs, and so no pod."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from chart import CHART
from etcd_stores import MakeStore
from kube_apiserver import PROGRAMS, ApiServer
from outside import run

Shell = Callable[[str], str]


@pytest.fixture
def shell(make_store: MakeStore, tmp_path: Path) -> Iterator[Shell]:
    """Runs a line in which kubectl and helm find a new kube-apiserver."""
    with ApiServer(tmp_path / "api", make_store(nodes=1, fronts=1).urls) as api:
        variables = {
            "PATH": f"{PROGRAMS}{os.pathsep}{os.environ['PATH']}",
            "KUBECONFIG": str(api.kubeconfig),
            "HOME": str(tmp_path),
        }
        yield lambda line: run("sh", "-ec", line, env=variables, cwd=CHART)


def test_an_upgrade_leaves_the_reader_of_the_backups_as_it_is(shell: Shell) -> None:
    def replicas() -> str:
        return shell("kubectl get deployment ledger-backup-files -o jsonpath={.spec.replicas}")

    def upgrade(keep: int) -> str:
        shell(f"helm upgrade ledger . --reuse-values --set backups.keep={keep}")
        return replicas()

    shell("helm install ledger . --set backups.enabled=true,runAs=assigned,podLabels.team=shop")
    assert upgrade(keep=5) == "0"
    shell("kubectl scale deployment ledger-backup-files --replicas 1")
    assert [upgrade(keep=6), upgrade(keep=7)] == ["1", "1"]
    shell("kubectl scale deployment ledger-backup-files --replicas 0")
    assert upgrade(keep=8) == "0"

    # As the guide says, a rollback brings back the state of the revision.
    shell("helm rollback ledger 2")
    assert replicas() == "0"
    shell("helm rollback ledger 3")
    assert replicas() == "1"
