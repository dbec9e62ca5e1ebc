"""Credentials as containers mount them, and at forwarded ports."""

import os
import re
import subprocess

import pytest

from cluster import COMMAND
from namespaces import require_namespaces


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


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can act as another user")
def test_only_root_may_let_a_group_read(credentials):
    # The capability lets that user pass the folders of the test.
    user = ["setpriv", "--reuid=1000", "--regid=1000", "--clear-groups"]
    user += ["--inh-caps=+dac_read_search", "--ambient-caps=+dac_read_search"]
    for owner, mode in ((0, 0o444), (0, 0o460), (1000, 0o440)):
        os.chown(credentials, owner, 1000)
        credentials.chmod(mode)
        assert "chmod 600" in put(credentials, wrapper=user).stderr
    os.chown(credentials, 0, 1000)
    assert put(credentials, wrapper=user).returncode == 0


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
