"""Credentials as containers mount them, and at forwarded ports."""

import json
import os
import re
import subprocess

import pytest
import yaml

from cluster import COMMAND
from local_users import as_user, needs_root
from namespaces import require_namespaces

AS_USER = as_user(1000)


def put(credentials, *options, wrapper=()):
    command = [COMMAND, "put", "a", "1", "--credentials", credentials, "--timeout", "20s", *options]
    return subprocess.run([*wrapper, *command], capture_output=True, text=True, timeout=120)


@pytest.fixture
def credentials(make_cluster):
    return make_cluster(1, with_keys=True).start().add_user("app", "--role", "write")


def test_a_read_only_mount_may_have_any_mode(credentials):
    require_namespaces()
    credentials.chmod(0o644)
    assert "chmod 600" in put(credentials).stderr
    script = 'mount --bind -o ro "$0" "$0" && exec "$@"'
    mounted = ["unshare", "--map-root-user", "--mount", "sh", "-c", script, credentials]
    assert put(credentials, wrapper=mounted).returncode == 0


@needs_root
def test_only_root_may_let_a_group_read(credentials):
    for owner, mode in ((0, 0o444), (0, 0o460), (1000, 0o440)):
        os.chown(credentials, owner, 1000)
        credentials.chmod(mode)
        assert "chmod 600" in put(credentials, wrapper=AS_USER).stderr
    os.chown(credentials, 0, 1000)
    assert put(credentials, wrapper=AS_USER).returncode == 0


def test_an_endpoint_may_be_any_node_at_another_address(make_cluster):
    cluster = make_cluster(with_keys=True).start()
    credentials = cluster.add_user("app", "--role", "write")
    credentials.write_text(re.sub(r"127\.0\.0\.1", "127.0.0.9", credentials.read_text()))
    for node in cluster.nodes:
        done = put(credentials, "--endpoint", node.endpoint)
        assert done.returncode == 0, done.stderr

    stranger = make_cluster(1, with_keys=True).start()
    for endpoint in (stranger.node(1).endpoint, f"127.0.0.1:{cluster.take_port()}"):
        assert (
            "no node of the cluster e2e answers" in put(credentials, "--endpoint", endpoint).stderr
        )


@pytest.mark.parametrize("as_json", [False, True])
def test_an_update_keeps_the_secret_the_owner_and_added_settings(make_cluster, as_json):
    cluster = make_cluster(1, with_keys=True).start()
    credentials = cluster.add_user("app", "--role", "write")
    good = yaml.safe_load(credentials.read_text())
    entries = [{"topic": "a: b", "bind": f"tcp://127.0.0.1:{cluster.take_port()}"}]
    outdated = {**good, "cluster": "earlier", "zeromq": entries}
    credentials.write_text(json.dumps(outdated) if as_json else yaml.safe_dump(outdated))
    owner = 1000 if os.geteuid() == 0 else os.geteuid()
    os.chown(credentials, owner, -1)
    assert "paxledger user update" in put(credentials).stderr

    # The nodes come through a pipe, as from `kubectl exec`.
    command = [COMMAND, "user", "update", credentials, "-f", "/dev/stdin"]
    subprocess.run(command, input=cluster.config.read_bytes(), check=True)

    assert yaml.safe_load(credentials.read_text()) == {**good, "zeromq": entries}
    assert (credentials.stat().st_uid, credentials.stat().st_mode & 0o777) == (owner, 0o600)
    assert put(credentials).returncode == 0


@needs_root
def test_an_update_is_refused_if_it_cannot_keep_the_owner(make_cluster):
    cluster = make_cluster(1, with_keys=True).start()
    credentials = cluster.add_user("app", "--role", "write")
    os.chown(credentials, 0, 1000)
    credentials.chmod(0o640)
    credentials.parent.chmod(0o777)
    command = [*AS_USER, COMMAND, "user", "update", credentials, "-f", cluster.config]

    first = subprocess.run(command, capture_output=True, text=True, check=False)
    assert first.returncode == 2 and "belongs to 0:1000" in first.stderr
    assert (credentials.stat().st_uid, credentials.stat().st_mode & 0o777) == (0, 0o640)
    os.chown(credentials, 1000, 1000)
    credentials.chmod(0o600)
    assert subprocess.run(command, capture_output=True, text=True, check=True).stderr == ""


def test_an_update_refuses_other_files_and_clusters_without_users(make_cluster, credentials):
    secured, plain = make_cluster(1, with_keys=True), make_cluster(1)
    before = secured.config.read_bytes(), credentials.read_bytes()
    assert "has no line `secret:`" in secured.command("user", "update", secured.config).stderr
    assert "is not secured" in plain.command("user", "update", credentials).stderr
    assert "no regular file" in secured.command("user", "update", "/dev/null").stderr
    assert (secured.config.read_bytes(), credentials.read_bytes()) == before
