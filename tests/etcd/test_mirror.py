"""A mirror of a real etcd: its start, what it refuses, and all that reads its past."""

import re
import shlex
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timezone

import pytest
import yaml

import paxledger
from cluster import BIN_DIR, ROOT
from fronts.test_etcd_tls import Authority
from mirror_faults import SecureEtcd
from mirror_fixtures import etcd, mirror
from outside import installed, run
from paxledger import audit
from waiting import wait_until

__all__ = ["etcd", "mirror"]

USAGE, REFUSED, DIFFERS, OTHER = 2, 6, 7, 8


def follow(etcd, mirror, settings=""):
    mirror.prepare(etcd.tls_urls, *etcd.options, settings=settings)
    mirror.run("up")


def test_one_command_starts_a_mirror_whose_undo_writes_to_etcd(etcd, mirror):
    good = etcd.put(b"config/timeout", b"30")
    said = mirror.run("mirror", "start", "--from", etcd.tls_urls, *etcd.options)
    assert said.startswith(f"wrote cluster.yaml; copied 1 key at revision {good}.")
    assert etcd.revision() == good
    mirror.run("down")
    etcd.call("kv/deleterange", key=b"config/timeout")
    mirror.run("up")
    assert re.search(r"mirror    of https.*, revision 3, .* s behind, no gap", mirror.run("status"))
    assert etcd.tls_urls in mirror.run("put", "config/timeout", "30", code=REFUSED)

    mirror.run("undo", "--prefix", "config/", "--since", good, "--into-etcd", "--yes")
    assert etcd.call("kv/range", key=b"config/timeout")["kvs"][0]["value"] == b"30"
    assert mirror.json("mirror", "verify")["revision"] == etcd.revision()


def test_a_wrong_setting_is_named_and_leaves_no_file(etcd, mirror, tmp_path):
    cert, key = Authority(tmp_path, "other").issue("stranger")
    ca, own_cert, own_key = etcd.options
    url, plain = etcd.tls_urls, etcd.urls
    for arguments, code, cause in [
        ([url, own_cert, own_key], USAGE, "its certificate is not trusted"),
        ([url.replace("127.0.0.1", "localhost"), *etcd.options], USAGE, "hostname mismatch"),
        ([url, ca], USAGE, "wants a client certificate"),
        ([url, ca, "--etcd-cert", cert, "--etcd-key", key], USAGE, "refuses the client cert"),
        ([url, ca, own_cert, "--etcd-key", key], USAGE, "as the key of"),
        ([url, "--etcd-cacert", "missing"], USAGE, "No such file"),
        ([url.replace("https", "http")], OTHER, "https:// instead"),
        ([plain.replace("http", "https"), ca], OTHER, "http:// instead"),
        ([plain.replace("//", "//root:hunter2@")], USAGE, "password file"),
        ([plain, "--etcd-user", "root:hunter2"], USAGE, "password file"),
        ([f"http://127.0.0.1:{mirror.ports.take()}"], OTHER, "Connection refused"),
    ]:
        said = mirror.run("mirror", "start", "--from", *arguments, code=code)
        assert cause in said and "hunter2" not in said
    assert not list(mirror.folder.iterdir()) and etcd.revision() == 1


def test_another_etcd_is_never_followed(etcd, mirror, tmp_path):
    (tmp_path / "other").mkdir()
    with SecureEtcd(installed("bin"), tmp_path / "other", 1) as other:
        both = f"{etcd.urls},{other.urls}"
        assert "another etcd" in mirror.run("mirror", "start", "--from", both, code=USAGE)
        mirror.prepare(etcd.urls)
        mirror.run("up")
        other.put(b"foreign", b"1")
        assert "empty folder" in mirror.run("mirror", "start", "--from", other.urls, code=USAGE)
        mirror.config.write_text(mirror.config.read_text().replace(etcd.urls, other.urls))
        mirror.run("restart")
        assert "another etcd" in mirror.attention()["mirror_behind"]
        assert mirror.status()["revision"] == 1


def test_a_cluster_with_other_data_stays_as_it_is(etcd, make_cluster):
    cluster = make_cluster(1, with_keys=True).start()
    cluster.json("put", "own", "1")
    before = cluster.config.read_text()
    for command in ("start", "run"):
        done = cluster.command("mirror", command, "--from", etcd.urls)
        assert done.returncode == USAGE and "has other data" in done.stderr
    assert cluster.config.read_text() == before
    assert cluster.json("put", "own", "2")["revision"] == 2


def test_too_little_memory_is_named_and_the_mirror_continues_with_more(etcd, mirror):
    def allow(size):
        text = re.sub(r"data_bytes: \w+", f"data_bytes: {size}", mirror.config.read_text())
        mirror.config.write_text(text)
        mirror.run("restart")
        mirror.wait_for(etcd.revision())

    for number in range(3):
        etcd.put(b"%d" % number, bytes(1_000_000))
    mirror.prepare(etcd.urls, settings="limits: {data_bytes: 2MiB}\n")
    assert "need 3 MiB of memory" in mirror.run("mirror", "start", code=REFUSED)
    assert '"mirror"' not in mirror.http("/status")
    allow("4MiB")
    for number in range(3, 9):
        etcd.put(b"%d" % number, bytes(1_000_000))
    wait_until("status names the limit", lambda: "data_bytes" in mirror.status()["problem"])
    allow("64MiB")
    assert mirror.json("mirror", "verify")["keys"] == 9 and not mirror.status()["gaps"]


@pytest.mark.parametrize("key", [b"k" * 4097, b"\xffpaxledger/user/x"], ids=["long", "reserved"])
def test_a_key_that_does_not_fit_becomes_a_gap(etcd, mirror, key):
    follow(etcd, mirror)
    etcd.put(key, b"admin\nx\n0\n")
    wait_until("status names it", lambda: "cannot hold" in mirror.status()["problem"])
    etcd.call("kv/deleterange", key=key)
    mirror.wait_for(3)
    assert [(gap["after"], gap["until"]) for gap in mirror.status()["gaps"]] == [(1, 3)]


def test_a_long_backlog_arrives_whole(etcd, mirror):
    follow(etcd, mirror)
    mirror.run("down")
    with ThreadPoolExecutor(16) as pool:
        written = list(pool.map(lambda n: (etcd.put(b"k", b"%4000d" % n), n), range(3500)))
    mirror.run("up")
    mirror.wait_for(etcd.revision())
    with paxledger.Client(mirror.config) as db:
        assert {each.revision: int(each.value) for each in db.history(b"k")} == dict(written)


@pytest.mark.parametrize("kind", ["overtaken", "compacted", "bumped"])
def test_a_restored_etcd_stops_the_mirror_although_its_revision_is_higher(etcd, mirror, kind):
    etcd.put(b"k", b"saved")
    snapshot = etcd.save()
    follow(etcd, mirror)
    mirror.wait_for(etcd.put(b"k", b"lost"))
    mirror.run("down")
    if kind == "bumped":
        etcd.restore(snapshot, "--bump-revision=1000", "--mark-compacted")
    else:
        etcd.restore(snapshot)
        etcd.put(b"k", b"same revision")
    newest = etcd.put(b"other", b"")
    if kind == "compacted":
        etcd.call("kv/compaction", revision=newest)
    for _ in range(2):
        assert "To begin anew" in mirror.run("up", code=OTHER)
    assert "mirror_differs" in mirror.attention()
    assert "paxledger_mirror_differs 1" in mirror.http("/metrics")
    assert mirror.run("get", "k") == "lost\n" and mirror.status()["revision"] == 3
    mirror.run("mirror", "verify", code=DIFFERS)
    mirror.run("mirror", "promote", "--yes", "--force", code=DIFFERS)

    mirror.run("backup", "rescue")
    rescue = ["undo", "--key", "k", "--backup", mirror.folder / "rescue", "--into-etcd", "--yes"]
    assert "with --from" in run(BIN_DIR / "paxledger", *rescue, cwd=etcd.folder, code=USAGE)
    mirror.run(*rescue, "--from", etcd.urls)
    assert etcd.call("kv/range", key=b"k")["kvs"][0]["value"] == b"lost"


def test_a_killed_follower_does_not_pass_for_one_that_follows(etcd, mirror):
    mirror.prepare(etcd.urls)
    mirror.start()
    mirror.wait_for(1)
    mirror.follower.kill()
    verdict = mirror.json("mirror", "verify", code=OTHER)
    assert not verdict["equal"] and "paxledger up" in verdict["problem"]
    etcd.put(b"missed", b"")
    assert "does NOT follow" in mirror.run("mirror", "verify", code=OTHER)
    wait_until("status names it", lambda: "mirror_behind" in mirror.attention(), interval=0.5)
    metrics = dict(re.findall(r"^paxledger_(mirror_\w+) (.*)", mirror.http("/metrics"), re.M))
    assert metrics["mirror_following"] == "0" and float(metrics["mirror_lag_seconds"]) > 6
    page = (ROOT / "docs/reference/mirror.md").read_text()
    assert set(re.findall(r"`(mirror_\w+)`", page)) == {*metrics, "mirror_disk"}
    assert all(f"`{field}`" in page for field in mirror.status())


@pytest.mark.parametrize("is_pruned", [False, True])
def test_python_proofs_and_backups_know_the_past_and_the_gap(etcd, mirror, tmp_path, is_pruned):
    etcd.put(b"k", b"1")
    follow(etcd, mirror)
    if is_pruned:
        mirror.run("prune", "--before", "now", "--yes")
    before = etcd.put(b"k", b"2")
    mirror.wait_for(before)
    mirror.run("down")
    missed = etcd.put(b"k", b"3")
    outage = datetime.now(timezone.utc)
    after = etcd.put(b"k", b"4")
    etcd.call("kv/compaction", revision=after)
    mirror.run("up")
    mirror.wait_for(etcd.put(b"k", b"5"))
    assert f"1 gap between the revisions {before} and {after}" in mirror.run("status")

    with paxledger.Client(mirror.config) as db:
        assert [each.version for each in db.history("k", limit=3)] == [5, 4, 2]
        assert db.get("k", revision=before) == b"2" and db.get("k", verify=True) == b"5"
        with pytest.raises(paxledger.Gap):
            db.get("k", at=outage)
        with pytest.raises(paxledger.Gap), db.watch("k", after=before) as watch:
            watch.next()
    assert mirror.json("scan", "--at", missed, code=REFUSED)["reason"] == "gap"
    mirror.run("diff", "--since", before, "--verify")

    backup = tmp_path / "backup"
    mirror.run("user", "add", "reader", "--role", "read")
    mirror.run("backup", backup, "--history")
    changes = mirror.json("history", "k", "--backup", backup, "--limit", 3)["changes"]
    assert [(each["value"], each["user"]) for each in changes] == [(v, "(etcd)") for v in "542"]
    assert "gap" in mirror.run("diff", "--since", missed, "--backup", backup, code=REFUSED)
    mirror.run("down")
    assert audit.main([str(mirror.folder / "data/node-1")]) == 0

    (mirror.folder / "data/node-1").rename(tmp_path / "old")
    refusal = mirror.run("restore", backup, "--at", missed, code=REFUSED)
    assert ("first checkpoint" if is_pruned else "gap") in refusal
    assert "mirrors no etcd" in mirror.run("restore", backup, code=None)
    assert mirror.run("get", "k") == "5\n" and "reader" in mirror.run("user", "list")
    mirror.run("put", "k", "its own")


def test_the_commands_of_the_static_pod_and_of_the_unit_run_a_mirror(etcd, mirror, monkeypatch):
    monkeypatch.setenv("PATH", str(BIN_DIR), prepend=":")
    monkeypatch.chdir(mirror.folder)
    text = (ROOT / "deploy/kubeadm-mirror.yaml").read_text()
    text = text.replace("/etc/kubernetes/pki/etcd", str(etcd.folder)).replace("healthcheck-", "")
    pod = yaml.safe_load(text.replace("https://127.0.0.1:2379", etcd.tls_urls))["spec"]
    for _ in range(2):
        run(*pod["initContainers"][0]["command"])
    mirror.use_own_ports()
    node, follower = (each["command"] + each.get("args", []) for each in pod["containers"])
    mirror.follower.launch(follower)
    mirror.node.launch(node)
    mirror.wait_for(etcd.put(b"k", b"in the pod"))

    assert mirror.follower.stop() == 0
    unit = (ROOT / "deploy/systemd/paxledger-mirror.service").read_text()
    (command,) = re.findall(r"^ExecStart=/usr/bin/(.*)", unit, re.M)
    mirror.follower.launch(shlex.split(command.replace("/var/lib/paxledger", ".")))
    mirror.wait_for(etcd.put(b"k", b"as a service"))
    assert "already running" in mirror.run("mirror", "run", code=REFUSED)


def test_the_section_alone_makes_a_mirror_of_three_nodes(etcd, make_cluster):
    cluster = make_cluster(3, with_keys=True)
    cluster.config.write_text(f"{cluster.config.read_text()}mirror:\n  from: {etcd.urls}\n")
    assert "history: 7d" in cluster.command("up").stderr
    cluster.config.write_text(f"{cluster.config.read_text()}history: 7d\n")
    try:
        done = cluster.command("up", "--new")
        assert done.returncode == 0, done.stderr
        cluster.json("fault", "kill", "leader")
        etcd.put(b"k", b"v")
        wait_until("it follows", lambda: cluster.command("get", "k").stdout == "v\n")
    finally:
        cluster.json("down")


def test_prune_claims_nothing_while_the_mirror_is_behind(etcd, mirror):
    etcd.put(b"password", b"leaked-password")
    mirror.prepare(etcd.urls)
    mirror.start()
    mirror.wait_for(2)
    mirror.follower.kill()
    replaced = etcd.put(b"password", b"clean")
    assert "behind etcd" in mirror.run("prune", "--before", "now", "--yes", code=OTHER)
    mirror.start()
    mirror.wait_for(replaced)
    mirror.run("prune", "--before", "now", "--yes")
    assert mirror.node.stop() == 0
    files = [file for file in mirror.folder.glob("**/*") if file.is_file()]
    assert not [file for file in files if b"leaked-password" in file.read_bytes()]
