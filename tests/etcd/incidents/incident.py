"""One incident: a shop that Helm has installed, what people do to it, and the verdict.

The release `web` is in the namespace `shop`, and has a Role in `other`. A second release of the
same name and chart is in `blog`, and must never change.
"""

from __future__ import annotations

import json
import shlex
import time
from collections import Counter
from pathlib import Path

from waiting import wait_until

from . import judge
from .judge import Name, Objects
from .repair import Repair
from .site import DEFINITIONS, Site, tag_of

CHART = shlex.quote(str(Path(__file__).with_name("chart")))
PATIENCE = 90
# It is not enough that a plan names the loss of these, for nothing keeps them from going back.
ESSENTIAL = """backup clusterrole clusterrolebinding configmap customresourcedefinition deployment
    horizontalpodautoscaler namespace persistentvolume persistentvolumeclaim role secret service
    serviceaccount statefulset validatingwebhookconfiguration""".split()


def is_helm_record(name: Name) -> bool:
    return name.name.startswith("sh.helm.release.")


class Incident:
    def __init__(self, site: Site, tag: str) -> None:
        self.site, self.plane, self.tag = site, site.plane, tag
        self.shop, self.other, self.blog = (f"{tag}-{each}" for each in ("shop", "other", "blog"))
        self.definition = f"backups.{self.shop}.example.com"
        self.values: dict = {}  # What Helm should have.
        self.lost_disks: set[str] = set()  # Those that were erased before the repair began.
        self.story: list[str] = []

    def log(self, text: str) -> None:
        self.story.append(f"{time.strftime('%H:%M:%S')} {text}")

    # --- what people do

    def shell(self, line: str, **options) -> str:
        self.log(f"$ {line} {options.get('stdin', '')}")
        return self.plane.shell(line, **options)

    def kubectl(self, line: str, **options) -> str:
        return self.shell(f"kubectl -n {self.shop} {line}", **options)

    def helm(self, line: str, **options) -> str:
        return self.shell(f"helm -n {self.shop} {line}", **options)

    def create(self, collection: str, name: str, metadata: dict | None = None, **fields) -> dict:
        self.log(f"create {collection}/{name}")
        body = {"metadata": {"name": name, **(metadata or {})}, **fields}
        return self.plane.call("POST", collection, body)

    def path(self, plural: str, group: str = "") -> str:
        """The collection of a kind in the shop."""
        return f"{f'/apis/{group}' if group else '/api/v1'}/namespaces/{self.shop}/{plural}"

    def wait_for(self, path: str, condition=bool) -> dict:
        def look():
            document = self.plane.call("GET", path)
            return condition(document) and document

        return wait_until(f"{path} is as expected", look, PATIENCE, 0.3)

    def wait_until_gone(self, path: str) -> None:
        wait_until(
            f"{path} is gone", lambda: self.plane.request("GET", path)[0] == 404, PATIENCE, 0.3
        )

    def install(self, options: str = "", **values) -> None:
        for namespace in (self.shop, self.other, self.blog):
            self.create("/api/v1/namespaces", namespace)
            self.wait_for(f"/api/v1/namespaces/{namespace}/serviceaccounts/default")
        self.values = {"otherNamespace": self.other, "version": 1, **values}
        self.helm(f"install web {CHART} -f - {options}", stdin=json.dumps(self.values))
        settings = f"--set definition=false,otherNamespace={self.other} --no-hooks"
        self.shell(f"helm -n {self.blog} install web {CHART} {settings}")
        for namespace in (self.shop, self.other):
            group = f"{self.shop}.example.com/v1"
            backups = f"/apis/{group}/namespaces/{namespace}/backups"
            self.wait_for(backups)
            self.create(backups, "nightly", apiVersion=group, kind="Backup", spec={"schedule": "1"})

    def upgrade(self, **values) -> dict:
        """Returns the new values. The caller keeps them unless the upgrade is to be undone."""
        values = {**self.values, **values}
        self.helm(f"upgrade web {CHART} -f -", stdin=json.dumps(values))
        return values

    def start_job(self, name: str, **spec) -> None:
        """It runs until `finish_job`."""
        self.site.node.slow_jobs.add((self.shop, name))
        pod = {"restartPolicy": "Never", "terminationGracePeriodSeconds": 2}
        pod["containers"] = [{"name": "work", "image": "work:1"}]
        self.create(self.path("jobs", "batch/v1"), name, spec={"template": {"spec": pod}, **spec})
        self.wait_for(self.path(f"jobs/{name}", "batch/v1"), lambda job: job["status"].get("ready"))

    def finish_job(self, name: str) -> None:
        self.log(f"job {name} finishes")
        path = self.path(f"jobs/{name}", "batch/v1")
        job = self.plane.call("GET", path)
        self.site.node.slow_jobs.remove((self.shop, name))
        if job["spec"].get("ttlSecondsAfterFinished") == 0:
            self.wait_until_gone(path)
        else:
            self.wait_for(path, judge.is_finished)

    def autoscale(self, replicas: int) -> None:
        """Lets the autoscaler set the replicas. Without metrics, it never lowers them again."""
        self.log(f"the autoscaler scales to {replicas}")
        path = self.path("horizontalpodautoscalers/web", "autoscaling/v2")
        # As Helm, so that a later upgrade finds no other manager of the field.
        path += "?fieldManager=helm"
        self.plane.call("PATCH", path, {"spec": {"minReplicas": replicas}})
        web = self.path("deployments/web", "apps/v1")
        self.wait_for(web, lambda web: web["spec"]["replicas"] >= replicas)
        self.plane.call("PATCH", path, {"spec": {"minReplicas": 2}})

    def delete_slowly(self, line: str) -> None:
        """Runs a deletion, whose Pods do not stop before a repair begins to wait for them."""
        self.site.node.slow_namespaces.add(self.shop)
        self.shell(line)
        self.wait_for(self.path("pods/db-0"), lambda pod: "deletionTimestamp" in pod["metadata"])

    def remove(self) -> None:
        """Deletes what is left, which would slow the other incidents down."""
        self.site.node.slow_namespaces.discard(self.shop)
        paths = [f"/api/v1/namespaces/{each}" for each in (self.shop, self.other, self.blog)]
        for path in (*paths, f"{DEFINITIONS}/{self.definition}"):
            self.plane.attempt("DELETE", path)

    # --- the repair, and the verdict

    def settled(self, check=lambda objects: None) -> Objects:
        """All objects, once the controllers are done, and two looks in a row pass `check`."""
        last = None

        def look():
            nonlocal last
            earlier, last = last, None
            objects = self.site.objects(self.tag)
            work = list(judge.unfinished_work(objects))
            assert not work, "\n".join(["", *work])
            check(objects)
            last = objects
            return earlier and not judge.differences(earlier, objects) and objects

        return wait_until("all is as it should be", look, PATIENCE, 1)

    def erased_disks(self) -> set[str]:
        return {name for name in self.site.disks.erased.copy() if tag_of(name) == self.tag}

    def new_repair(self) -> Repair:
        self.lost_disks = self.erased_disks()
        return Repair(
            self.plane,
            self.tag,
            self.log,
            lambda: self.site.node.slow_namespaces.discard(self.shop),
        )

    def repair(self, arguments: str) -> Repair:
        repair = self.new_repair()
        repair.follow(repair.plan(f"paxledger kube {arguments} {self.plane.into_etcd}"))
        return repair

    def judge(self, before: Objects, repair: Repair, may_stay: tuple[str, ...] = ()) -> Objects:
        """Fails unless all is as `before`. A plan may excuse the essential kinds in `may_stay`."""
        named = judge.named_in(repair.plans)
        if self.lost_disks:
            may_stay += ("persistentvolume", "persistentvolumeclaim")
        has_run_helm = any(line.startswith("helm ") for line in repair.commands)

        def is_excused(name: Name) -> bool:
            if self.blog in str(name) or tag_of(str(name)) is None:
                return False
            if is_helm_record(name):
                return has_run_helm  # `check_helm` judges those.
            if name.kind == "persistentvolume" and name not in before:
                return has_run_helm and bool(self.lost_disks)  # Helm has made a new claim.
            is_essential = name in before and name.kind in ESSENTIAL and name.kind not in may_stay
            return name in named and not is_essential

        def check(after: Objects) -> None:
            found = judge.differences(before, after)
            faults = [f"{name} {what}" for name, what in found.items() if not is_excused(name)]
            assert not faults, "\n".join(["", *faults])

        self._check_writes(repair)
        self.check_disks_and_jobs()
        after = self.settled(check)
        self.check_disks_and_jobs()
        return after

    def _check_writes(self, repair: Repair) -> None:
        """No other incident would notice an object that returns after its verdict."""
        self.plane.revision()
        for revision in (int(each) for plan in repair.plans for each in plan.get("revisions", [])):
            diff = self.plane.cluster.json("diff", "--since", revision - 1, "--until", revision)
            keys = [each["key"] for each in diff["changes"]]
            assert all(tag_of(key) == self.tag and self.blog not in key for key in keys), keys

    def check_disks_and_jobs(self) -> None:
        assert self.erased_disks() == self.lost_disks, "a disk that could be saved is erased"
        # Helm makes a new Job for each run of its hook.
        runs = Counter(
            (name, uid if name == "hook" else "")
            for namespace, name, uid in self.site.node.runs
            if namespace == self.shop
        )
        assert set(runs.values()) <= {1}, f"a Job has run twice: {runs}"

    def check_helm(self, repaired: Objects) -> None:
        """Helm has the right release. An upgrade and its rollback change only what they must."""
        status = json.loads(self.helm("status web -o json"))
        assert (status["info"]["status"], status["config"]) == ("deployed", self.values)

        def check(objects: Objects, expected: set[Name]) -> None:
            found = {
                name: what
                for name, what in judge.differences(repaired, objects).items()
                if not is_helm_record(name)
                and not name.name.startswith("hook")
                and not (self.lost_disks and name.kind.startswith("persistentvolume"))
            }
            assert found.keys() == expected, found

        self.helm(f"upgrade web {CHART} --reuse-values --set note=new")
        self.settled(lambda objects: check(objects, {Name("configmap", self.shop, "settings")}))
        self.helm("rollback web")
        self.settled(lambda objects: check(objects, set()))
        history = json.loads(self.helm("history web -o json"))
        assert [each for each in history if each["status"] == "deployed"] == history[-1:], history
        self.check_disks_and_jobs()
