"""What the kubelets of a quiet cluster write through kube-apiserver, without the waits between."""

from __future__ import annotations

import contextlib
import hashlib
import uuid
from datetime import datetime, timedelta, timezone
from functools import partial
from random import Random
from typing import Any

from front import send
from kube_apiserver import ApiServer

NODES = 100
RENEWAL_S, STATUS_S = 10, 300  # the defaults of kubelet
LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
PODS = "/api/v1/namespaces/default/pods"
CONDITIONS = ("MemoryPressure", "DiskPressure", "PIDPressure", "Ready")


def image(number: int) -> str:
    """The name of one of the images that all nodes have."""
    return f"registry.example/app-{number}@sha256:{hashlib.sha256(bytes([number])).hexdigest()}"


def node_status(random: Random, number: int) -> dict[str, Any]:
    """Without the conditions."""
    resources = {"cpu": "8", "memory": f"{32_000_000 + random.randrange(9999)}Ki", "pods": "110"}
    return {
        "capacity": resources,
        "allocatable": resources,
        "addresses": [{"type": "InternalIP", "address": f"10.0.0.{number}"}],
        "images": [{"names": [image(each)], "sizeBytes": 10**7 * each} for each in range(1, 21)],
        "nodeInfo": {
            name: str(uuid.UUID(int=random.getrandbits(128)))
            for name in ("machineID", "systemUUID", "bootID")
        },
    }


def pod(name: str, node: str) -> dict[str, Any]:
    """As a Job makes it."""
    container = {"name": "job", "image": image(1), "resources": {"requests": {"cpu": "100m"}}}
    return {
        "metadata": {"name": name, "labels": {"job-name": name}},
        "spec": {"nodeName": node, "containers": [container], "restartPolicy": "Never"},
    }


def run(api: ApiServer, seconds: int) -> None:
    """Each node renews its lease and reports its status, and a pod runs every ten seconds."""
    random = Random(1)
    began = datetime.now(timezone.utc)
    with contextlib.closing(api.connect()) as connection:
        write = partial(send, api, connection)
        account = {"metadata": {"name": "default"}}
        write("POST", "/api/v1/namespaces/default/serviceaccounts", account)
        nodes, leases = [], []
        for number in range(NODES):
            name = f"node-{random.getrandbits(40):010x}"
            node = {"metadata": {"name": name}, "status": node_status(random, number)}
            nodes.append(write("POST", "/api/v1/nodes", node))
            uid = nodes[-1]["metadata"]["uid"]
            owner = {"apiVersion": "v1", "kind": "Node", "name": name, "uid": uid}
            lease = {
                "metadata": {"name": name, "ownerReferences": [owner]},
                "spec": {"holderIdentity": name, "leaseDurationSeconds": 40},
            }
            leases.append(write("POST", LEASES, lease))

        for tick in range(0, seconds, RENEWAL_S):
            for number, (node, lease) in enumerate(zip(nodes, leases, strict=True)):
                name = node["metadata"]["name"]
                now = began + timedelta(seconds=tick + random.uniform(0, RENEWAL_S))
                lease["spec"]["renewTime"] = f"{now:%Y-%m-%dT%H:%M:%S.%fZ}"
                lease.update(write("PUT", f"{LEASES}/{name}", lease))
                if (tick + number * RENEWAL_S) % STATUS_S == 0:
                    beat = {"status": "True", "lastHeartbeatTime": f"{now:%Y-%m-%dT%H:%M:%SZ}"}
                    node["status"]["conditions"] = [{"type": each, **beat} for each in CONDITIONS]
                    node.update(write("PUT", f"/api/v1/nodes/{name}/status", node))
            name = f"job-{random.getrandbits(32):08x}"
            job = write("POST", PODS, pod(name, random.choice(nodes)["metadata"]["name"]))
            for phase in ("Running", "Succeeded"):
                job["status"]["phase"] = phase
                job = write("PUT", f"{PODS}/{name}/status", job)
            write("DELETE", f"{PODS}/{name}", None)
