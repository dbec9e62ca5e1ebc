"""An undo does not harm a real etcd, guesses no time, and outlasts a restore."""

from __future__ import annotations

import contextlib
import datetime
import io
import json
import shutil
import time
import zipfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from cluster import COMMAND
from console import Console
from etcd_stores import EtcdStore
from kube_objects import stored
from mirrored_etcd import allow_undo, save_snapshot
from mirrors import Mirror
from outside import installed, run
from steady_client import SteadyClient, Use

MIB = 1 << 20
USAGE, REFUSED, OTHER = 2, 6, 8
UNDO = ("undo", "--prefix", "config/", "--into-etcd")
UNDELETE = ("kube", "undelete", "-n", "shop", "--into-etcd", "--no-wait", "--settle", "1ms")
SHOP = dict([stored("Namespace", "shop"), stored("Secret", "database", "shop")])
SYSTEM = dict([stored("Namespace", "kube-system")])


class Site:
    """One member of etcd, and a mirror that does not run yet."""

    def __init__(self, folder: Path, stack: contextlib.ExitStack, *flags: str) -> None:
        self.folder = folder
        self.etcd = stack.enter_context(EtcdStore(installed("bin/etcd"), folder, 1, *flags)).nodes[
            0
        ]
        self.mirror = stack.enter_context(Mirror(folder / "mirror"))

    def revision(self) -> int:
        return self.etcd.call("kv/range", key=b"any")["header"]["revision"]

    def put(self, values: dict[str, str]) -> int:
        for key, value in values.items():
            self.etcd.call("kv/put", key=key.encode(), value=value.encode())
        return self.revision()

    def delete(self, *keys: str) -> int:
        """A key that ends with a slash is a prefix."""
        for key in keys:
            end = {"range_end": key[:-1].encode() + b"0"} if key.endswith("/") else {}
            self.etcd.call("kv/deleterange", key=key.encode(), **end)
        return self.revision()

    def keys(self, prefix: str = "config/") -> list[str]:
        end = prefix[:-1].encode() + b"0"
        found = self.etcd.call("kv/range", key=prefix.encode(), range_end=end, keys_only=True)
        return [each["key"].decode() for each in found.get("kvs", [])]

    def alarms(self) -> list[Any]:
        return self.etcd.call("maintenance/alarm").get("alarms", [])

    def follow(self, since: str = "now") -> None:
        if not self.mirror.config.exists():
            self.mirror.prepare(self.etcd.url, "--since", since)
        self.mirror.run("up")
        self.mirror.wait_for(self.revision())

    def refusal(self, *arguments: object, code: int) -> str:
        before = self.revision()
        said = self.mirror.run(*arguments, code=code)
        assert self.revision() == before
        return said


@pytest.fixture
def stack() -> Iterator[contextlib.ExitStack]:
    with contextlib.ExitStack() as stack:
        yield stack


def now() -> str:
    return datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")


# --- the quota


@pytest.mark.parametrize("size", [1300, 2100, 300_000])
def test_undos_are_refused_before_they_fill_etcd(
    tmp_path: Path, stack: contextlib.ExitStack, size: int
) -> None:
    site = Site(tmp_path, stack, f"--quota-backend-bytes={16 * MIB}")
    values = {f"config/{number}": "x" * size for number in range(min(600, MIB // size))}
    since = site.put(values)
    site.follow()
    for _ in range(30):
        before = site.delete("config/")
        result = json.loads(
            site.mirror.run(*UNDO, "--since", since, "--yes", "-o", "json", code=None).splitlines()[
                0
            ]
        )
        site.put({"other": "A client of etcd can still write."})
        if "error" in result:
            break
        assert len(site.keys()) == len(values)
    assert "too near its quota" in str(result) and site.revision() == before + 1
    assert site.alarms() == []
    assert int(site.etcd.call("maintenance/status")["dbSize"]) > 8 * MIB

    site.mirror.wait_for(site.revision())
    site.etcd.call("kv/compaction", revision=site.revision(), physical=True)
    site.etcd.call("maintenance/defragment")
    assert site.mirror.json(*UNDO, "--since", since, "--yes")["written"] == len(values)


def test_a_steady_client_notices_nothing_of_large_undos(
    tmp_path: Path, stack: contextlib.ExitStack
) -> None:
    site = Site(tmp_path, stack, f"--quota-backend-bytes={48 * MIB}")
    since = site.put({f"config/{number}": "x" * 400_000 for number in range(40)})
    site.follow()
    with SteadyClient([site.etcd], Use(database_bytes=32 * MIB, watches=1)):
        site.delete("config/")
        assert site.mirror.json(*UNDO, "--since", since, "--yes")["written"] == 40
        site.delete("config/")
        assert site.mirror.json(*UNDO, "--since", since, "--yes", code=OTHER)["written"] == 0


def test_objects_and_the_console_respect_the_quota(
    tmp_path: Path, stack: contextlib.ExitStack
) -> None:
    site = Site(tmp_path, stack)
    since = site.put(SYSTEM | SHOP | {"config/a": "a"})
    site.follow()
    last = site.delete(*SHOP, "config/a")
    small = ("--etcd-quota", "10KiB")
    said = site.refusal(*UNDELETE, "--since", since, *small, "--yes", code=OTHER)
    assert "too near its quota" in said and "nothing was written" in said
    with contextlib.closing(Console(site.mirror, "--into-etcd", *small)) as console:
        allow_undo(console)
        for prefix in (b"config/", b"/registry/"):
            plan = console.order("plan", prefix=prefix.hex(), since=since)
            assert "too near its quota" in str(plan["notes"])
            assert "nothing was written" in console.undo(plan["plan"], [0])["error"]
    assert site.revision() == last


def test_an_etcd_that_hides_its_quota_gets_a_warning(tmp_path: Path) -> None:
    with EtcdStore(installed("3.5/bin/etcd"), tmp_path, 1) as store:
        (etcd,) = store.servers
        etcd.call("kv/put", key=b"config/a")
        line = (COMMAND, *UNDO, "--backup", save_snapshot(etcd, tmp_path), "--from", etcd.url, "-y")
        for options, warns in (((), True), (("--etcd-quota", "2GiB"), False)):
            etcd.call("kv/deleterange", key=b"config/a")
            result = json.loads(run(*line, *options, "-o", "json", cwd=tmp_path))
            assert ("does not report its quota" in str(result["warnings"])) == warns
            assert result["written"] == 1


def test_a_full_etcd_is_told_apart_from_an_applied_write(
    tmp_path: Path, stack: contextlib.ExitStack
) -> None:
    """With a wrong --etcd-quota, only etcd stops the undo, perhaps after it has applied a step."""
    (tmp_path / "full").mkdir()
    full = Site(tmp_path / "full", stack)
    # etcd notices its size only every 100 ms, so this is several times each quota.
    full.put({f"config/{number}": "x" * 300_000 for number in range(200)})
    snapshot = save_snapshot(full.etcd, tmp_path)
    for mebibytes in range(5, 13):
        (tmp_path / str(mebibytes)).mkdir()
        with contextlib.ExitStack() as own:
            site = Site(tmp_path / str(mebibytes), own, f"--quota-backend-bytes={mebibytes * MIB}")
            line = (*UNDO, "--backup", snapshot, "--from", site.etcd.url, "--yes")
            result = site.mirror.json(*line, "--etcd-quota", "1GiB", code=OTHER)
            assert result["written"] == len(site.keys()) and "NOSPACE" in str(result)
            assert "etcdctl alarm disarm" in site.refusal(*line, code=OTHER)


# --- unknown times


def test_a_time_within_an_outage_gives_a_warning(
    tmp_path: Path, stack: contextlib.ExitStack
) -> None:
    site = Site(tmp_path, stack)
    before = site.put(SYSTEM | SHOP | {"config/a": "old"})
    site.follow()
    site.mirror.run("down")
    good = site.put({"config/a": "a good change"})
    time.sleep(7)
    moment = now()
    last = site.delete("config/a", *SHOP)
    site.follow()

    unknown = f"unknown for revisions {before + 1} to {last}"
    for command in (UNDO, UNDELETE):
        (warning,) = site.mirror.json(*command, "--since", moment, "--dry-run")["warnings"]
        assert unknown in warning and f"activity --since {before} --until {last}" in warning
        assert unknown in str(
            site.mirror.json(*command, "--since", before, "--dry-run")["warnings"]
        )
    assert unknown in str(site.mirror.json("diff", "--since", moment)["warnings"])
    bursts = site.mirror.json("activity", "config/")["bursts"]
    assert [(each["since"], each["times_unknown"]) for each in bursts] == [
        (good, True),
        (before, True),
    ]
    with contextlib.closing(Console(site.mirror)) as console:
        for prefix in (b"config/", b"/registry/"):
            assert unknown in str(console.order("plan", prefix=prefix.hex(), since=before)["notes"])

    moment = now()
    site.put({"config/a": "later"})
    assert site.mirror.json(*UNDO, "--since", moment, "--dry-run")["warnings"] == []


def test_an_outage_is_found_far_from_both_ends_of_a_period(
    tmp_path: Path, stack: contextlib.ExitStack
) -> None:
    site = Site(tmp_path, stack)
    since = site.put({"config/a": "old"})
    site.follow()
    ballast = {f"other/{number}": "x" * 500_000 for number in range(40)}
    time.sleep(3)
    site.mirror.wait_for(site.put(ballast))
    site.mirror.run("down")
    missed = site.delete("config/a")
    time.sleep(7)
    site.follow()
    site.put(ballast)
    (warning,) = site.mirror.json(*UNDO, "--since", since, "--dry-run")["warnings"]
    assert f"unknown for revision {missed}," in warning


def test_a_mistake_from_before_the_start_needs_a_revision(
    tmp_path: Path, stack: contextlib.ExitStack
) -> None:
    site = Site(tmp_path, stack)
    good = site.put(SYSTEM | SHOP | {"config/a": "a", "config/b": "b"})
    site.delete("config/", *SHOP)
    site.follow(since="recent")

    said = site.refusal(*UNDO, "--since", "10m", "--yes", code=REFUSED)
    assert f"--since {good}: 2 deleted in config/" in said and "Name a revision" in said
    said = site.refusal(*UNDELETE, "--since", "10m", "--yes", code=REFUSED)
    assert (
        f"--since {good + 1}: 2 deleted in namespace shop (namespace/shop, secret/database)" in said
    )
    assert site.mirror.run("activity", "-n", "shop").splitlines()[1].split()[:2] == ["unknown"] * 2
    with contextlib.closing(Console(site.mirror, "--into-etcd")) as console:
        allow_undo(console)
        earlier = int(time.time() - 600) * 1000
        assert "Name a revision" in console.order("moment", time=earlier, for_plan=True)["error"]
        bursts = console.order("activity", span_ms=600_000, prefix=b"config/".hex())["bursts"]
        (burst,) = [each for each in bursts if each["deleted"] and each["times_unknown"]]
        assert console.undo(console.order("plan", **burst)["plan"], [0, 1])["count"] == 2
    assert site.mirror.json(*UNDELETE, "--since", good + 1, "--yes")["back"] == 2


def test_no_list_gives_the_time_of_the_copy_for_that_of_a_change(
    tmp_path: Path, stack: contextlib.ExitStack
) -> None:
    site = Site(tmp_path, stack)
    copied = site.put({"config/a": "first"})
    site.etcd.call("kv/compaction", revision=copied)
    whole = site.put(SYSTEM | SHOP | {"config/a": "recent", "config/b": "b"})
    last = site.delete("config/b", *SHOP)
    site.follow(since="recent")
    site.mirror.wait_for(site.put({"config/a": "seen"}))

    lists = [
        ("history", "--prefix", "config/"),
        ("diff", "config/", "--since", whole),
        (*UNDO, "--since", whole, "--dry-run"),
        ("kube", "changes", "-A"),
    ]
    for command in lists:
        changes = site.mirror.json(*command)["changes"]
        unknown = [each.get("time_unknown", False) for each in changes]
        assert any(unknown) and unknown == [each["revision"] <= last for each in changes], command
        rows = [line.split() for line in site.mirror.run(*command).splitlines()]
        assert sum("unknown" in row for row in rows if row[0] != "paxledger:") == sum(unknown)
    said = site.mirror.run("diff", "config/", "--since", "10m", code=None)
    assert f"--since {whole}: 1 deleted in config/" in said
    said = site.refusal(*UNDELETE, "--since", last, "--yes", code=None)
    assert f"deleted before that moment, at revision {last - 1};" in said

    with contextlib.closing(Console(site.mirror, "--into-etcd")) as console:
        allow_undo(console)
        versions = console.order("history", key=b"config/a".hex())["changes"]
        assert [each.get("time_unknown") for each in versions] == [None, True, True]
        for prefix, unknown in ((b"config/", [None, True]), (b"/registry/", [True, True])):
            rows = console.order("plan", prefix=prefix.hex(), since=whole)["rows"]
            assert [each.get("time_unknown") for each in rows] == unknown
        assert console.order("activity")["error"] == "invalid command: span_ms is missing"


def test_a_stalled_mirror_names_a_way_out_that_works(
    tmp_path: Path, stack: contextlib.ExitStack
) -> None:
    site = Site(tmp_path, stack)
    good = site.put({"config/a": "a"})
    site.mirror.prepare(site.etcd.url, "--since", "now")
    site.mirror.start()
    site.mirror.wait_for(good)
    site.mirror.follower.kill()
    site.delete("config/")
    line = (*UNDO, "--since", good, "--yes")
    assert "With --force" in site.refusal(*line, "--mirror-wait", "100ms", code=None)
    assert site.mirror.json(*line, "--force")["written"] == 1 and site.keys() == ["config/a"]


# --- a restore of etcd


def test_the_history_goes_into_a_restored_etcd(tmp_path: Path, stack: contextlib.ExitStack) -> None:
    site = Site(tmp_path, stack)
    site.put(SYSTEM)
    site.follow()
    site.mirror.run("prune", "--before", "now", "--yes")
    good = site.put(SHOP | {"config/a": "a"})
    site.mirror.wait_for(site.delete("config/", *SHOP))

    # This etcd has another cluster id, as after `etcdutl snapshot restore` with a new token.
    site.etcd.stop()
    shutil.rmtree(site.etcd.log_file.with_suffix(""))
    site.etcd.arguments += ["--initial-cluster-token", "restored"]
    site.etcd.start()
    forced = ("--since", good, "--force", "--yes")
    assert "another Kubernetes" in site.refusal(*UNDO, *forced, code=REFUSED)
    site.put(SYSTEM)
    assert "--force" in site.refusal(*UNDO, "--since", good, "--yes", code=USAGE)
    assert "--since" in site.refusal(*UNDO, "--force", "--yes", code=USAGE)

    assert site.mirror.json(*UNDO, *forced)["written"] == 1
    assert site.mirror.json(*UNDELETE, *forced)["back"] == 2
    assert site.keys() == ["config/a"] and set(site.keys("/registry/")) == set(SYSTEM | SHOP)


# --- snapshots


def test_other_keys_of_a_snapshot_need_not_fit_into_a_cluster(
    tmp_path: Path, stack: contextlib.ExitStack
) -> None:
    site = Site(tmp_path, stack, f"--max-request-bytes={10 * MIB}")
    site.put({"config/a": "a", "index": "x" * 2_500_000, "k" * 5000: ""})
    site.etcd.call("lease/grant", TTL=10 * 365 * 86_400)
    archive = shutil.make_archive(
        str(tmp_path / "k3s"), "zip", tmp_path, save_snapshot(site.etcd, tmp_path).name
    )
    site.delete("config/")
    site.mirror.run(*UNDO, "--backup", archive, "--from", site.etcd.url, "--yes")
    assert site.keys() == ["config/a"]


class Pipe(io.BytesIO):
    """A writer that cannot seek puts the sizes behind the data, as k3s does."""

    def seek(self, *_: object) -> int:
        raise io.UnsupportedOperation


def zipped(snapshot: Path, method: int, is_large: bool) -> bytes:
    pipe = Pipe()
    with (
        zipfile.ZipFile(pipe, "w", method) as archive,
        archive.open(snapshot.name, "w", force_zip64=is_large) as entry,
    ):
        entry.write(snapshot.read_bytes())
    return pipe.getvalue()


@pytest.mark.parametrize(
    ("method", "is_large"), [(zipfile.ZIP_DEFLATED, False), (zipfile.ZIP_STORED, True)]
)
def test_a_damaged_zip_gives_the_right_keys_or_a_refusal(
    tmp_path: Path, stack: contextlib.ExitStack, method: int, is_large: bool
) -> None:
    site = Site(tmp_path, stack)
    site.put({"config/a": "a"})
    whole = zipped(save_snapshot(site.etcd, tmp_path), method, is_large)
    site.delete("config/")
    places = [*range(64), len(whole) // 2, *range(len(whole) - 110, len(whole))]
    flipped = [whole[:at] + bytes([whole[at] ^ 0xFF]) + whole[at + 1 :] for at in places]
    archive = tmp_path / "k3s.zip"
    line = (*UNDO, "--backup", archive, "--from", site.etcd.url, "--dry-run", "-o", "json")
    refusals = 0
    for content in [whole, *flipped, *(whole[:at] for at in places[4::8])]:
        archive.write_bytes(content)
        result = json.loads(site.mirror.run(*line, code=None).splitlines()[0])
        if "error" in result:
            assert content != whole
            refusals += 1
        else:
            assert [(each["key"], each["after"]) for each in result["changes"]] == [
                ("config/a", "a")
            ]
    assert refusals > 30
