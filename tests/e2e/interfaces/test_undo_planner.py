"""One table of incidents through the command line and the console, which share a planner."""

from __future__ import annotations

import concurrent.futures
import contextlib
import json
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import pytest

import paxledger
from cluster import Cluster
from cluster_fixtures import MakeCluster
from console import Console
from kube_objects import bound_claim, stored, terminating, with_metadata
from waiting import scaled

Entry = tuple[str, str]

SHOP = stored("Namespace", "shop")
WEB = stored("Deployment", "web", "shop", spec={"image": "good"})
OWNER = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web", "uid": "Deployment-shop-web"}
ROUTES = with_metadata(stored("ConfigMap", "routes", "shop"), ownerReferences=[OWNER])
CLAIM, VOLUME = bound_claim("data", "shop")
BEFORE = dict([stored("Namespace", "kube-system"), SHOP, WEB, ROUTES, CLAIM, VOLUME])
BEFORE |= {"config/a": "old", "config/b": "old"}


@dataclass(frozen=True)
class Incident:
    verb: str  # of `kube`; empty for plain keys
    writes: dict[str, str | None]
    effects: dict[str, str]  # by key; "keep" for a disk, which comes before all objects


INCIDENTS = {
    "plain keys": Incident(
        "",
        {"config/a": None, "config/b": "bad", "config/c": "new"},
        {"config/a": "restore", "config/b": "revert", "config/c": "delete"},
    ),
    "an owner and its dependent": Incident(
        "undelete", {WEB[0]: None, ROUTES[0]: None}, {WEB[0]: "restore", ROUTES[0]: "restore"}
    ),
    "a bad apply": Incident("undo", {WEB[0]: WEB[1].replace("good", "bad")}, {WEB[0]: "revert"}),
    "an owner whose name was used again": Incident(
        "undo",
        {WEB[0]: with_metadata(WEB, uid="other")[1], ROUTES[0]: None},
        {ROUTES[0]: "blocked"},
    ),
    "a disk in danger": Incident("undelete", dict([terminating(CLAIM)]), {VOLUME[0]: "keep"}),
}


@dataclass(frozen=True)
class Shop:
    cluster: Cluster
    db: paxledger.Client
    console: Console

    def write(self, writes: dict[str, Any]) -> int:
        steps = [
            paxledger.op.delete(key) if value is None else paxledger.op.put(key, value.encode())
            for key, value in writes.items()
        ]
        return self.db.commit(then=steps).revision

    def command_line(self, verb: str, since: int, *options: str) -> dict[str, str]:
        line = ["kube", verb, "-n", "shop"] if verb else ["undo", "--prefix", "config/"]
        done = self.cluster.command(*line, "--since", since, "--dry-run", "-o", "json", *options)
        plan = json.loads(done.stdout)
        if not verb:
            effects = {"created": "restore", "changed": "revert", "deleted": "delete"}
            return {each["key"]: effects[each["change"]] for each in plan["changes"]}
        disks = {each["key"]: "keep" for each in plan["disks"]}
        return disks or {each["key"]: each["action"] for each in plan["objects"]}

    def page(self, verb: str, since: int) -> dict[str, str]:
        question = {"prefix": b"config/".hex()}
        if verb:
            question = {
                "prefix": b"/registry/".hex(),
                "namespace": b"shop".hex(),
                "kubernetes": verb,
            }
        plan = self.console.order("plan", since=since, **question)
        return {
            bytes.fromhex(row["key"]).decode(): "keep" if plan.get("plan_again") else row["effect"]
            for row in plan["rows"]
        }


@pytest.fixture
def shop(make_cluster: MakeCluster) -> Iterator[Shop]:
    cluster = make_cluster(1).start()
    with (
        paxledger.Client(cluster.config, codec="bytes", timeout=scaled(20)) as db,
        contextlib.closing(Console(cluster)) as console,
    ):
        yield Shop(cluster, db, console)


@pytest.mark.parametrize("name", INCIDENTS)
def test_both_plan_the_same(shop: Shop, name: str) -> None:
    incident = INCIDENTS[name]
    since = shop.write(BEFORE)
    shop.write(incident.writes)
    options = ["--no-wait"] if incident.verb else []
    assert shop.command_line(incident.verb, since, *options) == incident.effects
    assert shop.page(incident.verb, since) == incident.effects


def test_the_console_finds_a_disk_that_comes_into_danger_while_it_waits(shop: Shop) -> None:
    since = shop.write(BEFORE)
    shop.write(dict([terminating(WEB)]))
    with concurrent.futures.ThreadPoolExecutor() as threads:
        page = threads.submit(shop.page, "undelete", since)
        assert not concurrent.futures.wait([page], timeout=0.5).done
        shop.write(dict([terminating(CLAIM)]))
        assert page.result() == {VOLUME[0]: "keep"}
