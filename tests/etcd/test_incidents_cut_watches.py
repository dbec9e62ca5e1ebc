"""After a large undelete, the controllers hear of every object, however often their watches end."""

from __future__ import annotations

import contextlib
import json
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import pytest

from control_plane import ControlPlane
from etcd_stores import REAL_ETCD
from incidents.watch_cutter import WatchCutter
from waiting import wait_until

NAMES = [f"web-{number}" for number in range(120)]
PODS_EACH = 2
APPS = "/apis/apps/v1/namespaces/shop"

pytestmark = [
    pytest.mark.skipif(bool(REAL_ETCD), reason="etcd has no undo"),
    pytest.mark.timeout(1800),
]


@pytest.fixture
def stack() -> Iterator[contextlib.ExitStack]:
    with contextlib.ExitStack() as made:
        yield made


def create_deployment(plane: ControlPlane, name: str) -> None:
    pod = {"containers": [{"name": "web", "image": "web:1"}]}
    spec = {
        "replicas": PODS_EACH,
        "selector": {"matchLabels": {"app": name}},
        "template": {"metadata": {"labels": {"app": name}}, "spec": pod},
    }
    plane.call("POST", f"{APPS}/deployments", {"metadata": {"name": name}, "spec": spec})


def wait_for_pods(plane: ControlPlane) -> None:
    def has_all() -> bool:
        pods = plane.call("GET", "/api/v1/namespaces/shop/pods")["items"]
        counts = Counter(pod["metadata"]["labels"]["app"] for pod in pods)
        lacking = [name for name in NAMES if counts[name] != PODS_EACH]
        assert not lacking, f"{len(lacking)} Deployments lack their Pods: {lacking}"
        return True

    wait_until("each Deployment has its Pods", has_all, 180, 1)


def uids(plane: ControlPlane) -> set[str]:
    lists = (plane.call("GET", f"{APPS}/{plural}") for plural in ("deployments", "replicasets"))
    return {item["metadata"]["uid"] for each in lists for item in each["items"]}


def test_each_of_120_deployments_gets_its_pods(tmp_path: Path, stack: contextlib.ExitStack) -> None:
    flags = ("--leader-elect=false", "--kube-api-qps=200", "--kube-api-burst=400")
    plane = ControlPlane(tmp_path, stack, *flags)
    plane.add_steady_client(stack)
    cutter = stack.enter_context(
        contextlib.closing(WatchCutter(plane.api, "deployments", "replicasets"))
    )
    plane.restart_controllers(f"--master={cutter.url}")
    plane.call("POST", "/api/v1/namespaces", {"metadata": {"name": "shop"}})
    for name in NAMES:
        create_deployment(plane, name)
    wait_for_pods(plane)
    before, since = uids(plane), plane.revision()
    plane.shell("kubectl delete namespace shop")

    cutter.cuts.clear()
    undelete = f"paxledger kube undelete -n shop --since {since} --yes -o json {plane.into_etcd}"
    result, _ = json.JSONDecoder().raw_decode(plane.shell(undelete))
    assert result["complete"]
    wait_for_pods(plane)
    assert uids(plane) == before, "a controller has made a ReplicaSet again"
    assert len(cutter.cuts) >= 10
