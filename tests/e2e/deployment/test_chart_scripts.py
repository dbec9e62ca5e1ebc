"""The init containers of the chart never found a second cluster, and never replace a key."""

import shutil
import subprocess

from deployment.secrets_api import api

__all__ = ["api"]


def founders(root):
    """The nodes that may vote at once. This removes their marks, as their start would."""
    marks = sorted(root.glob("paxledger-*/data/*.never-started"))
    for mark in marks:
        mark.unlink()
        mark.with_suffix("").mkdir()
    return [int(mark.stem[-1]) for mark in marks]


def test_an_interrupted_founding_continues_and_a_lost_volume_never_founds(api, tmp_path):
    assert "for all 3 pods to start" in api.prepare(1, 2, code=1, WAIT_SECONDS=0)
    early = api.entries()
    assert set(early) == {"node-1.key", "node-2.key"}
    shutil.rmtree(tmp_path / "paxledger-2")
    api.prepare(1, 2, 3)
    founded = api.entries()
    assert founders(tmp_path) == [1, 3] and early.items() < founded.items()

    for node in (1, 2, 3):
        shutil.rmtree(tmp_path / f"paxledger-{node}")
    assert "was founded with 3" in api.prepare(1, 5, code=1, SIZE=5)
    api.prepare(1, 2, 3)
    assert founders(tmp_path) == [] and api.entries() == founded


def test_kept_volumes_fill_a_lost_secret_and_prevent_a_founding(api, tmp_path):
    api.prepare(1, 2, 3, SETTINGS="history: 30d")
    founded = api.entries()
    assert founders(tmp_path) == [1, 2, 3]
    shutil.rmtree(api.secrets / "paxledger")
    api.prepare(1, 2, 3)
    assert api.entries() == founded

    (api.secrets / "paxledger").rename(tmp_path / "copy")
    shutil.rmtree(tmp_path / "paxledger-1")
    api.prepare(1, code=1, WAIT_SECONDS=0)
    api.prepare(2, 3)
    assert "has the key of node 1" in api.prepare(1, code=1)
    assert api.entries()["cluster.yaml"] == founded["cluster.yaml"]
    shutil.copytree(tmp_path / "copy", api.secrets / "paxledger", dirs_exist_ok=True)
    api.prepare(1)
    assert founders(tmp_path) == []


def test_a_used_volume_needs_no_api_server_and_refuses_another_cluster(api, tmp_path):
    assert "kubernetes-found" in api.prepare(1, code=1, FOUND="false", WAIT_SECONDS=0)
    assert not list(api.secrets.iterdir())
    api.prepare(1, SIZE=1)
    file = tmp_path / "paxledger-1/cluster.yaml"
    before = file.read_text()
    (api.secrets / "paxledger/cluster.yaml").write_text("cluster: other\n")
    assert "but the Secret paxledger to other" in api.prepare(1, code=1, SIZE=1)
    api.shutdown()
    api.server_close()
    assert "starts from its volume" in api.prepare(1, SIZE=1)
    assert file.read_text() == before


def test_a_user_is_added_again_only_if_nobody_got_its_credentials(api, make_cluster):
    cluster = make_cluster(1, with_keys=True).start()
    (api.secrets / "paxledger").mkdir()
    for file in (cluster.config, cluster.data_dir / "node-1.key"):
        shutil.copy(file, api.secrets / "paxledger")
    prefix = '-é "$a\\'

    def add(role, code):
        command = [*api.command("add-users"), "app", "user-app", role, prefix]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        assert done.returncode == code, done.stderr
        return done.stderr

    api.unwritable.add("user-app")
    assert "answered 503" in add("write", 1)
    api.unwritable.clear()
    add("write", 0)
    stored, users = api.entries("user-app"), cluster.json("user", "list")
    add("write", 0)
    assert "the role admin" in add("admin", 1)
    assert api.entries("user-app") == stored
    shutil.rmtree(api.secrets / "user-app")
    assert "does not have its credentials" in add("write", 1)
    assert cluster.json("user", "list") == users


def test_a_user_that_leaves_the_values_is_revoked_and_returns_with_a_new_key(api, make_cluster):
    cluster = make_cluster(1, with_keys=True).start()
    (api.secrets / "paxledger").mkdir()
    for file in (cluster.config, cluster.data_dir / "node-1.key"):
        shutil.copy(file, api.secrets / "paxledger")
    cluster.add_user("by-hand", "--role=read")
    app = ["app", "paxledger-user-app", "write", ""]
    front = ["zeromq", "paxledger-zeromq", "write", ""]

    def provide(*arguments):
        subprocess.run([*api.command("add-users"), *arguments], check=True)
        return {user["name"]: user["key"] for user in cluster.json("user", "list")["users"]}

    first = provide(*app, *front)
    # An earlier release of the chart has kept no record.
    shutil.rmtree(api.secrets / "paxledger-users")
    assert provide(*app, *front) == first
    assert provide().keys() == provide().keys() == {"by-hand", "zeromq"}
    again = provide(*app)
    assert again["app"] != first["app"] and provide(*app) == again
    assert "app" not in provide()
