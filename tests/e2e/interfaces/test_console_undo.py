"""The console's bursts and plans, the commands that it offers, and who may undo."""

from __future__ import annotations

import base64
import copy
import json
from collections.abc import Iterator
from typing import Any

import pytest

import kube_objects
import paxledger
from cluster import Cluster
from cluster_fixtures import MakeCluster
from console import Console, OpenConsole, run_copied
from paxledger import op
from stored_objects import PASSWORD, SYSTEM, application, data, stored, under
from waiting import scaled

HOUR_MS = 3_600_000
REGISTRY = b"/registry/".hex()
SETTINGS = "/registry/configmaps/shop/settings"


@pytest.fixture
def cluster(make_cluster: MakeCluster) -> Cluster:
    cluster = make_cluster(1)
    assert cluster.command("up").returncode == 0
    return cluster


@pytest.fixture
def console(cluster: Cluster, open_console: OpenConsole) -> Console:
    return open_console(cluster)


@pytest.fixture
def db(cluster: Cluster) -> Iterator[paxledger.Client]:
    with paxledger.Client(cluster.config, codec="bytes", timeout=scaled(20)) as client:
        yield client


def effects(plan: Any) -> dict[bytes, str]:
    return {bytes.fromhex(row["key"]): row["effect"] for row in plan["rows"]}


def tick(plan: Any, keys: Any) -> dict[str, Any]:
    wanted = {(key.encode() if isinstance(key, str) else key).hex() for key in keys}
    rows = [row["row"] for row in plan["rows"] if row["key"] in wanted]
    assert len(rows) == len(wanted)
    return {"plan": plan["plan"], "rows": rows}


@pytest.mark.quick
def test_a_plan_says_what_it_does_and_writes_only_ticked_rows(
    db: paxledger.Client, console: Console
) -> None:
    db.commit(then=[op.put(f"c/{name}", b"old") for name in ("gone", "edited", "kept", "later")])
    writes = [op.put(f"c/{name}", b"bad") for name in ("edited", "new", "later")]
    db.commit(then=[*writes, op.delete("c/gone"), op.delete("c/kept")])
    db.put("c/later", b"mended")
    activity = console.order("activity", span_ms=HOUR_MS)
    assert (sum(activity["written"]), sum(activity["deleted"])) == (8, 2)
    assert {burst["prefix"] for burst in activity["bursts"]} == {b"c/".hex()}
    assert console.order("activity", span_ms=HOUR_MS, to=activity["from"])["bursts"] == []
    assert "invalid span_ms" in console.order("activity", span_ms=0)["error"]

    plan = console.order("plan", prefix=b"c/".hex(), since=1, until=2)
    assert effects(plan) == {
        b"c/edited": "revert",
        b"c/gone": "restore",
        b"c/kept": "restore",
        b"c/new": "delete",
        b"c/later": "blocked",
    }
    shown = console.order("plan_row", plan=plan["plan"], row=0)
    assert shown["lines"] == [["-", "old"], ["+", "bad"]]
    assert shown["undo_lines"] == [["-", "bad"], ["+", "old"]]
    for rows in ([], [4], [5], [-1], [0.5], "all"):
        assert "error" in console.undo(plan=plan["plan"], rows=rows)
    assert "no longer has this plan" in console.undo(plan="other", rows=[0])["error"]

    ticked = tick(plan, ["c/edited", "c/gone", "c/new"])
    assert console.undo(**ticked) == {"count": 3, "revision": 4}
    assert [db.get(key) for key in effects(plan)] == [b"old", b"old", None, None, b"mended"]
    assert "already used" in console.undo(**ticked)["error"]


def test_the_undo_of_a_deletion_keeps_the_writes_just_before_it(
    db: paxledger.Client, console: Console
) -> None:
    db.put_many({f"live/{number}": b"old" for number in range(30)})
    db.delete("live/0")
    db.put_many({"live/1": b"good", "live/new": b"good"})
    before = {entry.key: entry.value for entry in db.scan("live/")}
    db.delete_prefix("live/")
    bursts = console.order("activity", span_ms=HOUR_MS)["bursts"]
    (deletion,) = (each for each in bursts if each["deleted"] == len(before))
    plan = console.order("plan", **deletion)
    console.undo(**tick(plan, before))
    assert {entry.key: entry.value for entry in db.scan("live/")} == before


def test_keys_that_cannot_go_back_need_consent(db: paxledger.Client, console: Console) -> None:
    db.put_many({"c/a": b"", "c/b": b""})
    period = {"prefix": b"c/".hex(), "since": 0, "until": db.put("c/session", b"", ttl=600)}
    assert "cannot go back" in console.order("undo", **period)["error"]
    shown = console.order("plan_command", **tick(console.order("plan", **period), ["c/a", "c/b"]))
    assert "1 key of the plan cannot go back" in shown["remark"]
    run_copied(shown["command"])
    assert [entry.key for entry in db.scan("c/")] == ["c/session"]


def test_the_command_undoes_exactly_the_ticked_rows(db: paxledger.Client, console: Console) -> None:
    odd = [b"it's", b"$HOME", b"`echo`", b"*", b"?", b"[a]", b"a,b", b"\\", b"\n", b"\xff", b"\0"]
    keys = [b"-a b/" + name for name in odd] + [b"k/1", b"k/10", b"k/11", b"k/2", "é/!".encode()]
    alone = [[key] for key in (keys[0], keys[8], keys[10])]
    for ticked in (keys, keys[::2], keys[1::2], keys[4:], keys[12:14], *alone):
        since = db.commit(then=[op.put(key, b"old") for key in keys]).revision
        db.commit(then=[op.delete(key) for key in keys[:-2]] + [op.put(k, b"") for k in keys[-2:]])
        db.put("k/3", b"%d" % since)
        plan = console.order("plan", since=since)
        command = console.order("plan_command", **tick(plan, ticked))["command"]
        db.put("k/3", b"after the plan")
        run_copied(command)
        assert [key for key in keys if db.get(key) == b"old"] == ticked, command
        assert db.get("k/3") == b"after the plan"


@pytest.mark.parametrize("fault_injection", [False, True])
def test_the_token_permits_an_undo_and_nothing_else(
    make_cluster: MakeCluster, open_console: OpenConsole, fault_injection: bool
) -> None:
    cluster = make_cluster(1, fault_injection=fault_injection)
    assert cluster.command("up").returncode == 0
    cluster.json("put", "a", "1")
    console = open_console(cluster, "--allow-undo", "--listen", "127.0.0.1:0")
    token = console.undo_url.split("token=")[1].removesuffix("#changes")
    audience, audience_token = console.audience_url.split("/?token=")
    console.token = token
    ticked = tick(console.order("plan", since=0), ["a"])

    for undo in ({"action": "undo_plan", **ticked}, {"action": "undo", "since": 0, "until": 1}):
        for url in (f"{console.url}/command", f"{audience}/command?token={audience_token}"):
            assert json.loads(console.request(url, undo)[1]) == {
                "error": "this page can only watch"
            }
        for wrong in ("", token[:-1], audience_token):
            assert console.request(f"{console.url}/command?token={wrong}", undo)[0] == 403
        assert console.request(f"{audience}/command?token={token}", undo)[0] == 403
    for query, can_undo in (("", False), (f"?token={token}", True)):
        event = console.events(f"{console.url}/events{query}").wait("cluster", bool)
        assert (event["read_only"], event["can_undo"]) == (True, can_undo)
    for action in ("put", "delete", "commit", "revoke", "workload", "kill", "links", "heal"):
        assert console.order(action) == {"error": "this page can only watch and undo"}
    if not fault_injection:
        assert open_console(cluster).undo(**ticked) == {"error": "this page can only watch"}

    for _ in range(20):  # The plans of watchers do not push this one out.
        console.request(f"{console.url}/command", {"action": "plan", "since": 0})
    assert console.undo(**ticked) == {"count": 1, "revision": 2}


@pytest.mark.parametrize("prefix", ["/registry/", "/clusters/a/"])
def test_objects_are_shown_by_namespace_without_secrets(
    db: paxledger.Client, console: Console, prefix: str
) -> None:
    shop = under(prefix, application("shop"))
    db.put_many(shop | under(prefix, SYSTEM | stored("Lease", "kube-node-lease", "node")))
    db.commit(then=[*map(op.delete, shop), op.put("plain", b"")])
    activity = console.order("activity", span_ms=HOUR_MS)
    assert (sum(activity["written"]), sum(activity["deleted"])) == (7, 5)
    [burst] = [burst for burst in activity["bursts"] if burst["deleted"]]
    assert (burst["kubernetes"], burst["namespace"]) == ("undelete", b"shop".hex())
    assert burst["objects"][:2] == ["namespace/shop", "deployment.apps/web"]
    own = console.order("activity", span_ms=HOUR_MS, namespace=b"shop".hex())["bursts"]
    assert [each["namespace"] for each in own] == [b"shop".hex()] * 2

    plan = console.order("plan", **burst)
    assert ["{namespace} {kind}/{name}".format(**row["object"]) for row in plan["rows"]] == [
        "shop namespace/shop",
        "shop configmap/routes",
        "shop configmap/settings",
        "shop deployment.apps/web",
        "shop secret/database",
    ]
    shown = str(console.order("plan_row", plan=plan["plan"], row=4))
    assert "password" in shown
    returning = console.order("plan_row", plan=plan["plan"], row=3)["undo_lines"]
    assert {mark for mark, _ in returning} == {"+"}
    assert PASSWORD not in shown and base64.b64encode(PASSWORD.encode()).decode() not in shown

    orphan = {"plan": plan["plan"], "rows": [0, 1]}
    assert console.order("plan_command", **orphan)["blocked"] == [plan["rows"][1]["key"]]
    assert "nothing was written" in console.undo(**orphan)["error"]
    mixed = console.order("plan", since=burst["since"])
    assert effects(mixed) == {b"plain": "delete"}
    assert mixed["kubernetes_prefixes"] == [prefix.encode().hex()]


def test_the_diff_of_an_object_is_that_of_the_command_line(
    cluster: Cluster, db: paxledger.Client, console: Console
) -> None:
    db.put_many(under("/registry/", SYSTEM | stored("Namespace", "", "shop")))
    for generation, image in enumerate(("good", "bad"), 1):
        applied = {"kubectl.kubernetes.io/last-applied-configuration": f'{{"image":"{image}"}}'}
        web = kube_objects.stored("Deployment", "web", "shop", spec={"image": image})
        entry = kube_objects.with_metadata(web, generation=generation, annotations=applied)
        since = cluster.json("put", *entry)["revision"] - 1
    plan = console.order("plan", prefix=REGISTRY, since=since)
    lines = console.order("plan_row", plan=plan["plan"], row=0)["undo_lines"]
    changed = [(mark, text.strip()) for mark, text in lines if mark in "+-"]
    assert changed == [("-", "image: bad"), ("+", "image: good")]
    [row] = cluster.json("kube", "undo", "-n", "shop", "--since", since, "--dry-run")["objects"]
    assert row["diff"] == [" ".join(line) for line in lines]


@pytest.mark.long
@pytest.mark.parametrize("way", ["button", "command"])
def test_only_the_ticked_objects_go_back(db: paxledger.Client, console: Console, way: str) -> None:
    objects = under("/k8s/", SYSTEM | application("shop") | application("blog"))
    since = db.commit(then=[op.put(*item) for item in objects.items()]).revision
    ticked = ["/k8s/secrets/shop/database", "/k8s/configmaps/shop/settings"]
    unticked = "/k8s/secrets/blog/database"
    db.commit(then=[op.delete(ticked[0]), op.delete(unticked)])
    db.put_many(under("/k8s/", stored("ConfigMap", "shop", "settings", data("currency", "XXX"))))
    db.put_many(under("/k8s/", stored("ConfigMap", "blog", "new")))

    choice = tick(console.order("plan", prefix=b"/k8s/".hex(), since=since), ticked)
    if way == "button":
        assert console.undo(**choice)["count"] == 2
    else:
        run_copied(console.order("plan_command", **choice)["command"])
    assert db[ticked[0]] == objects[ticked[0]] and b"EUR" in db[ticked[1]]
    assert unticked not in db and "/k8s/configmaps/blog/new" in db


def test_an_unticked_namespace_does_not_exclude_its_ticked_objects(
    db: paxledger.Client, console: Console
) -> None:
    objects = under("/registry/", SYSTEM | application("shop"))
    since = db.commit(then=[op.put(*item) for item in objects.items()]).revision
    db.put_many(under("/registry/", stored("Namespace", "", "shop", data("new", ""))))
    changed = db["/registry/namespaces/shop"]
    db.put_many(under("/registry/", stored("ConfigMap", "shop", "settings")))
    plan = console.order("plan", prefix=REGISTRY, since=since)
    command = console.order("plan_command", **tick(plan, [SETTINGS]))["command"]
    run_copied(f"{command} --settle 1ms")
    assert b"EUR" in db[SETTINGS] and db["/registry/namespaces/shop"] == changed
    assert "--exclude /namespace/shop" in command


def test_no_objects_are_planned_from_a_pruned_or_restored_past(
    cluster: Cluster, db: paxledger.Client, make_cluster: MakeCluster, open_console: OpenConsole
) -> None:
    db.put_many(under("/registry/", SYSTEM | application("shop")))
    db.delete(SETTINGS)
    cluster.json("backup", cluster.root / "backup")
    cluster.json("prune", "--before", "now", "--yes")
    console = open_console(cluster)
    for verb in ("undo", "undelete"):
        assert "pruned" in console.order("plan", prefix=REGISTRY, kubernetes=verb, since=1)["error"]

    restored = make_cluster(1)
    restored.json("restore", cluster.root / "backup")
    end = restored.json("scan", "--count")["revision"]
    console = open_console(restored)
    assert console.order("plan", prefix=REGISTRY, since=end)["rows"] == []
    bursts = console.order("activity", span_ms=HOUR_MS)["bursts"]
    assert bursts
    for burst in bursts:
        assert "a restore wrote them later" in console.order("plan", **burst)["error"]


def test_an_owner_outside_namespaces_brings_the_dependents_of_later_bursts(
    cluster: Cluster, db: paxledger.Client, console: Console
) -> None:
    owner = kube_objects.stored("ClusterRole", "boss")
    reference = {"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole"}
    part = kube_objects.with_metadata(
        kube_objects.stored("ConfigMap", "part", "shop"),
        ownerReferences=[reference | json.loads(owner[1])["metadata"]],
    )
    secret = ("/registry/secrets/blog/hidden", "k8s:enc:aescbc:v1:first:bytes")
    db.put_many(under("/registry/", SYSTEM | application("shop")))
    for entry in (owner, part, secret):
        cluster.json("put", *entry)
    for key in (owner[0], part[0], secret[0], SETTINGS):
        db.delete(key)
    bursts = console.order("activity", span_ms=HOUR_MS)["bursts"]
    [burst] = [each for each in bursts if each["deleted"] and each["kind"]]
    plan = console.order("plan", **burst)
    assert {row["object"]["name"]: row["effect"] for row in plan["rows"]} == {
        "boss": "restore",
        "part": "restore",
        "hidden": "none",
    }
    command = console.order("plan_command", **tick(plan, [owner[0], part[0]]))["command"]
    run_copied(f"{command} --settle 1ms")
    assert part[0] in db and SETTINGS not in db


def test_credentials_for_a_part_of_kubernetes_plan_no_objects(
    make_cluster: MakeCluster, open_console: OpenConsole
) -> None:
    cluster = make_cluster(1, with_keys=True).start()
    with paxledger.Client(cluster.config, codec="bytes") as db:
        db.put_many(under("/registry/", SYSTEM | application("shop")) | {"/services/web": b"up"})

    def plan_as(user: str, prefix: str) -> Any:
        limited = copy.copy(cluster)
        limited.config = cluster.add_user(user, "--role", "write", "--prefix", prefix)
        return open_console(limited).order("plan", prefix=prefix.encode().hex(), since=0)

    assert effects(plan_as("other", "/services/")) == {b"/services/web": "delete"}
    assert set(effects(plan_as("whole", "/registry/")).values()) == {"none"}
    assert "the whole --etcd-prefix" in plan_as("part", "/registry/configmaps/")["error"]


@pytest.mark.parametrize("may_undo", [True, False])
def test_a_published_console_serves_nobody_without_its_token(make_cluster, open_console, may_undo):
    cluster = make_cluster(1).start()
    cluster.json("put", "a", "1")
    file = cluster.root / "token"
    options = ["--publish", "127.0.0.1:0", "--token-file", str(file), *["--allow-undo"] * may_undo]
    assert "found no token" in cluster.command("console", *options).stderr
    file.touch(0o600)
    for unfit in ("short", "sixteen&characters"):
        file.write_text(unfit)
        assert "found no token" in cluster.command("console", *options).stderr

    token = "0123456789abcdef"
    file.write_text(token + "\n")
    console = open_console(cluster, *options)
    assert token not in console.url
    for query in ("", "?token=", f"?token={token[:-1]}"):
        status, page = console.request(f"{console.url}/{query}")
        assert status == 403 and 'name="token"' in page
        assert console.request(f"{console.url}/events{query}")[0] == 403
        assert console.request(f"{console.url}/command{query}", {"action": "scan"})[0] == 403
    link = f"{console.url}/?token={token}"
    assert console.request(link, Host="localhost:17300")[0] == 200
    assert console.request(link, Origin="http://other.example")[0] == 403

    console.token = token
    assert "can only watch" in console.order("put", key="61", value="32")["error"]
    console.order("undo", prefix="61", since=0, until=1)
    assert cluster.command("get", "a").returncode == (1 if may_undo else 0)
