"""Undos of plain keys into a real etcd, from a mirror or a snapshot, and the past on a mirror."""

from __future__ import annotations

import contextlib
import json
import shutil
import subprocess
import time

import pytest

from cluster import COMMAND
from console import Console
from etcd_stores import EtcdStore
from lossy_link import lossy_link
from mirrored_etcd import MirroredEtcd, allow_undo, save_snapshot
from outside import background, installed, run
from waiting import wait_until

USAGE, CONFLICT, UNAVAILABLE, TIMEOUT, REFUSED, CONTRADICTED = 2, 3, 4, 5, 6, 7
FIRST = {"config/a": "first a", "config/b": "first b"}
UNDO = ("undo", "--prefix", "config/")
WRITE = ("--into-etcd", "--yes")


class Site(MirroredEtcd):
    since = 0  # This is the revision of the first copy.

    def put(self, key, value, **fields):
        answer = self.etcd.call("kv/put", key=key.encode(), value=value.encode(), **fields)
        return answer["header"]["revision"]

    def delete_all(self):
        self.etcd.call("kv/deleterange", key=b"config/", range_end=b"config0")

    def content(self):
        found = self.etcd.call("kv/range", key=b"config/", range_end=b"config0").get("kvs", [])
        return {each["key"].decode(): each["value"].decode() for each in found}

    def damage(self):
        """Deletes, changes and creates a key."""
        self.etcd.call("kv/deleterange", key=b"config/a")
        self.put("config/b", "bad")
        self.put("config/c", "new")

    def said(self, *arguments, code=0):
        done = self.cluster.command(*arguments)
        assert done.returncode == code, done.stdout + done.stderr
        return done.stdout + done.stderr

    def undo(self, *options, code=0):
        return self.cluster.json(*UNDO, "--since", self.since, *WRITE, *options, code=code)

    def refusal(self, *options, code):
        """Returns the words of an undo that must leave etcd as it is."""
        before = self.etcd_revision()
        said = self.said(*UNDO, "--since", self.since, *options, code=code)
        assert self.etcd_revision() == before
        return said


@pytest.fixture
def site(tmp_path):
    with contextlib.ExitStack() as stack:
        site = Site(tmp_path, stack)
        for key, value in FIRST.items():
            site.put(key, value)
        site.since = site.follow()
        yield site


# --- from a mirror


def test_an_undo_is_one_transaction_of_etcd(site):
    site.damage()
    before = site.etcd_revision()
    result = site.undo()
    assert (result["written"], result["revision"]) == (3, before + 1)
    assert site.etcd.url in result["target"]
    assert site.content() == FIRST
    assert site.undo()["changes"] == []


def test_without_the_option_it_shows_the_plan_and_fails(site):
    site.damage()
    site.revision()
    for answer, code in (((), REFUSED), (("--yes",), REFUSED), (("--dry-run",), 0)):
        said = site.refusal(*answer, code=code)
        assert "config/a" in said and "--into-etcd" in said and "undone" not in said
    assert "--into-etcd" in site.refusal("--from", site.etcd.url, code=USAGE)


def test_a_write_after_the_plan_is_never_overwritten(site):
    site.damage()
    line = (*UNDO, "--since", site.since, "--into-etcd")
    with background(COMMAND, *line, cwd=site.cluster.root, stderr=subprocess.STDOUT) as undo:
        assert "config/" in undo.line()
        last = site.put("config/b", "mended by hand")
        print("y", file=undo.process.stdin, flush=True)
        assert "'config/b' has changed in etcd" in "".join(undo.rest())
        assert undo.process.wait() == CONFLICT
    assert site.etcd_revision() == last


@pytest.mark.parametrize(("count", "size", "steps"), [(126, 1, 1), (127, 1, 2), (5, 600_000, 3)])
def test_steps_fit_into_the_limits_of_etcd(site, count, size, steps):
    for number in range(count):
        site.since = site.put(f"config/{number}", "x" * size)
    before = site.content()
    site.delete_all()
    if count == 127:
        assert "too many operations" in site.refusal(
            *WRITE, "--etcd-max-txn-ops", 200, code=REFUSED
        )
    assert site.undo()["steps"] == steps
    assert site.content() == before


def test_a_key_whose_lease_has_ended_stays_away(site, tmp_path):
    lease = site.etcd.call("lease/grant", TTL=600)["ID"]
    site.since = site.put("config/leader", "me", lease=lease)
    snapshot = save_snapshot(site.etcd, tmp_path)
    site.etcd.call("lease/revoke", ID=lease)
    for source in (("--since", site.since), ("--backup", snapshot)):
        site.damage()
        refused = site.cluster.json(*UNDO, *source, *WRITE, code=REFUSED)
        assert "cannot go back" in refused["message"] and site.content() != FIRST
        result = site.cluster.json(*UNDO, *source, *WRITE, "--allow-partial")
        assert result["left_alone"] == [{"key": "config/leader", "reason": "it belongs to a lease"}]
        assert site.content() == FIRST


@pytest.mark.parametrize("lost", ["request", "answer", "answer, and a key changes"])
def test_after_a_timeout_it_finds_out_what_happened(site, lost):
    def before_break():
        if lost != "request":
            wait_until("etcd has applied it", lambda: site.content() == FIRST)
        if "changes" in lost:
            site.put("config/a", "later")

    site.damage()
    before = site.etcd_revision()
    with lossy_link(site.etcd.port, b"first a", lost != "request", before_break) as url:
        assert site.undo("--from", url)["revision"] == before + 1
    assert site.content() == FIRST | ({"config/a": "later"} if "changes" in lost else {})


def test_a_timeout_that_the_keys_do_not_explain_is_reported(site):
    site.delete_all()
    with lossy_link(site.etcd.port, b"first a", False, lambda: site.put("config/a", "x")) as url:
        assert "unknown whether" in json.dumps(site.undo("--from", url, code=TIMEOUT))
    assert site.content() == {"config/a": "x"}


def test_it_waits_for_a_mirror_that_is_behind(site):
    site.follower.stop()
    site.damage()
    assert "mirror is behind" in site.refusal(*WRITE, "--mirror-wait", "100ms", code=UNAVAILABLE)
    assert "behind etcd" in site.said("diff", "--since", site.since)
    line = (*UNDO, "--since", site.since, *WRITE)
    with background(COMMAND, *line, cwd=site.cluster.root) as undo:
        site.follow()
        assert "undone: 3 keys" in undo.rest()[-1]
    assert site.content() == FIRST


def test_another_etcd_and_an_ordinary_cluster_are_refused(site, tmp_path_factory, make_cluster):
    site.damage()
    with EtcdStore(installed("bin/etcd"), tmp_path_factory.mktemp("other"), 1) as other:
        assert "another etcd" in site.refusal(*WRITE, "--from", other.urls, code=USAGE)
    site.cluster = make_cluster(1).start()
    assert "not a mirror" in site.refusal(*WRITE, "--from", site.etcd.url, code=USAGE)


def test_an_etcd_that_gave_out_its_revisions_again_is_refused(site):
    site.delete_all()
    last = site.revision()
    site.follower.stop()
    site.etcd.stop()
    shutil.rmtree(site.etcd.log_file.with_suffix(""))
    site.etcd.start()
    assert f"and the mirror at {last}" in site.refusal(*WRITE, code=CONTRADICTED)
    while site.put("other", "x") < last:
        pass
    assert "contradicts" in site.refusal(*WRITE, code=CONTRADICTED)
    site.said("mirror", "verify", code=CONTRADICTED)
    assert "`paxledger status` shows" in site.refusal(*WRITE, code=CONTRADICTED)


# --- gaps, and the first copy


def test_an_undo_across_a_gap_must_name_the_state_before_it(site):
    with site.gap() as before:
        site.damage()
    assert "crosses a gap" in site.refusal("--dry-run", code=0)
    assert "gap" in site.said("undo", before + 2, *WRITE, code=REFUSED)
    assert "state before it" in site.said("undo", "--key", "config/b", "--dry-run")
    bursts = site.cluster.json("activity", "--since", before)["bursts"]
    assert {each["prefix"]: each["since"] for each in bursts} == {
        "config/": before,
        "end-of-gap": before,
    }
    assert "--until is within a gap" in site.refusal("--until", before + 2, *WRITE, code=REFUSED)
    site.since = before + 2
    assert f"Use --since {before} to take back" in site.refusal(*WRITE, code=REFUSED)
    site.since = before
    assert site.undo()["since"] == before
    assert site.content() == FIRST


def test_after_a_promotion_the_undo_crosses_gaps_in_the_cluster(site):
    with site.gap() as before:
        site.damage()
    site.said("mirror", "verify")
    site.said("mirror", "promote", "--yes")
    assert "promoted" in site.refusal(*WRITE, code=USAGE)
    assert "within a gap" in site.said(*UNDO, "--since", before + 1, "--yes", code=REFUSED)
    assert "crosses a gap" in site.said(*UNDO, "--since", before, "--yes")
    assert site.cluster.json("get", "config/a")["value"] == "first a"


def test_a_young_mirror_begins_with_its_first_state(site):
    assert site.cluster.json("activity")["bursts"] == []
    assert "first copy" in site.said("history", "config/a")
    assert "before the mirror began" in site.said("undo", "--key", "config/b", *WRITE, code=REFUSED)
    site.damage()
    site.revision()
    for command in (("history", "--prefix", "config/"), ("diff",), ("activity",)):
        said = site.said(*command, "--since", "10m")
        assert "its first state" in said and "of arrival" in said and "no author" in said
    assert len(site.cluster.json("history", "--prefix", "", "--since", "10m")["changes"]) == 3
    assert "its first state" in site.said(*UNDO, "--since", "10m", *WRITE)
    assert site.content() == FIRST


def test_reads_say_when_they_cross_a_gap(site):
    with site.gap() as before:
        site.damage()
    after = site.revision()
    for command in (("history", "--prefix", "config/", "--diff"), ("diff",), ("activity",)):
        for since in (before, before + 1):
            said = site.said(*command, "--since", since)
            assert "crosses a gap" in said and "config/" in said
        assert "warnings" not in site.cluster.json(*command, "--since", after)


# --- the console


def plan_of_burst(console):
    activity = console.order("activity", span_ms=600_000, prefix=b"config/".hex())
    assert activity["mirror"] and activity["stopped_by"] == "first_copy"
    (burst,) = activity["bursts"]
    plan = console.order("plan", **burst)
    return plan, [row["row"] for row in plan["rows"]]


def test_the_console_writes_into_etcd_only_with_its_link(site):
    with site.gap():
        site.damage()
    with contextlib.closing(Console(site.cluster, "--into-etcd")) as console:
        plan, rows = plan_of_burst(console)
        assert "need the link with the token" in console.undo(plan["plan"], rows)["error"]
        allow_undo(console)
        plan, rows = plan_of_burst(console)
        assert "crosses a gap" in str(plan["notes"]) and site.etcd.url in plan["notes"][-1]
        assert console.undo(plan["plan"], rows)["count"] == 3
        assert site.content() == FIRST

        site.damage()
        early = console.order("moment", time=int(time.time() - 600) * 1000, for_plan=True)
        period = {"since": early["revision"], "until": site.revision()}
        assert console.order("undo", prefix=b"config/".hex(), **period)["count"] == 3
        assert site.content() == FIRST


def test_without_the_option_the_console_gives_the_command(site):
    site.damage()
    site.revision()
    with contextlib.closing(Console(site.cluster)) as console:
        plan, rows = plan_of_burst(console)
        assert plan["needs_into_etcd"]
        assert "--into-etcd" in console.undo(plan["plan"], rows)["error"]
        command = console.order("plan_command", plan=plan["plan"], rows=rows)["command"]
    run("bash", "-c", f"./{command} --yes", cwd=COMMAND.parent)
    assert site.content() == FIRST


# --- from a snapshot


def test_a_prefix_returns_from_a_snapshot_without_a_cluster(site, tmp_path):
    site.follower.stop()
    site.cluster.stop()
    snapshot = save_snapshot(site.etcd, tmp_path)
    site.damage()
    site.etcd.add_user("alice", b"config/")
    site.etcd.add_user("bob", b"other/")
    site.etcd = site.etcd.enable_auth()
    (tmp_path / "password").write_text("secret\n")
    line = (COMMAND, *UNDO, "--backup", snapshot, *WRITE, "--from", site.etcd.url)
    line += ("--etcd-password-file", "password", "--etcd-user")
    assert "permission denied" in run(*line, "bob", cwd=tmp_path, code=REFUSED)
    assert f"target is etcd at {site.etcd.url}" in run(*line, "alice", cwd=tmp_path)
    assert site.content() == FIRST


def test_the_snapshot_of_another_kubernetes_needs_force(site, tmp_path):
    def found_kubernetes(uid):
        space = {"apiVersion": "v1", "kind": "Namespace"}
        space["metadata"] = {"name": "kube-system", "uid": uid}
        return site.put("/registry/namespaces/kube-system", json.dumps(space))

    found_kubernetes("staging")
    options = ("--backup", save_snapshot(site.etcd, tmp_path), *WRITE, "--from", site.etcd.url)
    site.damage()
    last = found_kubernetes("production")
    for command in (UNDO, ("kube", "undelete", "-A")):
        said = run(COMMAND, *command, *options, cwd=tmp_path, code=REFUSED)
        assert "'staging'" in said and "'production'" in said and "--force" in said
    assert site.etcd_revision() == last
    assert "undone: 3 keys" in run(COMMAND, *UNDO, *options, "--force", cwd=tmp_path)
    assert site.content() == FIRST
