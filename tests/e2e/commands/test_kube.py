"""The commands below `kube`, without Kubernetes. tests/etcd/test_incidents.py has the real one."""

import shlex
import signal
import subprocess

import pytest

from cluster import COMMAND
from cluster_fixtures import MakeCluster
from kube_objects import stored, terminating

QUICKLY = ("--settle", "1ms")
SETTINGS = "/registry/configmaps/shop/settings"


@pytest.fixture
def shop(make_cluster):
    """After revision 4, a ConfigMap is changed, and a Secret of each of two teams is deleted."""
    cluster = make_cluster(1).start()
    for each in (
        stored("Namespace", "shop"),
        stored("ConfigMap", "settings", "shop", data={"mode": "safe"}),
        stored("Secret", "db", "shop", data={"password": "aHVudGVyMg=="}),
        stored("Secret", "leaked", "team"),
        stored("ConfigMap", "settings", "shop", data={"mode": "fast\x1b"}),
        stored("ConfigMap", "settings", "shop", data={"mode": "fast\x1b"}, status=1),
        stored("Lease", "leader", "shop"),
    ):
        cluster.json("put", *each)
    cluster.json("delete", "--prefix", "/registry/secrets/")
    return cluster


def kube(cluster, line, code=0, **options):
    done = cluster.command("kube", *line.split(), **options)
    assert done.returncode == code, done
    return done.stdout + done.stderr


def planned(cluster, line):
    return [
        (each["action"], each["name"])
        for each in cluster.json("kube", *line.split(), *QUICKLY, "--dry-run")["objects"]
    ]


@pytest.mark.quick
def test_undelete_asks_writes_one_namespace_and_can_be_repeated(shop):
    line = "undelete -n shop --since 10m --settle 1ms"
    assert "1 object returns. Nothing else changes. Continue?" in kube(
        shop, line, 6, input_text="n\n"
    )
    assert "undeleted: 1 object is back (revision 9)" in kube(shop, line, input_text="y\n")
    assert "Nothing to undelete" in kube(shop, line)
    assert [each["key"] for each in shop.json("diff", "--since", 8)["changes"]] == [
        "/registry/secrets/shop/db"
    ]


@pytest.mark.parametrize("source", ["--since 3", "--backup {file}"])
def test_the_routes_of_openshift_are_named_with_a_command_that_works(
    make_cluster: MakeCluster, source: str
) -> None:
    cluster = make_cluster(1).start()
    route = stored("Route", "web", "shop", prefix="/openshift.io")
    namespace = stored("Namespace", "shop", prefix="/kubernetes.io")
    for each in (stored("Namespace", "kube-system", prefix="/kubernetes.io"), namespace, route):
        cluster.json("put", *each)
    file = cluster.root / "before.backup"
    cluster.json("backup", file)
    for key, _ in (route, namespace):
        cluster.json("delete", key)
    line = f"undelete -n shop {source.format(file=file)} --etcd-prefix /kubernetes.io --yes"
    (note,) = cluster.json("kube", *line.split(), *QUICKLY)["notes"]
    assert [each["key"] for each in note["objects"]] == [route[0]]
    (command,) = note["commands"]
    words = shlex.split(command)
    assert cluster.json(*words[1 : words.index("-f")], *QUICKLY, "--yes")["back"] == 1
    assert cluster.json("get", route[0])["value"] == route[1]


def test_undo_takes_what_is_chosen(shop):
    assert planned(shop, "undo -n shop --since 4 --only deleted") == [("restore", "db")]
    for choice in ("--only changed", "--exclude secrets", "--exclude shop/secret/d*", "--until 7"):
        assert planned(shop, f"undo -n shop --since 4 {choice}") == [("revert", "settings")]
    assert "+   mode: safe" in kube(shop, "undo cm/settings -n shop --settle 1ms --yes")
    (item,) = shop.json("kube", "get", "cm", "-n", "shop", "--full")["items"]
    assert (item["data"], item["status"]) == ({"mode": "safe"}, 1)


def test_changes_leave_out_leases_and_status(shop):
    def listed(*options):
        return [
            (each["change"], each["name"])
            for each in shop.json("kube", "changes", "--since", 4, *options)["changes"]
        ]

    assert listed("-n", "shop") == [("deleted", "db"), ("changed", "settings")]
    assert listed("-A", "--only", "deleted") == [("deleted", "db"), ("deleted", "leaked")]
    assert listed("cm,leases", "-A", "--status", "--limit", 2) == [
        ("created", "leader"),
        ("status", "settings"),
    ]


def test_secrets_are_hidden_and_encrypted_values_are_named(shop):
    for line in ("history -n shop", "get -n shop --at 7 -o yaml", "get -n shop --at 7 -o json"):
        said = kube(shop, line)
        assert "aHVudGVyMg" not in said and "\x1b" not in said
        assert "aHVudGVyMg" in kube(shop, f"{line} --show-secrets")
    shop.json("put", "/registry/secrets/shop/db", "k8s:enc:aescbc:v1:first:bytes")
    assert "encrypted with key first" in kube(shop, "history secret/db -n shop")
    assert "secret/db: it is encrypted" in kube(shop, "get -n shop", 6)


def test_bad_input_is_named_and_changes_nothing(shop):
    shop.json("put", "/registry/configmaps/shop/broken", "{")
    shop.json("delete", "/registry/configmaps/shop/broken")
    last = shop.json("scan", "--count")["revision"]
    for line, code, message in (
        ("undelete secrts -n shop --since 4", 2, "Did you mean 'secrets'"),
        ("undelete -n shpo --since 4", 1, "unknown namespace 'shpo'"),
        ("undelete cm/typo -n shop --since 4", 1, "configmap/typo does not exist"),
        ("undelete cm/broken -n shop --since 4", 3, "cannot be decoded"),
        ("undelete secret/db -A --since 4", 2, "needs its namespace"),
        ("undelete -A --since 4 --etcd-prefix /other", 1, "no Kubernetes under /other/"),
        ("undelete -n shop --since 2999-01-01T00:00Z", 6, "in the future"),
        ("undelete -n shop", 2, "--since"),
        ("undelete --since 4", 2, "select objects"),
        ("undelete -n shop --since 4 --no-wait --exclude secret/bd", 2, "excludes nothing"),
        ("undelete shop --since 4", 2, "use -n shop"),
        ("undelete -n shop --context live", 2, "reads no kubeconfig"),
        ("undelete -n shop --kubeconfig live", 2, "reads no kubeconfig"),
        ("undo -n shop", 2, "name an object"),
        ("undo secret/db -n shop", 1, "kube undelete"),
    ):
        assert message in kube(shop, f"{line} --yes", code), line
    line = "undelete -n shop --since 4 --no-wait --exclude secret/bd --dry-run"
    assert "excludes nothing" in kube(shop, line, 2)
    assert shop.json("diff", "--since", last)["changes"] == []


def test_an_empty_answer_says_where_to_look(shop):
    assert "--at 7 shows it" in kube(shop, "get secret/db -n shop", 1)
    shop.json("put", *stored("Namespace", "default"))
    assert "'default'" in kube(shop, "undelete cm --since 10m")
    assert "in namespace 'default'" in kube(shop, "history deploy/web", 1)
    shop.json("delete", "/registry/namespaces/shop")
    assert "use --since 9" in kube(shop, "undelete -n shop --since 10", 1)
    lost = subprocess.run(
        [COMMAND, "kube", "changes"], cwd=shop.root / "data", capture_output=True, check=False
    )
    assert b"reads no kubeconfig" in lost.stderr


def test_an_interrupted_undelete_says_how_to_continue(shop):
    line = "undelete -A --since 4 --exclude secret/leaked --no-wait --yes"
    command = ["env", "--default-signal=INT", COMMAND, "kube", *line.split(), "--settle", "30s"]
    with subprocess.Popen(command, cwd=shop.root, stderr=subprocess.PIPE, text=True) as process:
        assert any("watching" in each for each in process.stderr)
        process.send_signal(signal.SIGINT)
        said = process.stderr.read()
    assert process.returncode == -signal.SIGINT
    assert "up to revision 9" in said and "again with --since 4" in said
    assert "Nothing to undelete" in kube(shop, line)


def test_a_backup_has_what_is_pruned(shop, tmp_path):
    file = tmp_path / "backup"
    shop.json("backup", "--history", file)
    shop.json("prune", "--before", "now", "--yes")
    for line in ("undelete --since 4", "undo --since 4", "changes --since 4", "get --at 4"):
        assert "pruned" in kube(shop, f"{line} -n shop", 6)
    assert "mode: safe" in kube(shop, f"get cm/settings -n shop --backup {file} --at 4")
    from_backup = f"-n shop --backup {file} --since 4 --settle 1ms --yes"
    assert "undeleted: 1 object" in kube(shop, f"undelete {from_backup}")
    assert "undone: 1 object" in kube(shop, f"undo {from_backup}")
    assert "safe" in shop.json("get", SETTINGS)["value"]


def test_the_plugin_finds_an_object_outside_namespaces_under_another_prefix(shop, tmp_path):
    key, value = stored("ClusterRole", "system:reader", prefix="/clusters/b")
    shop.json("put", key, value)
    shop.json("delete", key)
    plugin = tmp_path / "kubectl-paxledger"
    plugin.symlink_to(COMMAND.with_name(plugin.name))
    line = "undelete clusterroles --since 1h --etcd-prefix /clusters/b --yes".split()
    subprocess.run([plugin, *line, *QUICKLY], cwd=shop.root, check=True)
    assert shop.json("get", key)["value"] == value


def test_a_moment_within_a_deletion_is_not_a_success(shop, tmp_path):
    file = tmp_path / "backup"
    shop.json("put", *terminating(stored("Namespace", "shop")))
    shop.json("delete", SETTINGS)
    shop.json("backup", file)
    shop.json("delete", "/registry/namespaces/shop")
    for verb in ("undelete", "undo"):
        line = f"{verb} -n shop --settle 1ms --yes"
        assert "began earlier; use --since 8" in kube(shop, f"{line} --since 10", 3)
        assert "a backup from before that" in kube(shop, f"{line} --backup {file}", 3)
    assert "2 objects are back" in kube(shop, "undelete -n shop --since 8 --settle 1ms --yes")


def test_the_past_before_a_restore_is_unknown(shop, make_cluster, tmp_path):
    shop.json("backup", tmp_path / "backup")
    restored = make_cluster(1)
    restored.json("restore", tmp_path / "backup")
    end = restored.json("put", *stored("ConfigMap", "new", "shop"))["revision"] - 1
    for line in (
        f"get --at {end - 1}",
        f"get ns/shop --at {end - 1}",
        f"undo --since {end - 1}",
        f"undelete --since {end - 1}",
        "undo cm/settings",
    ):
        assert "a restore wrote them later" in kube(restored, f"{line} -n shop", 6), line
    assert "name: settings" in kube(restored, f"get -n shop --at {end}")
    assert "since it was created" in kube(restored, "undo cm/new -n shop", 3)


def test_a_reader_can_plan_and_only_a_writer_can_undelete(make_cluster):
    cluster = make_cluster(1, with_keys=True).start()
    cluster.json("put", *stored("Namespace", "shop"))
    cluster.json("put", *stored("ConfigMap", "settings", "shop"))
    cluster.json("delete", SETTINGS)

    def undelete_as(user, role, prefix):
        file = cluster.add_user(user, "--role", role, "--prefix", prefix)
        line = "kube undelete -n shop --since 1h --settle 1ms --yes".split()
        return subprocess.run(
            [COMMAND, "-f", file, *line], capture_output=True, text=True, check=False
        )

    part = undelete_as("part", "write", "/registry/configmaps/")
    reader = undelete_as("reader", "read", "/registry/")
    writer = undelete_as("writer", "write", "/registry/")
    assert part.returncode == reader.returncode != 0
    assert not part.stdout and "+ configmap/settings" in reader.stdout
    assert writer.returncode == 0 and "1 object is back" in writer.stdout
    assert "nothing was written" in reader.stderr and "gone back" not in reader.stderr
