"""`restore` of the snapshots of etcd and of a front. tests/etcd/test_move.py has etcd itself."""

import gzip
import io
import json
import re
import struct
import zipfile

import pytest

import paxledger
from cluster import ROOT
from cluster_fixtures import MakeCluster
from etcd_front import decode
from fronts.test_etcd_database import credentials_of
from typed_input import shell

SAMPLES = ROOT / "tests/releases/etcd-3.5"
SNAPSHOT = gzip.decompress((SAMPLES / "snapshot.db.gz").read_bytes())
KEYS = decode(json.loads(gzip.decompress((SAMPLES / "expected.json.gz").read_bytes())))["kvs"]
ALL = {"key": b"\0", "range_end": b"\0"}


def file_of(cluster, content):
    (cluster.root / "etcd.db").write_bytes(content)
    return cluster.root / "etcd.db"


@pytest.mark.quick
def test_a_snapshot_moves_in_whole(make_cluster, make_front):
    cluster = make_cluster(3, with_keys=True)
    run = cluster.command("restore", file_of(cluster, SNAPSHOT), "--keep-revision")
    assert "283 keys, 4 leases" in run.stdout
    front = make_front(cluster, credentials=credentials_of(cluster, "etcd", "--role", "write"))
    assert front.call("kv/range", **ALL, revision=574)["kvs"] == KEYS
    assert "compacted" in front.refusal("kv/range", **ALL, revision=573)
    leases = [each["ID"] for each in front.call("lease/leases")["leases"]]
    assert len(leases) == 4
    for lease in leases:
        assert front.call("lease/keepalive", ID=lease)["result"]["TTL"] > 0
        front.call("lease/revoke", ID=lease)
    assert front.call("kv/range", **ALL)["kvs"] == [each for each in KEYS if "lease" not in each]
    front.enable_auth()
    assert front.log_in("shop", "example").call("auth/role/get", role="clerk")["perm"]
    assert cluster.command("verify").returncode == 0


@pytest.mark.quick
def test_a_user_moves_out_with_options_even_if_they_are_empty(front):
    """Without that field, etcd 3.5.6 crashes when the password is changed."""
    front.add_user("alice")
    with front.stream("maintenance/snapshot") as pieces:
        snapshot = b"".join(each["blob"] for each in pieces)
    assert re.search(rb"\n\x05alice\x12<.{60}\x1a\x05alice\x22\x00", snapshot, re.S)


def test_the_history_begins_with_what_etcd_had(make_cluster):
    cluster = make_cluster(1)
    cluster.json("restore", file_of(cluster, SNAPSHOT), "--keep-revision")
    old = max((each for each in KEYS if "lease" not in each), key=lambda each: each["version"])
    with paxledger.Client(cluster.config) as db:
        assert "refused" not in {each.kind for block in db.chain() for each in block.operations}
        assert db.put(old["key"], "new") == 575
        for _ in range(8):  # so that the history goes into files
            db.put_many({f"more/{number}": "" for number in range(40_000)})
        db.delete_prefix("more/")
    cluster.json("down")
    cluster.json("up")
    with paxledger.Client(cluster.config) as db:
        assert [(each.revision, each.version, each.created) for each in db.history(old["key"])] == [
            (575, old["version"] + 1, old["create_revision"]),
            (old["mod_revision"], old["version"], old["create_revision"]),
        ]
        assert db.get(old["key"], revision=574) == old["value"]
        with pytest.raises(paxledger.Pruned):
            db.get(old["key"], revision=573)
        cluster.json("undo", 575, "--yes")
        assert db.get(old["key"]) == old["value"]
    assert cluster.command("verify").returncode == 0


def test_an_undo_takes_a_key_from_the_snapshot_and_never_deletes_a_moved_one(make_cluster):
    cluster = make_cluster(1)
    file = file_of(cluster, SNAPSHOT)
    cluster.json("restore", file)
    old = max((each for each in KEYS if "lease" not in each), key=lambda each: each["version"])
    with paxledger.Client(cluster.config) as db:
        with pytest.raises(paxledger.Pruned):
            db.undo(key=old["key"], since=0)
        db.delete(old["key"])
        cluster.json("undo", "--key", old["key"].decode(), "--backup", file, "--yes")
        assert db[old["key"]] == old["value"]


def test_an_undo_tells_new_keys_from_restored_ones_after_a_compaction(make_cluster, make_front):
    old, cluster = make_cluster(1).start(), make_cluster(1)
    make_front(old).call("kv/put", key=b"restored", value=b"v")
    assert len(old.json("diff", "--since", "1h")["changes"]) == 1  # A front's start is no restore.
    old.json("backup", old.root / "saved")
    cluster.json("restore", old.root / "saved")
    with paxledger.Client(cluster.config) as db:
        db.put("busy", "1")
        db.put("busy", "2")
        make_front(cluster).call("kv/compaction", revision=db.put("new", ""))
        with pytest.raises(paxledger.Pruned):
            db.undo(key="restored")
        db.undo(key="new")
        assert [entry.key for entry in db.scan()] == ["busy", "restored"]


def test_moved_keys_are_audited_backed_up_and_pruned_as_any(make_cluster, make_front):
    cluster = make_cluster(1)
    cluster.json("restore", file_of(cluster, SNAPSHOT), "--keep-revision")
    front = make_front(cluster)
    front.call("kv/deleterange", **ALL)
    shell(cluster.root, "paxledger export all.jsonl && paxledger verify all.jsonl")
    shell(cluster.root, "paxledger backup --history saved && paxledger verify saved")
    shell(cluster.root, "paxledger prune --before 574 --yes && paxledger restart")
    assert front.call("kv/range", **ALL, revision=574)["kvs"] == KEYS
    assert make_cluster(1).json("restore", cluster.root / "saved", "--at", 574)["keys"] == 283


@pytest.mark.parametrize(
    ("command", "revisions"),
    [
        ("head -c -32 etcd.db | paxledger restore - --keep-revision", [574]),
        ("paxledger restore etcd.db", range(10**12, 10**15)),
        ("paxledger restore --bump-revision etcd.db", range(10**12, 10**15)),
    ],
)
def test_the_revision_is_bumped_unless_it_is_kept(make_cluster, make_front, command, revisions):
    cluster = make_cluster(1)
    file_of(cluster, SNAPSHOT)
    shell(cluster.root, command)
    found = make_front(cluster).call("kv/range", **ALL)
    assert found["kvs"] == KEYS and found["header"]["revision"] in revisions


def with_loop():
    content = bytearray(SNAPSHOT[:-32])
    for page, at in enumerate(range(0, len(content), 4096)):
        if struct.unpack_from("<QH", content, at) == (page, 1):
            struct.pack_into("<Q", content, at + 24, page)
    return content


def with_reserved_key():
    key = max((each["key"] for each in KEYS), key=len)
    return SNAPSHOT[:-32].replace(key, b"\xffpaxledger/".ljust(len(key)))


class Pipe(io.BytesIO):
    """A writer that cannot seek puts the sizes behind the data, as k3s does."""

    def seek(self, *_: int) -> int:
        raise OSError


def zipped(*contents: bytes, method: int = zipfile.ZIP_DEFLATED) -> bytes:
    pipe = Pipe()
    with zipfile.ZipFile(pipe, "w", method) as archive:
        for number, content in enumerate(contents):
            archive.writestr(f"etcd-snapshot-{number}", content)
    return pipe.getvalue()


FLAGS, METHOD, CHECKSUM, SIZE = 8, 10, 16, 24  # places in the central header of a zip archive


def with_field(archive: bytes, place: int, value: bytes) -> bytes:
    at = archive.rindex(b"PK\x01\x02") + place
    return archive[:at] + value + archive[at + len(value) :]


def test_keys_return_from_a_zipped_snapshot_that_no_cluster_could_hold(
    make_cluster: MakeCluster,
) -> None:
    cluster = make_cluster(1).start()
    key = min(
        each["key"]
        for each in KEYS
        if "lease" not in each and each["key"].replace(b"/", b"").isalnum()
    )
    for method in (zipfile.ZIP_DEFLATED, zipfile.ZIP_STORED):
        archive = file_of(cluster, zipped(with_reserved_key(), method=method))
        plan = cluster.json("undo", "--key", key.decode(), "--backup", archive, "--dry-run")
        assert plan["returning"] == 1


def test_a_bad_snapshot_writes_nothing(make_cluster):
    cluster = make_cluster(1)
    configuration = cluster.config.read_text()
    for content, said in [
        (SNAPSHOT[:100], "truncated"),
        (SNAPSHOT[:16384], "truncated"),
        (SNAPSHOT[:-1], "truncated"),
        (SNAPSHOT[:-32] + bytes(32), "hash at its end is wrong"),
        (with_loop(), "form a loop"),
        (with_reserved_key(), "reserved prefix"),
        (gzip.compress(SNAPSHOT), "zcat"),
        (zipped(with_reserved_key()), "reserved prefix"),
        (zipped(SNAPSHOT)[:-100], "cut off or damaged"),
        (zipped(SNAPSHOT)[:2000] + zipped(SNAPSHOT)[2100:], "cut off or damaged"),
        (zipped(SNAPSHOT, SNAPSHOT), "several files"),
        (with_field(zipped(SNAPSHOT), METHOD, b"\x62\0"), "rare compression"),  # PPMd
        (with_field(zipped(SNAPSHOT), FLAGS, b"\x09\0"), "with a password"),
        (with_field(zipped(SNAPSHOT), CHECKSUM, bytes(4)), "cut off or damaged"),
        (with_field(zipped(SNAPSHOT), SIZE, b"\x01\0\0\0"), "cut off or damaged"),
        (zipped(b"a letter"), "not a snapshot of etcd"),
    ]:
        run = cluster.command("restore", file_of(cluster, content))
        assert run.returncode != 0 and said in run.stderr
        assert not cluster.data_dir.exists() and cluster.config.read_text() == configuration


def test_the_snapshot_of_a_front_restores_as_a_backup(make_cluster, make_front):
    cluster = make_cluster(1, with_keys=True).start()
    user = credentials_of(cluster, "etcd", "--role", "write")
    front = make_front(cluster, "--bcrypt-cost=4", credentials=user)
    values = {b"k/%05d" % number: bytes(number % 7 * 100) for number in range(20_000)}
    with paxledger.Client(cluster.config) as db:
        db.put_many(values)
        db.put("large", values.setdefault(b"large", bytes(2**21)))
        db.put("brief", values.setdefault(b"brief", b""), ttl=600)
    front.call("lock/lock", name=b"held")
    with front.enable_auth().stream("maintenance/snapshot") as pieces:
        content = b"".join(each["blob"] for each in pieces)
    front.stop()
    cluster.stop()
    cluster.node(1).wipe()
    assert cluster.json("restore", file_of(cluster, content))["leased_keys_left_out"] == 1
    credentials_of(cluster, "etcd", "--role", "write")
    front.start()
    found = front.log_in("root").call("kv/range", **ALL)["kvs"]
    assert {each["key"]: each.get("value", b"") for each in found} == values
    assert min(each["mod_revision"] for each in found) > 10**12


def test_a_snapshot_above_the_data_limit_writes_nothing(front, make_cluster):
    front.call("kv/put", key=b"k", value=bytes(1_200_000))
    with front.stream("maintenance/snapshot") as pieces:
        content = b"".join(each["blob"] for each in pieces)
    unmarked = content[:-32].replace(b"paxledger/snapshot/1", bytes(20))
    small = make_cluster(1, settings="limits: {data_bytes: 1MiB}\n")
    assert "needs 2 MiB" in small.command("restore", file_of(small, unmarked)).stderr
    assert not small.data_dir.exists()


def test_the_stored_snapshot_of_a_front_restores(make_cluster, make_front):
    cluster = make_cluster(1)
    file = file_of(cluster, gzip.decompress((SAMPLES.parent / "format-5/front.db.gz").read_bytes()))
    assert "has etcd's authentication on" in cluster.command("restore", file).stderr
    assert not cluster.data_dir.exists()
    cluster.json("restore", file, "--insecure")
    assert make_front(cluster).log_in("root").call("kv/range", key=b"k")["kvs"][0]["value"] == b"v"
