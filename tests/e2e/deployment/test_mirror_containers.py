"""The containers that run a mirror, in the chart and in the static pod, outlast its promotion."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

from chart import render
from cluster import BIN_DIR, ROOT
from deployment.secrets_api import SecretsApi, api
from etcd_front import Front
from mirrors import Mirror
from waiting import wait_until

__all__ = ["api"]

Container = dict[str, Any]


def container_of_chart() -> Container:
    return render()["StatefulSet", "ledger"]["spec"]["template"]["spec"]["containers"][1]


def container_of_static_pod() -> Container:
    pod = yaml.safe_load((ROOT / "deploy/kubeadm-mirror.yaml").read_bytes())
    return pod["spec"]["containers"][1]


@pytest.fixture
def mirror(front: Front, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Mirror]:
    """A mirror whose node runs. Commands start in its folder, as they do in its containers."""
    with Mirror(tmp_path / "mirror") as made:
        monkeypatch.setenv("PATH", str(BIN_DIR), prepend=os.pathsep)
        monkeypatch.chdir(made.folder)
        front.call("kv/put", key=b"k", value=b"v")
        made.prepare(front.url)
        made.node.launch(["paxledgerd"])
        wait_until("the node is ready", lambda: made.http("/readyz"))
        yield made


def start(mirror: Mirror, container: Container) -> None:
    script = container["args"][0].replace("sleep 60", "sleep 0.2")
    mirror.follower.launch([*container["command"], script])


def promote(mirror: Mirror) -> None:
    # The follower compares the keys a while after it has copied them, and a promotion needs that.
    wait_until("the keys have been compared", lambda: mirror.status()["comparison"])
    mirror.run("mirror", "promote", "--yes", "--still", "10ms")


@pytest.mark.parametrize("describe", [container_of_chart, container_of_static_pod])
def test_the_container_ends_only_at_a_signal_or_an_error(mirror: Mirror, describe: Any) -> None:
    container = describe()
    start(mirror, container)
    mirror.wait_for(2)
    assert mirror.follower.stop() == 0
    start(mirror, container)  # This would fail if the first one had left its process behind.
    promote(mirror)

    log = mirror.follower.log_file
    wait_until("it has ended twice", lambda: log.read_text().count("nothing to follow") >= 2)
    assert mirror.follower.running
    assert mirror.follower.stop() == 0

    mirror.config.rename(mirror.folder / "moved.yaml")
    start(mirror, container)
    assert mirror.follower.wait_exit() == 2


def test_the_probe_and_the_users_wait_for_the_first_copy_but_not_after_the_promotion(
    mirror: Mirror, api: SecretsApi
) -> None:
    container = container_of_chart()
    (address,) = re.findall(r'http: "(.+?)"', mirror.config.read_text())
    *shell, script = container["startupProbe"]["exec"]["command"]
    probe = [*shell, script.replace("127.0.0.1:7301", address)]
    (api.secrets / "paxledger").mkdir()
    for file in (mirror.config, mirror.folder / "data/node-1.key"):
        shutil.copy(file, api.secrets / "paxledger")
    add_users = api.command("add-users", MIRROR="true", WAIT_SECONDS=0)

    def exit_codes() -> list[int]:
        return [subprocess.run(each, check=False).returncode for each in (probe, add_users)]

    assert exit_codes() == [1, 1]
    start(mirror, container)
    mirror.wait_for(2)
    assert exit_codes() == [0, 0]
    promote(mirror)
    assert exit_codes() == [0, 0]
    assert mirror.follower.stop() == 0
