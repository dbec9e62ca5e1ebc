"""The ZeroMQ front on a kubelet: from the chart, and as a sidecar. The programs run outside."""

import json
import sys

import pytest
import yaml

from harness.guide import Guide
from kubernetes.installation import use_namespace
from kubernetes.release import SLOW, Release

GUIDE = Guide("kubernetes.md", "Serve ZeroMQ programs")
# The end of the context waits until the front has the message.
SENDER = """
import sys, zmq
with zmq.Context() as context, context.socket(zmq.PUSH) as socket:
    socket.connect(sys.argv[1])
    socket.send_string(sys.argv[2])
"""
READER = """
import sys, zmq
with zmq.Context() as context, context.socket(zmq.SUB) as socket:
    socket.connect(sys.argv[1])
    socket.subscribe("")
    print(socket.recv_string(), socket.recv_string())
"""


@pytest.fixture(scope="module", autouse=True)
def ledger(guest):
    use_namespace(guest.network, "zeromq")
    yield Release(guest.network, "ledger")
    guest.network.run("kubectl delete namespace zeromq --wait=false")


def send(network, address, text):
    network.run(f"{sys.executable} - {address} {text}", stdin=SENDER)


def wait_until_stored(network, topic, text):
    network.until(f"kubectl exec ledger-1 -- paxledger subscribe {topic} --limit 1", text)


def test_a_named_subscriber_gets_what_was_sent_before_and_after_a_new_pod(ledger, network):
    (network.folder / "zeromq.yaml").write_text(GUIDE.block("entries:"))
    values = f"--values zeromq.yaml --set size=1,users.app.role=write {SLOW}"
    ledger.follow("helm install", f"{values} --timeout 10m")
    network.until(GUIDE.command("paxledger status"), "5577 .* lab/scans .* listening")
    service = network.run("kubectl get service ledger-zeromq -o jsonpath='{.spec.clusterIP}'")
    send(network, f"tcp://{service}:5577", "before")
    wait_until_stored(network, "lab/scans", "before")

    old = network.run("kubectl get pods --selector app=ledger-zeromq -o name").strip()
    network.run("kubectl rollout restart deployment/ledger-zeromq")
    network.run(f"kubectl wait {old} --for delete --timeout 5m", timeout=360)
    send(network, f"tcp://{service}:5577", "after")
    read = network.run(f"{sys.executable} - tcp://{service}:5578", stdin=READER)
    assert read == "before after\n"


def test_a_sidecar_stores_what_it_gets_at_the_loopback_address_of_its_pod(ledger, network):
    pod = yaml.safe_load(ledger.adapt(GUIDE.block("initContainers:")))
    pod.update(apiVersion="v1", kind="Pod", metadata={"name": "app"})
    pod["spec"]["containers"][0]["command"] = ["sleep", "3600"]
    network.run("kubectl apply -f -", stdin=json.dumps(pod))
    network.run("kubectl wait pod/app --for condition=Ready --timeout 5m", timeout=360)
    network.spawn("forward", "kubectl port-forward pod/app 5577")
    send(network, "tcp://127.0.0.1:5577", "beside")
    wait_until_stored(network, "scans", "beside")
    network.end("forward")
