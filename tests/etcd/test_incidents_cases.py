"""Incidents that once hid a loss, with the real controllers and Helm, and a fake node and disks.

Each function with `@case` is played with plain and with encrypted Secrets.
"""

from __future__ import annotations

import concurrent.futures
import json
import re

import pytest

from etcd_stores import REAL_ETCD
from incidents import judge
from incidents.incident import Incident
from incidents.judge import Name
from incidents.side_by_side import selected
from incidents.site import DEFINITIONS

WEBHOOKS = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
CASES = []

pytestmark = [
    pytest.mark.skipif(bool(REAL_ETCD), reason="etcd has no undo"),
    pytest.mark.timeout(1800),
]


def case(play):
    CASES.append(play)
    return play


def begin(incident: Incident, **values):
    """Installs the shop. Returns all objects, and the options that select it since now."""
    incident.install(**values)
    return mark(incident)


def mark(incident: Incident):
    return incident.settled(), f"-n {incident.shop} --since {incident.plane.revision()}"


def volume_of(incident: Incident) -> str:
    claim = incident.plane.call("GET", incident.path("persistentvolumeclaims/data"))
    return claim["spec"]["volumeName"]


def reference_to(owner: dict) -> dict:
    identity = {each: owner["metadata"][each] for each in ("name", "uid")}
    return {"apiVersion": owner["apiVersion"], "kind": owner["kind"], **identity}


# --- disks


@case
def a_disk_is_saved_while_its_namespace_terminates(incident):
    before, selection = begin(incident, storageClass="erased")
    volume = volume_of(incident)
    incident.delete_slowly(f"kubectl delete namespace {incident.shop} --wait=false")
    repair = incident.repair(f"undelete {selection}")
    assert volume in repair.errors.split("waiting")[0]
    assert [(disk["name"], disk["kept"]) for disk in repair.plans[0]["disks"]] == [(volume, True)]
    assert repair.plans[0]["complete"]
    incident.check_helm(incident.judge(before, repair))


def save_a_disk_by_hand(incident, answer):
    """The command changes no volume, and its advice saves the disk."""
    before, selection = begin(incident, storageClass="erased")
    volume = volume_of(incident)
    incident.delete_slowly(f"kubectl delete namespace {incident.shop} --wait=false")
    line = (
        f"paxledger kube undelete {selection} {answer} --no-wait -o json {incident.plane.into_etcd}"
    )
    plan, _ = json.JSONDecoder().raw_decode(incident.shell(line, code=3))
    (disk,) = plan["disks"]
    assert (disk["name"], disk["kept"]) == (volume, False)
    path = f"/api/v1/persistentvolumes/{volume}"
    assert incident.plane.call("GET", path)["spec"]["persistentVolumeReclaimPolicy"] == "Delete"
    incident.shell("\n".join(disk["commands"]))
    if "persistentvolumes" in incident.plane.encrypted:  # No plan knows its old policy.
        spec = before[Name("persistentvolume", "", volume)]["spec"]
        spec["persistentVolumeReclaimPolicy"] = "Retain"
    incident.judge(before, incident.repair(f"undelete {selection}"))


@case
def a_dry_run_only_tells_how_to_save_a_disk(incident):
    save_a_disk_by_hand(incident, "--dry-run")


@case
def an_erased_disk_is_named(incident):
    before, selection = begin(incident, storageClass="erased")
    incident.kubectl(f"delete namespace {incident.shop}")
    incident.settled()
    repair = incident.repair(f"undelete {selection}")
    assert incident.lost_disks and not repair.plans[0]["complete"]
    incident.judge(before, repair)


@case
def a_volume_that_was_rescued_while_it_terminated_returns(incident):
    before, _ = begin(incident, storageClass="erased")
    volume, since = volume_of(incident), incident.plane.revision()
    path = f"/api/v1/persistentvolumes/{volume}"
    incident.kubectl(f"delete pv {volume} --wait=false")
    incident.plane.call("PATCH", path, {"spec": {"persistentVolumeReclaimPolicy": "Retain"}})
    incident.plane.call("PATCH", path, {"metadata": {"finalizers": None}})
    claim = incident.path("persistentvolumeclaims/data")
    incident.wait_for(claim, lambda claim: claim["status"]["phase"] == "Lost")
    incident.judge(before, incident.repair(f"undelete pv/{volume} --since {since}"))


# --- nothing is left out in silence


@case
def the_advice_works_for_a_claim_and_a_service_that_were_made_again(incident):
    before, selection = begin(incident)
    manifests = incident.helm("get manifest web").split("---")
    incident.kubectl("delete statefulset/db pvc/data service/web")
    documents = [each for each in manifests if re.search("kind: (Service|Persistent.*)\n", each)]
    incident.kubectl("apply -f -", stdin="---".join(documents))
    remade = incident.settled()
    repair = incident.repair(f"undelete pvc,services {selection}")
    after = incident.settled()
    incident.check_disks_and_jobs()
    for name in (
        Name("persistentvolumeclaim", incident.shop, "data"),
        Name("service", incident.shop, "web"),
    ):
        assert name in judge.named_in(repair.plans)
        (row,) = [row for row in repair.plans[0]["objects"] if judge.name_of(row) == name]
        assert row.get("commands") or "kube undo" not in row["note"], "it advises what it refuses"
        expected = before if row.get("commands") else remade
        assert after[name]["metadata"]["uid"] == expected[name]["metadata"]["uid"]


@case
def a_namespace_returns_with_the_webhook_that_it_owns(incident):
    incident.install()
    namespace = incident.plane.call("GET", f"/api/v1/namespaces/{incident.shop}")
    owners = [{**reference_to(namespace), "controller": True}]
    incident.create(WEBHOOKS, incident.shop, {"ownerReferences": owners})
    before, selection = mark(incident)
    incident.kubectl(f"delete namespace {incident.shop}")
    incident.wait_until_gone(f"{WEBHOOKS}/{incident.shop}")
    incident.judge(before, incident.repair(f"undelete {selection}"))


@case
def kubectl_applies_a_definition_that_get_prints(incident):
    before, _ = begin(incident)
    then = incident.plane.revision()
    incident.kubectl(f"delete crd {incident.definition}")
    incident.shell(f"paxledger kube get crd/{incident.definition} --at {then} | kubectl apply -f -")
    again = incident.plane.call("GET", f"{DEFINITIONS}/{incident.definition}")
    assert (
        again["spec"] == before[Name("customresourcedefinition", "", incident.definition)]["spec"]
    )


def the_collector_forgets_at_its_restart(incident):
    incident.install()
    maps = incident.path("configmaps")
    owners = [reference_to(incident.create(maps, name)) for name in ("blue", "green")]
    incident.create(maps, "shared", {"ownerReferences": owners})
    before, selection = mark(incident)
    incident.kubectl("delete configmap blue green")
    incident.wait_until_gone(f"{maps}/shared")
    repair = incident.repair(f"undelete {selection}")
    shared = Name("configmap", incident.shop, "shared")
    # The collector may have removed the first owner from it before the second was deleted.
    returned = incident.plane.call("GET", f"{maps}/shared")["metadata"]["ownerReferences"]
    if len(returned) == 1:
        before[shared]["metadata"]["ownerReferences"] = returned
    incident.judge(before, repair)
    if len(returned) == 2:
        notes = [note["text"] for note in repair.plans[0]["notes"]]
        assert any(re.search("(?i)restart.*controller-manager", text) for text in notes)
        incident.plane.restart_controllers()
        incident.kubectl("delete configmap blue")
        incident.wait_for(
            f"{maps}/shared", lambda it: it["metadata"]["ownerReferences"] == owners[1:]
        )


# --- Helm


def undo_an_uninstall(incident, options="", release=""):
    incident.install(features=["a"])
    incident.values = incident.upgrade(version=2)
    before, selection = mark(incident)
    incident.helm(f"uninstall web {options}")
    incident.settled()
    repair = incident.repair(f"undelete {release} {selection}")
    incident.check_helm(incident.judge(before, repair))


@case
def an_uninstall_is_undone_with_what_it_deleted_outside_the_namespace(incident):
    undo_an_uninstall(incident)


@case
def an_uninstall_is_undone_for_its_release(incident):
    undo_an_uninstall(incident, release="--release web")


@case
def an_uninstall_that_kept_its_history_is_undone(incident):
    undo_an_uninstall(incident, "--keep-history", "--release web")


def undo_an_upgrade(incident, arguments):
    """The upgrade changes, adds and removes objects, in the namespace and outside."""
    before, selection = begin(incident, features=["a", "b"], keepHook=True)
    incident.upgrade(version=2, features=["b", "c"])
    incident.settled()
    incident.check_helm(incident.judge(before, incident.repair(arguments or f"undo {selection}")))


@case
def an_upgrade_is_undone_with_its_namespace(incident):
    undo_an_upgrade(incident, "")


@case
def the_last_upgrade_of_a_release_is_undone(incident):
    undo_an_upgrade(incident, f"undo --release web -n {incident.shop}")


# --- what controllers did stays


@case
def the_replicas_of_an_autoscaler_stay(incident):
    before, _ = begin(incident, autoscaled=True)
    incident.kubectl("set image deployment/web web=web:bad")
    incident.autoscale(5)
    incident.settled()
    before[Name("deployment", incident.shop, "web")]["spec"]["replicas"] = 5
    incident.judge(before, incident.repair(f"undo deployment/web -n {incident.shop}"))


@case
def jobs_that_have_finished_since_do_not_run_again(incident):
    incident.install()
    incident.start_job("expires", ttlSecondsAfterFinished=0)
    incident.start_job("stays")
    _, selection = mark(incident)
    incident.finish_job("expires")
    incident.finish_job("stays")
    before = incident.settled()
    incident.kubectl("delete job stays")
    incident.kubectl("""patch configmap settings -p '{"data": {"version": "bad"}}'""")
    incident.judge(before, incident.repair(f"undo {selection}"))


# --- the tests


@pytest.fixture(scope="module")
def outcomes(request, sites):
    chosen = [(each["site"], each["play"]) for each in selected(request, test_case)]
    return {
        (site, play): sites.start(site, f"xc{CASES.index(play)}", play) for site, play in chosen
    }


@pytest.mark.parametrize("site", ["plain", "encrypted"])
@pytest.mark.parametrize("play", CASES)
def test_case(outcomes, play, site):
    outcomes[site, play].result()


@pytest.mark.parametrize("site", ["plain", "encrypted"])
def test_the_collector_forgets_at_its_restart(sites, outcomes, site):
    concurrent.futures.wait(outcomes.values())  # The restart could hide a fault in the others.
    sites.start(site, "xcollector", the_collector_forgets_at_its_restart).result()


def test_an_encrypted_volume_is_saved_by_the_advice(sites):
    sites.start("volumes", "x1", lambda incident: save_a_disk_by_hand(incident, "--yes")).result()
