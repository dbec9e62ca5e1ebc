"""The plain manifests and their scripts on a kubelet, with the commands of the guides."""

import json
import re
import shutil
import subprocess

import pytest
import yaml

from harness.guide import Guide
from harness.images import IMAGE
from harness.paths import ROOT
from kubernetes.installation import start_kubelet, use_namespace
from kubernetes.release import GUIDE, TIMING, Release

LAST_RELEASE = "7fa5887"
APPLY = "kubectl apply -f deploy/kubernetes.yaml"
SETTINGS = f"timing: {json.dumps(TIMING)}"


@pytest.fixture(scope="module", autouse=True)
def plain(guest):
    use_namespace(guest.network, "plain")
    file = guest.network.folder / "deploy/kubernetes.yaml"
    file.write_text(with_slow_timing(file.read_text()))
    return Release(guest.network, "paxledger")


def with_slow_timing(manifest):
    objects = list(yaml.safe_load_all(manifest))
    (nodes,) = (each for each in objects if each["kind"] == "StatefulSet")
    (prepare,) = nodes["spec"]["template"]["spec"]["initContainers"]
    prepare["env"].append({"name": "SETTINGS", "value": SETTINGS})
    return yaml.safe_dump_all(objects)


def released(name):
    show = ["git", "show", f"{LAST_RELEASE}:deploy/{name}"]
    return subprocess.check_output(show, cwd=ROOT, text=True)


def add_user_and_key(plain, network):
    network.until(plain.adapt(GUIDE.command("put alice")))
    plain.follow("user add app")
    plain.follow("create secret")


def test_the_script_founds_a_cluster_with_kubectl_alone(plain, network):
    plain.follow(APPLY)
    network.run("mkdir bare; ln -s $(which bash kubectl) bare")
    early = network.attempt("PATH=$PWD/bare TIMEOUT=1s deploy/kubernetes-found")
    assert early.returncode == 1 and "waited 1s for these pods" in early.stderr
    plain.follow("deploy/kubernetes-found")
    assert re.fullmatch("paxledger-[0-9a-f]{8}", plain.wait_healthy())
    assert network.run("kubectl get pods -o jsonpath='{..phase}'").split() == ["Running"] * 3
    add_user_and_key(plain, network)


def test_a_node_returns_with_a_renewed_key_after_it_lost_its_volume(plain, network):
    before = plain.secret()["node-3.key"]
    network.run("deploy/kubernetes-renew-key 3", timeout=660)
    assert plain.secret()["node-3.key"] != before
    plain.follow("delete pvc/")
    plain.wait_healthy()
    assert "fetches what it lacks" in network.run("kubectl logs paxledger-3")


def test_a_cut_of_the_power_loses_no_write(guest, network, plain):
    guest.run("sync")  # for the images
    network.run("kubectl exec paxledger-1 -- paxledger put last words --timeout 60s")
    guest.cut_power()
    start_kubelet(guest)
    network.until("kubectl exec paxledger-1 -- paxledger get last", "words", timeout=500)
    plain.wait_healthy()
    assert "555-0100" in plain.run_program()


def test_the_fronts_start_after_their_script(plain, network):
    plain.follow("kubernetes-found-etcd")
    network.run("kubectl rollout status deployment/paxledger-etcd --timeout 4m")
    assert "555-0100" in plain.ask_front()
    network.run("kubectl delete -f deploy/kubernetes-etcd.yaml")


def test_a_backup_is_restored_into_a_new_namespace(plain, network):
    guide = Guide("backup.md")
    plain.follow("kubernetes-backup.yaml", guide=guide)
    plain.fetch_backup()
    network.run("kubectl delete statefulset paxledger; kubectl delete cronjob paxledger-backup")
    network.run(guide.block("create namespace restored"), timeout=900)
    plain.wait_healthy()
    update = "paxledger user update app.credentials -f /dev/stdin"
    network.run(f"kubectl exec paxledger-1 -- cat cluster.yaml | {update}")
    plain.follow("create secret")
    assert "555-0100" in plain.run_program()
    network.run("kubectl delete namespace restored --wait=false")


def test_the_manifests_apply_over_a_cluster_of_the_last_release(plain, network):
    use_namespace(network, "old")
    manifest = released("kubernetes.yaml").replace("paxledger:0.6.0", IMAGE)
    network.run("kubectl apply -f -", stdin=with_slow_timing(manifest))
    network.run(released("kubernetes-found"), timeout=660)
    name = plain.wait_healthy()
    add_user_and_key(plain, network)
    before = plain.secret()

    shutil.copy(ROOT / "deploy/kubernetes.yaml", network.folder / "deploy")
    network.run(Guide("kubernetes.md", "Upgrade the manifests").block(APPLY))
    network.run("kubectl delete -f deploy/kubernetes-etcd.yaml")
    plain.follow("deploy/kubernetes-found")
    assert plain.wait_healthy() == name
    assert plain.secret() == before
    assert "555-0100" in plain.run_program()
    network.run("kubectl delete namespace old --wait=false")


def test_the_static_pod_brings_a_deleted_object_back(guest, network):
    guide = Guide("mirror.md", "On a control plane of kubeadm")
    status, undelete = (command.replace("NODE", "m1") for command in guide.commands())
    network.run("kubectl create namespace shop")
    network.run("kubectl -n shop create configmap phones --from-literal alice=555-0100")
    # With kubeadm, etcd is at the loopback address of the machine.
    guest.run(
        "systemd-run --unit etcd --socket-property ListenStream=127.0.0.1:2379 "
        "/lib/systemd/systemd-socket-proxyd 10.0.0.254:2379"
    )
    guest.copy(network.folder / "pki/etcd", "/etc/kubernetes/pki/etcd")
    guest.copy(ROOT / "deploy/kubeadm-mirror.yaml", "/etc/kubernetes/manifests/mirror.yaml")
    said = network.until(status, "behind, no gap", timeout=400)

    network.run("kubectl -n shop delete configmap phones")
    # This mirror is younger than ten minutes, and does not know the times from before its start.
    (revision,) = re.findall(r"revision (\d+), .* behind", said)
    network.run(f"{undelete.replace('10m', revision)} --yes --timeout 30s")
    network.until("kubectl -n shop get configmap phones -o yaml", "555-0100")
