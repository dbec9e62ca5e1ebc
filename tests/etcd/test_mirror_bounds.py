"""A mirror keeps the bounds of docs/reference/mirror-guarantees.md on what it takes."""

import os
import re
from concurrent.futures import ThreadPoolExecutor

import pytest

import paxledger
from failures.test_disk_failures import small_disk
from mirror_faults import SecureEtcd
from mirror_fixtures import etcd, mirror
from outside import installed
from slow_link import slow_link
from steady_client import MIB, SteadyClient, Use
from waiting import wait_until

__all__ = ["etcd", "mirror", "small_disk"]

OTHER = 8


def put_many(etcd, count, value_bytes):
    with ThreadPoolExecutor(16) as pool:
        list(
            pool.map(lambda n: etcd.put(b"k/%d" % (n % 50), os.urandom(value_bytes)), range(count))
        )


def restart(etcd):
    """Its memory then shows what comes next, and not what the test has written."""
    etcd.kill_all()
    etcd.__enter__()


def test_catching_up_over_a_slow_link_takes_one_watch(etcd, mirror):
    with slow_link(etcd.servers[0].port, 5e6) as url:
        mirror.prepare(url)
        mirror.run("up")
        mirror.run("down")
        put_many(etcd, 8000, 4096)
        restart(etcd)
        with SteadyClient(etcd.servers, Use(memory_bytes=6 * 32 * MIB, watches=1)):
            mirror.start()
            mirror.wait_for(etcd.revision())
        assert not mirror.status()["gaps"]


def test_a_very_slow_link_does_not_make_it_watch_again_and_again(etcd, mirror):
    with slow_link(etcd.servers[0].port, 100_000) as url:
        mirror.prepare(url)
        mirror.run("up")
        mirror.run("down")
        put_many(etcd, 400, 4096)
        mirror.start()
        mirror.wait_for(etcd.revision())
        assert mirror.follower.log_file.read_text().count("following etcd after") == 1


def test_a_start_reads_only_its_budget_of_a_large_history(etcd, mirror):
    put_many(etcd, 400, MIB)
    large = etcd.revision()
    put_many(etcd, 5, 10)
    restart(etcd)
    with SteadyClient(etcd.servers, Use(memory_bytes=300 * MIB, watches=2)):
        said = mirror.run("mirror", "start", "--from", etcd.urls, code=None)
    assert "etcd also has the revisions from 1 to" in said and "--since 1 " in said
    assert large - 32 <= mirror.status()["first_revision"] <= large - 25


def start_on_small_disk(etcd, mirror, small_disk, prunes_early):
    mirror.prepare(etcd.urls)
    if not prunes_early:
        mirror.config.write_text(re.sub(r".*prune_early.*\n", "", mirror.config.read_text()))
    small_disk.grow("200m")
    small_disk.run("mkdir", str(small_disk.folder / "node"))
    (mirror.folder / "data/node-1").symlink_to(small_disk.folder / "node")
    mirror.start(small_disk.inside)
    mirror.wait_for(1)


def least_free_mib_under_a_runaway_writer(etcd, mirror):
    # The kernel shows the disk through the root of a process that has mounted it.
    directory = (mirror.folder / "data/node-1").readlink()
    folder = f"/proc/{mirror.node.pid}/root{directory}"

    def free_mib():
        disk = os.statvfs(folder)
        return disk.f_bavail * disk.f_frsize / MIB

    def write():
        for number in range(300):
            etcd.put(b"status/%d" % (number % 3), os.urandom(MIB))

    least = free_mib()

    def has_settled():
        nonlocal least
        least = min(least, free_mib())
        status = mirror.status()
        assert written.done() and (status["problem"] or status["revision"] == etcd.revision())
        return True

    with ThreadPoolExecutor() as pool:
        written = pool.submit(write)
        wait_until("the mirror has all or stops", has_settled, 300, 0.01)
        written.result()
    return least


def test_with_an_old_file_it_stops_at_the_reserve_and_keeps_its_history(etcd, mirror, small_disk):
    start_on_small_disk(etcd, mirror, small_disk, prunes_early=False)
    assert least_free_mib_under_a_runaway_writer(etcd, mirror) >= 40
    assert "reserve of 40 MiB" in mirror.attention()["mirror_behind"]
    assert "disk_fills" in mirror.attention()
    with paxledger.Client(mirror.config) as db:
        assert db.get(b"status/0", revision=2) != db.get(b"status/0")

    mirror.run("prune", "--before", "now", "--yes", code=OTHER)
    stopped_at = mirror.status()["revision"]
    wait_until("it continues", lambda: mirror.status()["revision"] > stopped_at, 60)


@pytest.mark.timeout(900)
def test_with_a_new_file_it_gives_up_its_oldest_history(etcd, mirror, small_disk):
    start_on_small_disk(etcd, mirror, small_disk, prunes_early=True)
    assert least_free_mib_under_a_runaway_writer(etcd, mirror) >= 40
    mirror.wait_for(etcd.revision(), 600)
    assert not mirror.status()["gaps"]
    assert "older changes are pruned" in mirror.run("status", code=None)
    assert "pruning the history up to" in mirror.follower.log_file.read_text()
    with paxledger.Client(mirror.config) as db, pytest.raises(paxledger.Pruned):
        db.get(b"status/0", revision=2)
    assert mirror.json("mirror", "verify")["equal"]


def test_a_temporary_copy_leaves_the_reserve_too(etcd, mirror, small_disk):
    put_many(etcd, 50, MIB)
    mirror.prepare(etcd.urls, "--since", "now")
    mirror.start()
    mirror.follower.kill()
    done = small_disk.command(mirror, "mirror", "run")
    assert (
        done.returncode == OTHER and "reserve of 9 MiB" in done.stderr and "TMPDIR" in done.stderr
    )


def test_a_slow_watch_of_an_old_etcd_loses_no_delete(mirror, tmp_path):
    with SecureEtcd(installed("3.5.15/bin"), tmp_path, 1) as etcd:
        (member,) = etcd.servers
        mirror.prepare(etcd.urls)
        mirror.start()
        mirror.wait_for(etcd.put(b"deleted", b""))
        mirror.wait_for(etcd.put(b"watched", b""))
        mirror.follower.pause()

        def falls_behind():
            etcd.put(b"filler", bytes(20_000))
            return "etcd_debugging_mvcc_slow_watcher_total 1" in member.http("/metrics")[1]

        # etcd has kept the events so far, and reads those from the next revision on again.
        wait_until("the watch falls behind", falls_behind, 120, 0)
        steps = [{"request_put": {"key": b"put"}}, {"request_delete_range": {"key": b"deleted"}}]
        revision = etcd.call("kv/txn", success=steps)["header"]["revision"]
        etcd.call("kv/compaction", revision=revision, physical=True)
        mirror.follower.resume()
        mirror.wait_for(revision)
        assert mirror.run("get", "deleted", code=1) and mirror.json("mirror", "verify")["equal"]
