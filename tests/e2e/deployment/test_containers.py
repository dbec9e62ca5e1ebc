"""The scripts of the Kubernetes manifest, run in namespaces."""

from __future__ import annotations

import base64
import contextlib
import json
import os
import shlex
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml

from cluster import BIN_DIR, ROOT
from deployment.secrets_api import SecretsApi, api
from etcd_front import require_front
from machines import Machines, finish
from waiting import wait_until

__all__ = ["api"]

DEPLOY = ROOT / "deploy"


def container_script(manifest: str) -> str:
    """The script of the only server in that file."""
    objects = yaml.safe_load_all((DEPLOY / manifest).read_bytes())
    (server,) = (each for each in objects if each["kind"] in ("StatefulSet", "Deployment"))
    return server["spec"]["template"]["spec"]["containers"][0]["args"][0]


class Containers:
    """Runs the scripts of a manifest on machines, each in its folder, as its containers would."""

    NAMES = ("paxledger-1", "paxledger-2", "paxledger-3")

    def __init__(self, machines: Machines, script: str, domain: str = "") -> None:
        self._machines, self._script, self._domain = machines, script, domain
        self._running: dict[str, subprocess.Popen[str]] = {}

    def start(self, name: str) -> None:
        command = f"HOSTNAME={name} exec sh -euc {shlex.quote(self._script)}"
        self._running[name] = self._machines.start(name, command)

    def stop(self, name: str) -> None:
        self._running[name].terminate()
        finish(self._running.pop(name))

    def give_addresses(self, network: str) -> None:
        hosts = {name + self._domain: f"{network}{name[-1]}" for name in self.NAMES}
        for name in self.NAMES:
            self._machines.change_address(name, hosts[name + self._domain])
        self._machines.set_hosts(hosts)

    def wait_ready(self) -> None:
        """Each node serves the value."""

        def serves(name: str) -> bool:
            return self._machines.run(name, f"paxledger get k --node {name[-1]} || true") == "v\n"

        wait_until("all nodes serve", lambda: all(map(serves, self.NAMES)), 30)


@pytest.fixture
def pods(tmp_path: Path) -> Iterator[Machines]:
    with contextlib.closing(Machines(tmp_path, Containers.NAMES)) as machines:
        yield machines


@pytest.mark.quick
def test_kubernetes_survives_new_services_and_new_keys(
    pods: Machines, api: SecretsApi, tmp_path: Path
) -> None:
    manifest = list(yaml.safe_load_all((DEPLOY / "kubernetes.yaml").read_text(encoding="utf-8")))
    services = {each["metadata"]["name"] for each in manifest if each["kind"] == "Service"}
    assert services >= set(Containers.NAMES)
    secret = api.secrets / "paxledger"
    kubectl = tmp_path / "kubectl"
    kubectl.write_text(
        f"""#!/bin/bash
case "$1 $2" in
  "get service") echo -n shop ;;
  "create secret") mkdir {api.secrets}/$4; [[ -z $5 ]] || cp "${{5#*=}}"/* {api.secrets}/$4 ;;
  "patch secret") [[ $5 != --patch-file=* ]] || cat "${{5#*=}}" > {tmp_path}/patch ;;
  "exec paxledger-2") exec {shlex.join(pods.inside("paxledger-2"))} "${{@:4}}" ;;
esac
"""
    )
    kubectl.chmod(0o755)
    environment = {**os.environ, "PATH": f"{tmp_path}:{BIN_DIR}:{os.environ['PATH']}"}
    subprocess.run([DEPLOY / "kubernetes-found"], check=True, env=environment)
    api.prepare(1, 2, 3, FOUND="false")
    nodes = Containers(pods, container_script("kubernetes.yaml"), ".shop.svc")
    nodes.give_addresses("10.0.0.")
    for name in nodes.NAMES:
        nodes.start(name)
    wait_until("the pod has started", (tmp_path / "paxledger-1/data/node-1").exists)
    pods.run("paxledger-1", "paxledger put k v --timeout 20s")
    nodes.wait_ready()

    # The secret keeps the old key.
    pods.run("paxledger-3", "paxledger member renew-key")
    nodes.stop("paxledger-3")
    pods.run("paxledger-3", "chmod -R g+rw data")  # as fsGroup does
    api.prepare(3)
    nodes.start("paxledger-3")
    nodes.wait_ready()

    # The secret gets the new key, and the pod loses its volume.
    subprocess.run([DEPLOY / "kubernetes-renew-key", "2"], check=True, env=environment)
    for file, content in json.loads((tmp_path / "patch").read_text())["data"].items():
        (secret / file).write_bytes(base64.b64decode(content))
    nodes.stop("paxledger-2")
    pods.run("paxledger-2", "rm -r *")
    api.prepare(2)
    nodes.start("paxledger-2")
    nodes.wait_ready()

    nodes.give_addresses("fd00::")  # while they run
    nodes.wait_ready()
    probe = r"exec 3<>/dev/tcp/fd00::1/7301; printf 'GET /livez HTTP/1.0\r\n\r\n' >&3; cat <&3"
    assert " 200 " in pods.run("paxledger-2", probe)

    require_front()
    nodes.give_addresses("10.0.0.")
    nodes.wait_ready()
    subprocess.run([DEPLOY / "kubernetes-found-etcd", "2"], check=True, env=environment)
    script = container_script("kubernetes-etcd.yaml")
    Containers(pods, script.replace("/etc/paxledger", str(secret))).start("paxledger-1")
    request = (
        r"printf 'POST /v3/kv/range HTTP/1.0\r\nContent-Length: 14\r\n\r\n{\42key\42:\42aw==\42}'"
    )
    client = (
        f"cd {secret}-etcd-client; {request} | openssl s_client -quiet -connect 10.0.0.1:2379 "
        "-cert tls.crt -key tls.key -CAfile ca.crt -verify_return_error "
        "-verify_hostname paxledger-etcd.shop.svc || true"
    )

    def serves() -> bool:
        answer = pods.run("paxledger-2", client)
        assert '"value":"dg=="' in answer, answer
        return True

    wait_until("the front serves", serves)
    assert " 200 " in pods.run("paxledger-2", probe.replace("fd00::1/7301", "10.0.0.1/2381"))
