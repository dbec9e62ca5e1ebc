"""What `kube` meets only on a real etcd: gaps, a stopped mirror, and a snapshot without a cluster.

The incidents of test_incidents*.py run on etcd too, with `scripts/test-etcd incidents_on_etcd`.
"""

from __future__ import annotations

import contextlib
import itertools
import json
import re

import pytest

from incidents.incident import Incident
from incidents.site import Site
from mirrored_etcd import save_snapshot

pytestmark = pytest.mark.timeout(900)
TAGS = (f"x{number}" for number in itertools.count())


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with contextlib.ExitStack() as stack:
        yield Site(tmp_path_factory.mktemp("kubernetes"), stack, ("secrets",), on_etcd=True)


@pytest.fixture
def incident(site):
    incident = Incident(site, next(TAGS))
    yield incident
    print("\n".join(incident.story))
    incident.remove()


def from_snapshot(incident):
    """Takes a snapshot, and returns options with which no cluster of Paxledger can be found."""
    mirror = incident.plane.mirror
    file = save_snapshot(mirror.etcd, incident.plane.folder, f"{incident.tag}.db")
    return f"-n {incident.shop} --backup {file} --from {mirror.store.urls} -f missing.yaml"


def test_a_namespace_and_its_disk_return_from_a_snapshot(incident):
    incident.install(storageClass="erased")
    before = incident.settled()
    source = from_snapshot(incident)
    incident.delete_slowly(f"kubectl delete namespace {incident.shop} --wait=false")
    repair = incident.repair(f"undelete {source}")
    assert [disk["kept"] for disk in repair.plans[0]["disks"]] == [True]
    assert "the target is etcd at" in repair.errors and "needs the key" in repair.errors
    assert repair.plans[0]["complete"]
    incident.judge(before, repair)


def test_a_release_goes_back_to_a_snapshot(incident):
    incident.install()
    before = incident.settled()
    source = from_snapshot(incident)
    incident.upgrade(note="bad")
    incident.settled()
    incident.judge(before, incident.repair(f"undo --release web {source}"))
    before = incident.settled()
    incident.helm("uninstall web --wait")
    incident.settled()
    incident.check_helm(incident.judge(before, incident.repair(f"undelete --release web {source}")))


def test_a_namespace_that_was_deleted_within_a_gap_returns(incident):
    incident.install()
    before = incident.settled()
    with incident.plane.mirror.gap() as last_seen:
        incident.kubectl(f"delete namespace {incident.shop}")
        within = incident.plane.mirror.etcd_revision() - 1
    selection = f"-n {incident.shop} --since {within}"
    for command in ("kube changes", "kube history", "activity"):
        said = incident.shell(f"paxledger {command} {selection} 2>&1")
        assert "crosses a gap" in said and "no author" in said and incident.shop in said
    get = f"paxledger kube get cm/settings -n {incident.shop} --at"
    assert "gap" in incident.shell(f"{get} {within}", code=6)
    assert "kind: ConfigMap" in incident.shell(f"{get} {last_seen}")
    said = incident.shell(f"paxledger kube undelete {selection} --into-etcd --yes", code=6)
    # The controllers may write once more before the mirror stops.
    before_gap = int(re.search(r"Use --since (\d+) to take back", said)[1])
    assert last_seen <= before_gap < within
    selection = f"-n {incident.shop} --since {before_gap}"
    said = incident.shell(f"paxledger kube undelete {selection} --yes", code=6)
    assert f"+ namespace/{incident.shop}" in said and "Add --into-etcd" in said

    repair = incident.repair(f"undelete {selection}")
    assert "crosses a gap" in repair.plans[0]["warnings"][0]
    incident.judge(before, repair)


def test_a_disk_that_was_erased_within_a_gap_does_not_return(incident):
    incident.install(storageClass="erased")
    incident.settled()
    with incident.plane.mirror.gap() as since:
        incident.kubectl(f"delete namespace {incident.shop}")
        incident.settled()
    line = f"paxledger kube undelete -n {incident.shop} --since {since} --into-etcd --dry-run"
    assert "its reclaim policy has deleted the data" in incident.shell(line, code=3)


def test_a_disk_is_saved_although_the_mirror_has_stopped(incident):
    incident.install(storageClass="erased")
    before = incident.settled()
    selection = f"-n {incident.shop} --since {incident.plane.revision()}"
    incident.plane.mirror.follower.stop()
    incident.delete_slowly(f"kubectl delete namespace {incident.shop} --wait=false")
    line = f"paxledger kube undelete {selection} --into-etcd --yes --mirror-wait 1s"
    said = incident.shell(line, code=4)
    incident.plane.mirror.follow()
    assert "Set Retain on 1 disk" in said and "the mirror is behind" in said
    incident.judge(before, incident.repair(f"undelete {selection}"))


def test_the_first_copy_is_no_incident(site):
    for since in ("", "--since 1d"):
        listed = json.loads(site.plane.shell(f"paxledger kube changes ns -A {since} -o json"))
        assert listed["mirror"] and "kube-system" not in str(listed["changes"])
