"""Random incidents from a seed: people install, upgrade, scale and run Jobs, and then one slips.

`paxledger kube` must bring everything back, as incidents/judge.py sees it, and Helm must work
afterwards. Odd seeds have encrypted Secrets. A seed fixes what people do, but not when the
controllers react. PAXLEDGER_INCIDENT_SEEDS chooses the seeds, as in `7` or `1..30`.
"""

from __future__ import annotations

import itertools
import os
import random
from functools import partial

import pytest

from etcd_stores import REAL_ETCD
from incidents.incident import Incident
from incidents.side_by_side import selected

BOUNDS = os.environ.get("PAXLEDGER_INCIDENT_SEEDS", "1..30").split("..")
SEEDS = range(int(BOUNDS[0]), int(BOUNDS[-1]) + 1)
KINDS = "configmaps secrets deployments statefulsets services serviceaccounts jobs hpa".split()

pytestmark = [
    pytest.mark.skipif(bool(REAL_ETCD), reason="etcd has no undo"),
    pytest.mark.timeout(1800),
]


class People:
    """Draws what happens. Each mistake returns the arguments of the command that repairs it."""

    def __init__(self, incident: Incident, seed: int) -> None:
        self.incident, self.dice = incident, random.Random(seed)
        self.numbers = itertools.count(2)
        self.running_jobs: list[str] = []
        self.namespace = f"-n {incident.shop}"
        self.release = f"--release web {self.namespace}"
        self.since = ""

    def toss(self) -> bool:
        return self.dice.random() < 0.5

    def install(self) -> None:
        self.incident.install(
            f"--server-side={str(self.toss()).lower()}",  # Helm 3 applies on the client's side.
            features=["a", "b"],
            storageClass=self.dice.choice(["erased", "erased", "retained"]),
            autoscaled=self.toss(),
            keepHook=self.toss(),
        )

    def new_values(self) -> dict:
        return {"version": next(self.numbers), "features": sorted(self.dice.sample("abcd", 2))}

    # --- what people do before the moment

    def upgrade(self) -> None:
        self.incident.values = self.incident.upgrade(**self.new_values())

    def scale(self) -> None:
        self.incident.kubectl(f"scale deployment web --replicas={self.dice.randint(2, 3)}")

    def start_job(self) -> None:
        self.running_jobs.append(f"job-{next(self.numbers)}")
        spec = self.dice.choice([{}, *({"ttlSecondsAfterFinished": each} for each in (0, 3600))])
        self.incident.start_job(self.running_jobs[-1], **spec)

    def run_job(self) -> None:
        self.start_job()
        self.incident.finish_job(self.running_jobs.pop())

    def create_by_hand(self) -> None:
        name = f"manual-{next(self.numbers)}"
        owner = self.incident.create(self.incident.path("configmaps"), name, data={"a": "1"})
        owners = [{"apiVersion": "v1", "kind": "ConfigMap", "name": name}]
        owners[0]["uid"] = owner["metadata"]["uid"]
        self.incident.create(self.incident.path("secrets"), name, {"ownerReferences": owners})

    # --- what happens after the moment, and must not be undone

    def work_meanwhile(self) -> None:
        incident = self.incident
        maps = f"/api/v1/namespaces/{incident.blog}/configmaps"
        incident.plane.call("PATCH", f"{maps}/settings", {"data": {"n": str(next(self.numbers))}})
        incident.create(maps, "draft")
        incident.plane.call("DELETE", f"{maps}/draft")
        if self.running_jobs and self.dice.random() < 0.7:
            incident.finish_job(self.running_jobs.pop())
        if incident.values["autoscaled"] and self.toss():
            incident.autoscale(4)

    # --- the mistakes

    def delete(self, line: str) -> None:
        if self.toss():
            self.incident.delete_slowly(line)
            return
        self.incident.shell(line)
        self.incident.wait_until_gone(self.incident.path("persistentvolumeclaims/data"))
        self.incident.settled()

    def delete_namespace(self) -> str:
        self.delete(f"kubectl delete namespace {self.incident.shop} --wait=false")
        return f"{self.dice.choice(['undelete', 'undelete', 'undo'])} {self.namespace} {self.since}"

    def uninstall(self) -> str:
        history = self.dice.choice(["", "--keep-history"])
        self.delete(f"helm {self.namespace} uninstall web {history}")
        return f"undelete {self.dice.choice([self.namespace, self.release])} {self.since}"

    def upgrade_badly(self) -> str:
        self.incident.upgrade(**self.new_values())
        self.incident.settled()
        since_then = [f"{each} {self.since}" for each in (self.namespace, self.release)]
        return f"undo {self.dice.choice([*since_then, self.release])}"

    def delete_kinds(self) -> str:
        kinds = ",".join(self.dice.sample(KINDS, self.dice.randint(1, 4)))
        cascade = self.dice.choice(["background", "foreground"])
        self.incident.kubectl(f"delete {kinds} --all --cascade={cascade}")
        self.incident.settled()
        return f"{self.dice.choice(['undelete', 'undo'])} {self.namespace} {self.since}"

    def delete_definition(self) -> str:
        self.incident.kubectl(f"delete crd {self.incident.definition}")
        return f"undelete crd/{self.incident.definition} {self.since}"

    def edit_badly(self) -> str:
        self.incident.kubectl("set image deployment/web web=web:bad")
        if self.toss():
            self.incident.settled()
            return f"undo deployment/web {self.namespace}"
        self.incident.kubectl("""patch secret password -p '{"data": {"password": "YmFk"}}'""")
        self.incident.kubectl("scale statefulset db --replicas=0")
        self.incident.settled()
        return f"undo {self.namespace} {self.since}"

    def play_round(self) -> None:
        incident = self.incident
        habits = [self.upgrade, self.scale, self.start_job, self.run_job, self.create_by_hand]
        for habit in self.dice.sample(habits, self.dice.randint(1, 4)):
            habit()
        incident.settled()
        self.since = f"--since {incident.plane.revision()}"
        self.work_meanwhile()
        before = incident.settled()
        common = [self.delete_namespace, self.uninstall, self.upgrade_badly, self.delete_kinds]
        mistake = self.dice.choice([*common, *common, self.edit_badly, self.delete_definition])
        repaired = incident.judge(before, incident.repair(mistake()))
        incident.check_helm(repaired)


def play(seed: int, incident: Incident) -> None:
    people = People(incident, seed)
    people.install()
    # A second mistake meets objects that have returned once, and controllers that remember it.
    for _ in range(people.dice.choice([1, 1, 2])):
        people.play_round()


@pytest.fixture(scope="module")
def outcomes(request, sites):
    seeds = [each["seed"] for each in selected(request, test_seed)]
    return {
        seed: sites.start("encrypted" if seed % 2 else "plain", f"x{seed}", partial(play, seed))
        for seed in seeds
    }


@pytest.mark.parametrize("seed", SEEDS)
def test_seed(outcomes, seed):
    print(f"To play it again: scripts/test-etcd --seeds {seed} incidents -- -k test_seed")
    outcomes[seed].result()
