"""What `kube` says about disks and Helm, and the commands that it recommends, in a real shell."""

import contextlib
import json
import os
import re
import subprocess

import pytest

from cluster import COMMAND
from console import Console
from kube_objects import bound_claim, stored, terminating, with_metadata

VOLUME = "/registry/persistentvolumes/data"
OF_WEB = {"meta.helm.sh/release-name": "web", "meta.helm.sh/release-namespace": "shop"}


@pytest.fixture
def shop(make_cluster):
    cluster = make_cluster(1).start()
    for each in (stored("Namespace", "shop"), *bound_claim("data", "shop")):
        cluster.json("put", *each)
    return cluster


def shell(cluster, line, code=0, answers=""):
    done = subprocess.run(
        ["bash", "-c", f"{line} --settle 1ms --no-wait"],
        cwd=cluster.root,
        env={**os.environ, "PATH": f"{COMMAND.parent}{os.pathsep}{os.environ['PATH']}"},
        input=answers,
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == code, done
    return done


def commands_in(text):
    return re.findall(r"^ +(paxledger .*)", text, re.M)


def policy(cluster):
    return json.loads(cluster.json("get", VOLUME)["value"])["spec"]["persistentVolumeReclaimPolicy"]


def record(number, status):
    secret = stored("Secret", f"sh.helm.release.v1.web.v{number}", "shop")
    return with_metadata(secret, labels={"status": status})


@pytest.mark.quick
def test_a_disk_is_kept_only_with_consent_and_set_back_only_when_that_is_safe(shop):
    shop.json("put", *terminating(stored("Namespace", "shop")))
    line = "paxledger kube undelete -n shop --since 3"
    for options, answers in ((" --dry-run", "y\n"), ("", "n\n"), ("", "")):
        done = shell(shop, line + options, 3, answers)
        assert "1 disk may NOT be safe" in done.stdout.splitlines()[-1]
        said = done.stderr
        assert "will erase 1 disk: persistentvolume/data (shop/data)" in said
        assert "kubectl patch pv/data" in said
        assert policy(shop) == "Delete"

    (set_back,) = commands_in(shell(shop, line, 3, "\n").stderr)
    assert policy(shop) == "Retain"
    assert "could erase its data" in shell(shop, f"{set_back} --yes", 3).stdout

    for key in ("/registry/persistentvolumeclaims/shop/data", "/registry/namespaces/shop"):
        shop.json("delete", key)
    assert "2 objects are back" in shell(shop, f"{line} --yes").stdout
    shell(shop, f"{set_back} --yes")
    assert policy(shop) == "Delete"


def test_json_has_the_disks(shop):
    shop.json("put", *terminating(bound_claim("data", "shop")[0]))
    done = shell(shop, "paxledger kube undelete -n shop --since 3 --yes -o json", 3)
    (disk,) = json.loads(done.stdout)["disks"]
    assert (disk["claim"], disk["policy"], disk["kept"]) == ("shop/data", "Delete", True)
    assert disk["commands"] == commands_in(done.stderr)


def test_the_console_offers_the_disks_before_the_objects(shop):
    shop.json("put", *stored("Namespace", "kube-system"))
    shop.json("put", *terminating(stored("Namespace", "shop")))
    with contextlib.closing(Console(shop)) as console:
        question = {"prefix": b"/registry/".hex(), "namespace": b"shop".hex(), "since": 4}
        plan = console.order("plan", kubernetes="undelete", **question)
        assert plan["plan_again"] and [row["object"]["name"] for row in plan["rows"]] == ["data"]
        assert console.undo(plan["plan"], [0])["count"] == 1
    assert policy(shop) == "Retain"
    shop.json("put", *stored("Namespace", "shop"))
    shell(shop, f"{plan['notes'][0].splitlines()[-1]} --yes")
    assert policy(shop) == "Delete"


def test_the_command_of_a_note_brings_the_rest_of_a_release_back(shop):
    objects = [
        with_metadata(stored("Deployment", "web", "shop"), annotations=OF_WEB),
        with_metadata(stored("ClusterRole", "it's $(web)"), annotations=OF_WEB),
    ]
    for each in (*objects, record(1, "deployed"), record(1, "uninstalling")):
        shop.json("put", *each)
    for key, _ in (*objects, record(1, "")):
        shop.json("delete", key)
    listed = shop.json("kube", "changes", "--release", "web", "-n", "shop", "--only", "deleted")
    assert len(listed["changes"]) == 3

    said = shell(shop, "paxledger -f cluster.yaml kube undelete -n shop --since 3 --yes").stdout
    assert "1 more outside the selection" in said.splitlines()[-1]
    assert commands_in(said) == [
        "paxledger kube undelete --release web -n shop --since 3 -f cluster.yaml"
    ]
    shell(shop, f"{commands_in(said)[0]} --yes")
    for key, value in (*objects, record(1, "deployed")):
        assert shop.json("get", key)["value"] == value
    assert len(shop.json("kube", "get", "--release", "web", "-n", "shop")["items"]) == 3


def test_the_undo_of_an_upgrade_shows_the_record_that_it_removes(shop):
    for number, status in ((1, "deployed"), (2, "pending"), (1, "superseded"), (2, "deployed")):
        shop.json("put", *record(number, status))
    line = "paxledger kube undo --release web -n shop --yes"
    said = shell(shop, line).stdout
    assert "- secret/sh.helm.release.v1.web.v2" in said and "+ status: deployed" in said
    assert "undone: 1 object is back, 1 of Helm's records removed" in said
    assert "has had no upgrade" in shell(shop, line, 2).stderr
