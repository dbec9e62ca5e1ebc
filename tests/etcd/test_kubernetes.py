"""kube-apiserver and kubectl, with and without the cache that answers most reads."""

from __future__ import annotations

import contextlib
import json
import re
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from cluster import ROOT
from etcd_stores import REAL_ETCD
from kube_apiserver import PROGRAMS, ApiServer
from outside import background, run
from waiting import wait_until

MAPS = "/api/v1/namespaces/default/configmaps"


class Kubectl:
    def __init__(self, api: ApiServer) -> None:
        self.api = api
        cache = api.folder / "cache"
        self.command = (PROGRAMS / "kubectl", "--kubeconfig", api.kubeconfig, "--cache-dir", cache)

    def __call__(self, *arguments: object, **options) -> str:
        return run(*self.command, *arguments, **options)

    def write(self, verb: str, document: dict) -> dict:
        return json.loads(self(verb, "-f", "-", "-o", "json", stdin=json.dumps(document)))

    def raw(self, path: str) -> dict:
        return json.loads(self("get", "--raw", path))


def config_map(name: str, value: str, **metadata) -> dict:
    metadata["name"] = name
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"v": value}}


def version_of(document: dict) -> str:
    return document["metadata"]["resourceVersion"]


def check_conflicts(kubectl: Kubectl) -> None:
    created = kubectl.write("create", config_map("settings", "1"))
    assert "already exists" in kubectl("create", "configmap", "settings", code=1)
    kubectl.write("replace", {**created, "data": {"v": "2"}})
    stale = json.dumps({**created, "data": {"v": "3"}})
    assert "Conflict" in kubectl("replace", "-f", "-", stdin=stale, code=1)
    assert kubectl("get", "configmap", "settings", "-o", "jsonpath={.data.v}") == "2"


def check_pages_and_old_revisions(kubectl: Kubectl) -> None:
    names = [f"page-{number:02}" for number in range(25)]
    items = [config_map(name, "old", labels={"kind": "page"}) for name in names]
    kubectl("create", "-f", "-", stdin="\n".join(map(json.dumps, items)))
    listed = kubectl("get", "configmaps", "-l", "kind=page", "--chunk-size=4", "-o", "name")
    assert listed.split() == [f"configmap/{name}" for name in names]

    first = kubectl.raw(f"{MAPS}?limit=10")
    assert first["metadata"]["remainingItemCount"] >= 15
    kubectl("delete", "configmap", names[-1])
    kubectl.write("replace", config_map(names[-2], "new", labels={"kind": "page"}))
    rest = kubectl.raw(f"{MAPS}?limit=100&continue={first['metadata']['continue']}")
    exact = kubectl.raw(f"{MAPS}?resourceVersion={version_of(first)}&resourceVersionMatch=Exact")
    assert first["items"] + rest["items"] == exact["items"]
    pages = [item for item in exact["items"] if item["metadata"]["name"] in names]
    assert [item["data"]["v"] for item in pages] == ["old"] * len(names)


def check_a_large_config_map(kubectl: Kubectl) -> None:
    for verb, letter in (("create", "x"), ("replace", "y")):
        value = letter * (1 << 20)
        kubectl.write(verb, config_map("large", value))
        assert kubectl.raw(f"{MAPS}/large")["data"]["v"] == value


CHECKS = (check_conflicts, check_pages_and_old_revisions, check_a_large_config_map)


@contextlib.contextmanager
def updating(api: ApiServer, name: str):
    """Counts up in a ConfigMap. Gives the acknowledged values, and the answers that were errors."""
    values, errors, finished = [], [], threading.Event()

    def update() -> None:
        with contextlib.closing(api.connect()) as connection:
            while not finished.wait(0.02):
                value = str(len(values) + len(errors) + 1)
                status, body = api.request(
                    connection, "PUT", f"{MAPS}/{name}", config_map(name, value)
                )
                if status == 200:
                    values.append(value)
                else:
                    errors.append(body)

    with ThreadPoolExecutor(1) as pool:
        work = pool.submit(update)
        try:
            yield values, errors
        finally:
            finished.set()
        work.result()


@pytest.mark.parametrize("cache", ["true", "false"], ids=["cached", "uncached"])
def test_kubectl_works_while_leaders_are_killed(store, tmp_path, cache):
    flags = (f"--watch-cache={cache}", "--event-ttl=5s", "--lease-reuse-duration-seconds=1")
    with ApiServer(tmp_path / "api", store.urls, *flags) as api:
        kubectl = Kubectl(api)
        kubectl.write("create", config_map("counter", "0"))
        watch = ("get", "configmap", "counter", "--watch", "-o", 'jsonpath={.data.v}{"\\n"}')
        with background(*kubectl.command, *watch) as watcher:
            assert watcher.line() == "0"
            event = {"apiVersion": "v1", "kind": "Event", "metadata": {"name": "brief"}}
            kubectl.write("create", {**event, "involvedObject": {"namespace": "default"}})
            assert store.servers[0].call("lease/leases")["leases"]

            with updating(api, "counter") as (values, errors):
                for check in CHECKS:
                    leader = store.leader()
                    leader.kill()
                    enough = len(values) + 5
                    if REAL_ETCD:  # it fails requests until it has a new leader
                        wait_until("updates go on", lambda n=enough: len(values) > n, 60)
                    check(kubectl)
                    wait_until("updates go on", lambda n=enough: len(values) > n, 60)
                    leader.start()
                    wait_until("all are healthy", lambda: all(s.healthy() for s in store.servers))
            seen = list(iter(watcher.line, values[-1])) + values[-1:]
        assert set(values) <= set(seen) and seen == sorted(set(seen), key=int)
        wait_until(
            "the event expires",
            lambda: "brief" not in kubectl("get", "events", "-o", "name"),
            60,
            1,
        )
    if not REAL_ETCD:
        assert (errors, seen) == ([], values)
        history = store.cluster.json("history", "/registry/configmaps/default/settings")
        assert len(history["changes"]) == 2


def test_a_revision_expires_when_kube_apiserver_compacts(store, tmp_path):
    flags = ("--watch-cache=false", "--etcd-compaction-interval=2s")
    with ApiServer(tmp_path / "api", store.urls, *flags) as api:
        kubectl = Kubectl(api)
        old = version_of(kubectl.write("create", config_map("settings", "1")))
        kubectl.write("replace", config_map("settings", "2"))
        kubectl.write("replace", config_map("settings", "3"))
        path = f"{MAPS}?resourceVersion={old}&resourceVersionMatch=Exact"
        refusal = wait_until("it expires", lambda: kubectl("get", "--raw", path, code=1), 60, 1)
        assert "Expired" in refusal
        ended = kubectl.raw(f"{MAPS}?watch=true&resourceVersion={old}")
        assert (ended["type"], ended["object"]["code"]) == ("ERROR", 410)


def test_the_table_of_fields_is_that_of_the_go_modules():
    subprocess.run([sys.executable, ROOT / "scripts/kubernetes_fields.py", "--check"], check=True)


@pytest.mark.skipif(bool(REAL_ETCD), reason="etcd has no history")
def test_history_shows_what_kubectl_changed(make_store, tmp_path):
    store = make_store(nodes=1, fronts=1)
    keys = [{"name": "first", "secret": "A" * 43 + "="}]
    rule = {"resources": ["configmaps"], "providers": [{"aescbc": {"keys": keys}}]}
    kind = {"apiVersion": "apiserver.config.k8s.io/v1", "kind": "EncryptionConfiguration"}
    encryption = tmp_path / "encryption.json"
    encryption.write_text(json.dumps({**kind, "resources": [rule]}))
    with ApiServer(
        tmp_path / "api", store.urls, f"--encryption-provider-config={encryption}"
    ) as api:
        kubectl = Kubectl(api)
        kubectl("create", "deployment", "web", "--image=nginx:1.27")
        kubectl("set", "image", "deployment/web", "nginx=nginx:1.28")
        kubectl.write("create", config_map("settings", "1"))
        for password in ("hunter2", "hunter3"):
            secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "db"}}
            kubectl.write("apply", {**secret, "stringData": {"user": "app", "password": password}})

    def diff(*arguments: str) -> list[str]:
        changes = store.cluster.json("history", *arguments, "--diff")["changes"]
        return [" ".join(line.split()) for change in changes for line in change["diff"]]

    web = diff("/registry/deployments/default/web", "--limit=1")
    assert {"- image: nginx:1.27", "+ image: nginx:1.28"} <= set(web)
    assert "aescbc v1, key first" in diff("/registry/configmaps/default/settings")[0]
    db = ("/registry/secrets/default/db", "--limit=1")
    assert {"+ password: (hidden)", "user: (hidden)"} <= set(diff(*db))
    assert "+ password: hunter3" in diff(*db, "--show-secrets")
    everything = diff("--prefix=/registry/")
    assert not [line for line in everything if re.search(r"hunter|damaged|^\W*\d+:( |$)", line)]


@pytest.mark.skipif(bool(REAL_ETCD), reason="etcd has no undo")
def test_deleted_objects_come_back_without_a_restart(make_store, tmp_path):
    store = make_store(nodes=1, fronts=1)
    with ApiServer(tmp_path / "api", store.urls) as api:
        kubectl = Kubectl(api)
        kubectl("create", "namespace", "shop")
        kubectl("-n", "shop", "create", "deployment", "web", "--image=nginx:1.27")
        kubectl("-n", "shop", "create", "configmap", "settings", "--from-literal=timeout=30")

        def objects():
            listed = kubectl("-n", "shop", "get", "configmaps,deployments", "-o", "json")
            items = json.loads(listed)["items"]
            return [(each["metadata"]["uid"], each.get("data"), each.get("spec")) for each in items]

        good, since = objects(), store.cluster.json("scan", "--count")["revision"]
        kubectl("-n", "shop", "delete", "configmaps,deployments", "--all")
        assert (len(good), objects()) == (2, [])
        plain = ("--as-plain-keys", "--allow-partial", "--yes")
        store.cluster.json("undo", "--prefix", "/registry/", "--since", since, *plain)
        wait_until("kubectl lists them again", lambda: objects() == good)
        kubectl("-n", "shop", "scale", "deployment", "web", "--replicas=2")
