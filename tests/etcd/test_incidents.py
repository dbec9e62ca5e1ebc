"""`paxledger kube` repairs incidents while Kubernetes' controllers and another team keep writing.

Each test plays its incident PAXLEDGER_INCIDENTS times, each time in a new namespace. Half a minute
after the last, every object of every plan must exist with its UID.
"""

from __future__ import annotations

import base64
import contextlib
import json
import os
import re
import subprocess
import time

import pytest

from cluster import COMMAND, ROOT
from console import Console
from control_plane import BusyControlPlane, ControlPlane
from etcd_stores import REAL_ETCD
from mirrored_etcd import allow_undo
from outside import background
from steady_client import MIB, Use
from waiting import wait_until

TIMES = int(os.environ.get("PAXLEDGER_INCIDENTS", "5"))
KINDS = "configmaps,secrets,serviceaccounts,services,pvc,deployments,replicasets"

pytestmark = [
    pytest.mark.skipif(bool(REAL_ETCD), reason="etcd has no undo"),
    pytest.mark.timeout(600 + 300 * TIMES),
]


def manifest(kind, name, version="v1", owner=None, **fields):
    metadata = {"name": name}
    if owner:
        identity = {each: owner["metadata"][each] for each in ("name", "uid")}
        metadata["ownerReferences"] = [
            {"apiVersion": owner["apiVersion"], "kind": owner["kind"], **identity}
        ]
    return {"apiVersion": version, "kind": kind, "metadata": metadata, **fields}


def service(name, port=None, **spec):
    return manifest(
        "Service",
        name,
        spec={"type": "NodePort", "ports": [{"port": 80, "nodePort": port}], **spec},
    )


def claim(name, storage_class, owner=None):
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    return manifest(
        "PersistentVolumeClaim", name, owner=owner, spec={**spec, "storageClassName": storage_class}
    )


def revisions_in(said):
    return re.search(r"undeleted: .*revisions? (.*)\)", said)[1].split(",")


class Scene:
    """The namespace of one incident."""

    def __init__(self, plane: ControlPlane, name: str) -> None:
        self.plane, self.name = plane, name
        self.kinds, self.uids = KINDS, {}
        self.since = plane.revision()
        self.path = f"/api/v1/namespaces/{name}"
        plane.call("POST", "/api/v1/namespaces", manifest("Namespace", name))
        self.wait_for("serviceaccounts/default")
        self.wait_for("configmaps/kube-root-ca.crt")

    def read(self, path):
        return self.plane.call("GET", f"{self.path}/{path}")

    def wait_for(self, path, condition=bool):
        wait_until(f"{path} is as expected", lambda: condition(self.read(path)), 180, 0.3)

    def kubectl(self, line, **options):
        return self.plane.shell(f"kubectl -n {self.name} {line}", **options)

    def create(self, document):
        return self.plane.call("POST", f"{self.path}/{document['kind'].lower()}s", document)

    def get(self, what):
        return json.loads(self.kubectl(f"get {what} -o json"))

    def open_shop(self):
        disk = {
            "capacity": {"storage": "1Gi"},
            "accessModes": ["ReadWriteOnce"],
            "storageClassName": self.name,
        }
        disk["csi"] = {"driver": "disks.example.com", "volumeHandle": self.name}
        self.plane.call(
            "POST", "/api/v1/persistentvolumes", manifest("PersistentVolume", self.name, spec=disk)
        )
        self.create(manifest("ConfigMap", "settings", data={"timeout": "30"}))
        self.create(manifest("Secret", "db", stringData={"password": "example"}))
        self.create(service("web", selector={"app": "web"}))
        self.create(claim("data", self.name))
        self.kubectl("create deployment web --image=web:1 --replicas=2")
        self.wait_until_open()
        self.remember()

    def wait_until_open(self):
        self.wait_for("pods", lambda pods: len(pods["items"]) == 2)
        self.wait_for(
            "persistentvolumeclaims/data", lambda data: data["status"]["phase"] == "Bound"
        )
        volume = f"/api/v1/persistentvolumes/{self.name}"
        wait_until(
            "the volume is bound",
            lambda: self.plane.call("GET", volume)["status"]["phase"] == "Bound",
            180,
            0.3,
        )

    def living(self):
        items = [self.plane.call("GET", self.path), *self.get(self.kinds)["items"]]
        return {
            f"{each['kind'].lower()}/{each['metadata']['name']}": each["metadata"]["uid"]
            for each in items
            if "deletionTimestamp" not in each["metadata"]
        }

    def remember(self):
        """All that exists now must exist at the end."""
        self.uids = self.living()

    def repair(self, line, code=0):
        command = f"kubectl paxledger {line} -n {self.name} --yes -o json {self.plane.into_etcd}"
        result, _ = json.JSONDecoder().raw_decode(self.plane.shell(command, code=code))
        self.check_writes(result["revisions"])
        return {each["name"]: each["note"] for each in result["missing"]}

    def undelete(self, objects="", code=0):
        return self.repair(f"undelete {objects} --since {self.since}", code)

    def check_writes(self, revisions):
        self.plane.revision()
        for revision in map(int, revisions):
            diff = self.plane.cluster.json("diff", "--since", revision - 1, "--until", revision)
            keys = {each["key"] for each in diff["changes"]} - {"/registry/ranges/servicenodeports"}
            assert keys and all(self.name in key for key in keys), keys


@pytest.fixture(scope="module")
def plane(tmp_path_factory):
    with contextlib.ExitStack() as stack:
        busy = BusyControlPlane(tmp_path_factory.mktemp("kubernetes"), stack)
        # Each play writes 40 large objects twice, which is 24 MB.
        growth_max = Use(memory_bytes=(128 + 128 * TIMES) * MIB, database_bytes=64 * TIMES * MIB)
        busy.add_steady_client(stack, growth_max)
        yield busy


def scenes(plane, name):
    """Gives a scene for each play, and checks them all when the loop ends."""
    played = []
    for number in range(TIMES):
        played.append(Scene(plane, f"{name}{number or ''}"))
        yield played[-1]
    check_later(plane, played)


def check_later(plane, played):
    time.sleep(30)  # No event says that the controllers will delete nothing more.
    for scene in played:
        living = scene.living()
        assert scene.uids and {name: living.get(name) for name in scene.uids} == scene.uids
    plane.check_team()


def test_the_example_of_the_readme(plane):
    blocks = (ROOT / "README.md").read_text(encoding="utf-8").split("```")[1::2]
    (block,) = [block for block in blocks if "kube undelete" in block and "-etcd" not in block]
    lines = re.findall(r"^(?:kubectl|paxledger) .*", block, re.M)
    lines = [line.replace("kube undelete", f"kube undelete {plane.into_etcd}") for line in lines]
    for scene in scenes(plane, "shop"):
        scene.open_shop()
        said = plane.shell("\n".join(lines).replace("shop", scene.name), stdin="y\n")
        planned = re.findall(r"^\+ (\w+)[\w.]*(/\S+)", said, re.M)
        assert set(map("".join, planned)) == set(scene.uids), said
        scene.check_writes(revisions_in(said))
        scene.wait_until_open()
        assert base64.b64decode(scene.read("secrets/db")["data"]["password"]) == b"example"


def test_the_console_finds_a_deleted_namespace_and_brings_it_back(plane):
    with contextlib.closing(Console(plane.cluster, *plane.into_etcd.split())) as console:
        allow_undo(console)
        for scene in scenes(plane, "clicked"):
            scene.open_shop()
            scene.kubectl(f"delete namespace {scene.name}")
            plane.revision()
            bursts = console.order("activity", span_ms=600_000)["bursts"]
            own = [each for each in bursts if each.get("namespace") == scene.name.encode().hex()]
            plan = console.order("plan", **max(own, key=lambda burst: burst["deleted"]))
            rows = [row["row"] for row in plan["rows"] if row["effect"] == "restore"]
            before = plane.revision()
            result = console.undo(plan["plan"], rows)
            assert "error" not in result
            # The console names only its last revision. The others created the objects of the plan.
            revisions = {result["revision"]}
            for row in rows:
                key = bytes.fromhex(plan["rows"][row]["key"]).decode()
                changes = plane.cluster.json("history", key, "--since", before)["changes"]
                revisions.add(min(each["revision"] for each in changes))
            scene.check_writes(revisions)
            scene.wait_until_open()


def test_objects_return_with_their_last_change(plane):
    for scene in scenes(plane, "emptied"):
        scene.open_shop()
        scene.since = plane.revision()
        scene.kubectl("""patch configmap settings -p '{"data": {"timeout": "5"}}'""")
        scene.kubectl("delete configmaps,deployments --all")
        del scene.uids["configmap/kube-root-ca.crt"]  # A controller makes it again at once.
        scene.undelete()
        assert scene.read("configmaps/settings")["data"] == {"timeout": "5"}


def test_a_namespace_that_is_still_terminating(plane):
    for scene in scenes(plane, "terminating"):
        scene.open_shop()
        scene.kubectl("""patch secret db -p '{"metadata": {"finalizers": ["example.com/slow"]}}'""")
        scene.kubectl(f"delete namespace {scene.name} --wait=false")
        scene.wait_for("secrets/db", lambda db: "deletionTimestamp" in db["metadata"])
        line = (
            f"kube undelete -n {scene.name} --since {scene.since} --yes {plane.into_etcd}".split()
        )
        with background(
            COMMAND, *line, cwd=plane.cluster.root, stderr=subprocess.STDOUT
        ) as undelete:
            assert f"waiting for namespace/{scene.name}" in undelete.line()
            scene.kubectl("""patch secret db -p '{"metadata": {"finalizers": null}}'""")
            said = "\n".join(undelete.rest(timeout=200))
            assert undelete.process.wait() == 0, said
        scene.check_writes(revisions_in(said))


def test_an_owner_whose_200_dependents_are_being_collected(plane):
    for scene in scenes(plane, "collected"):
        owner = scene.create(manifest("ConfigMap", "owner"))
        for number in range(200):
            scene.create(manifest("ConfigMap", f"part-{number}", owner=owner))
        scene.remember()
        plane.call("DELETE", f"{scene.path}/configmaps/owner")
        scene.wait_for("configmaps", lambda maps: len(maps["items"]) < 200)
        scene.undelete("cm/owner")


def test_an_owner_that_adopted_40_large_objects(plane):
    names = [f"part-{number}" for number in range(40)]
    for scene in scenes(plane, "adopted"):
        for name in names:
            scene.create(manifest("ConfigMap", name))
        owner = scene.create(manifest("ConfigMap", "the-owner"))
        for name in names:
            part = manifest("ConfigMap", name, owner=owner, data={"text": "x" * 300_000})
            plane.call("PUT", f"{scene.path}/configmaps/{name}", part)
        scene.remember()
        scene.kubectl("delete configmap the-owner --cascade=foreground")
        scene.undelete()


@pytest.mark.parametrize("shape", ["flat", "nested"])
def test_a_definition_whose_objects_own_secrets_and_claims(plane, shape):
    for scene in scenes(plane, shape):
        group = f"{scene.name}.example.com"
        version = {
            "name": "v1",
            "served": True,
            "storage": True,
            "schema": {"openAPIV3Schema": {"type": "object"}},
        }
        spec = {
            "group": group,
            "scope": "Namespaced",
            "names": {"kind": "Database", "plural": "databases"},
            "versions": [version],
        }
        definition = manifest(
            "CustomResourceDefinition", f"databases.{group}", "apiextensions.k8s.io/v1", spec=spec
        )
        scene.kubectl("create -f -", stdin=json.dumps(definition))
        path = f"/apis/{group}/v1/namespaces/{scene.name}/databases"
        wait_until("the kind is served", lambda path=path: plane.call("GET", path), 60, 0.3)
        first = None
        for name in (f"db-{number}" for number in range(10)):
            owner = plane.call("POST", path, manifest("Database", name, f"{group}/v1", owner=first))
            scene.create(manifest("Secret", name, owner=owner))
            scene.create(claim(name, "none", owner))
            first = (first or owner) if shape == "nested" else None
        scene.kinds += f",databases.{group}"
        # Once this is deleted, the garbage collector knows the kind.
        plane.call("POST", path, manifest("Database", "probe", f"{group}/v1"))
        scene.kubectl(f"delete databases.{group} probe --cascade=foreground")
        scene.remember()
        scene.since = plane.revision()
        scene.kubectl(f"delete crd databases.{group}")
        scene.wait_for("secrets", lambda secrets: not secrets["items"])
        scene.undelete()


def test_ports_and_addresses_belong_to_one_service(plane):
    for scene in scenes(plane, "ports"):
        specs = {name: scene.create(service(name))["spec"] for name in ("free", "port", "address")}
        ports = {name: spec["ports"][0]["nodePort"] for name, spec in specs.items()}
        scene.remember()
        scene.kubectl("delete service port address")
        scene.create(service("rival", ports["port"], clusterIP=specs["address"]["clusterIP"]))
        scene.kubectl("delete service free")
        assert scene.undelete("svc", code=3) == {
            "port": f"node port {ports['port']} now belongs to {scene.name}/rival",
            "address": f"address {specs['address']['clusterIP']} now belongs to {scene.name}/rival",
        }
        del scene.uids["service/port"], scene.uids["service/address"]
        for late in (
            service("late", ports["free"]),
            service("late", clusterIP=specs["free"]["clusterIP"]),
        ):
            assert "already allocated" in scene.kubectl(
                "create -f -", stdin=json.dumps(late), code=1
            )


def test_a_bad_apply(plane):
    for scene in scenes(plane, "applied"):
        scene.open_shop()
        # A Deployment removes its bad Pods only while the good ones are ready.
        ready = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
        for pod in scene.read("pods")["items"]:
            path = f"{scene.path}/pods/{pod['metadata']['name']}/status"
            plane.call("PUT", path, {**pod, "status": {**pod["status"], **ready}})
        good = scene.get("deployment web")
        where = f"deploy/web -n {scene.name}"
        plane.shell(f"paxledger kube get {where} | sed s/web:1/web:bad/ | kubectl apply -f -")
        scene.kubectl("wait deploy/web --for=jsonpath={.status.replicas}=3 --timeout=3m")
        plane.revision()
        history = plane.shell(f"paxledger kube history {where} --limit 1")
        assert "changed by kubectl-client-side-apply" in history
        assert re.findall(r"^([-+]) +(.*)", history, re.M) == [
            ("-", "image: web:1"),
            ("+", "image: web:bad"),
        ]
        scene.repair("undo deploy/web")
        scene.kubectl("wait deploy/web --for=jsonpath={.status.observedGeneration}=3 --timeout=3m")
        assert scene.get("deployment web")["spec"] == good["spec"]
        scene.wait_for("pods", lambda pods: "web:bad" not in json.dumps(pods))


def test_a_namespace_returns_from_a_backup(plane):
    for scene in scenes(plane, "saved"):
        scene.open_shop()
        plane.revision()
        plane.shell(f"paxledger backup {scene.name}.backup; kubectl delete namespace {scene.name}")
        scene.repair(f"undelete --backup {scene.name}.backup")
        scene.wait_until_open()


def test_kubectl_applies_what_get_prints(plane):
    scene = Scene(plane, "printed")
    texts = [
        "yes",
        "1e3",
        "",
        "a: b",
        " a\nb",
        "a\n\n b\n",
        "a\n\n",
        "a\n \n",
        "a\n ",
        "\x1b\x85\u2028é😀\U000e0001",
        "a\r\nb",
        "~",
    ]
    data = {str(number): text for number, text in enumerate(texts)}
    scene.create(manifest("ConfigMap", "odd", data=data, binaryData={"bytes": "AP8="}))
    scene.kubectl("create job once --image=web:1")
    then = plane.revision()
    for form in ("table", "json"):
        scene.kubectl("delete cm/odd job/once")
        get = f"paxledger kube get cm/odd job/once -n printed --at {then} -o {form}"
        plane.shell(f"{get} | kubectl apply -f -")
        again = scene.read("configmaps/odd")
        assert (again["data"], again["binaryData"]) == (data, {"bytes": "AP8="})


def test_every_stored_kind_has_the_names_of_kubectl(plane):
    listed = json.loads(plane.shell("kubectl api-resources --verbs=watch -o json"))["resources"]
    built_in = [each for each in listed if each["kind"] != "Database"]
    words = [
        word
        for each in built_in
        for word in (each["name"], each["kind"], *each.get("shortNames", []))
    ]
    assert len(words) > 100
    plane.shell(f"paxledger kube changes {','.join(words)} -A --limit 1")


def test_a_secret_with_a_retired_key_stays_away(plane):
    played = [Scene(plane, f"rotated{number}") for number in range(TIMES)]
    for scene in played:
        scene.open_shop()
        scene.create(manifest("Secret", "other"))
        scene.kubectl("delete secret/db configmap/settings")
        del scene.uids["secret/db"]
    plane.restart_with_keys("second", "first")
    plane.rewrite_secrets()
    plane.restart_with_keys("second")
    for scene in played:
        assert "key first, which seems retired" in scene.undelete(code=3)["db"]
    check_later(plane, played)
