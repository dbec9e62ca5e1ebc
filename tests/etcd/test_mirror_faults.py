"""Through random faults, each revision of a mirror outside of its gaps equals that of etcd.

A steady client runs beside them, and no fault of the mirror may harm it.
"""

import contextlib
import os
import random
from collections import defaultdict

import pytest

import paxledger
from mirror_faults import Faults, SecureEtcd
from mirrors import Mirror
from outside import installed
from steady_client import MIB, SteadyClient, Use
from waiting import wait_until

FLAGS = ("--max-request-bytes=10000000", "--max-txn-ops=2000")
FLAGS += ("--heartbeat-interval=50", "--election-timeout=500")
# The faults themselves write 130,000 keys, and read all events as JSON. A watch is that of this
# reader, of each of two mirrors, or one whose silent link etcd has not given up yet.
GROWTH_MAX = Use(memory_bytes=768 * MIB, database_bytes=256 * MIB, watches=4)


def fields_in_etcd(event):
    if event.get("type") == "DELETE":
        return None
    kv = event["kv"]
    return kv.get("value", b""), kv["create_revision"], kv["version"], kv.get("lease")


def fields_in_mirror(change):
    return None if change.deleted else (change.value, change.created, change.version, change.lease)


def compare_all_revisions(db, events, status, draw):
    theirs, ours = defaultdict(dict), defaultdict(dict)
    for event in events:
        theirs[event["kv"]["mod_revision"]][event["kv"]["key"]] = fields_in_etcd(event)
    for change in db.history(prefix=b""):
        assert change.user == "(etcd)"
        ours[change.revision][change.key] = fields_in_mirror(change)
    gaps = [(0, status["first_revision"])]
    gaps += [(gap["after"], gap["until"]) for gap in status["gaps"]]
    scanned = {end for gap in gaps for end in gap} | set(draw.sample(sorted(theirs), 20))

    etcd_state, mirror_state = {}, {}
    for revision in sorted(theirs):
        for state, changes in ((etcd_state, theirs), (mirror_state, ours)):
            for key, fields in changes[revision].items():
                state[key] = (revision, fields)
                if fields is None:
                    del state[key]
        if any(after < revision < until for after, until in gaps):
            with pytest.raises(paxledger.Gap):
                db.get(b"k/001", revision=revision)
            continue
        if all(revision != until for _, until in gaps):
            assert ours[revision] == theirs[revision], revision
        if revision in scanned:
            assert mirror_state == etcd_state, revision
            values = {key: fields[0] for key, (_, fields) in etcd_state.items()}
            found = db.scan(b"", revision=revision)
            assert {entry.key: entry.value for entry in found} == values, revision


@pytest.mark.timeout(3600)
@pytest.mark.parametrize(("programs", "count"), [("bin", 100), ("3.6/bin", 16), ("3.5/bin", 16)])
def test_every_revision_outside_of_a_gap_equals_that_of_etcd(tmp_path, programs, count):
    seed = int(os.environ.get("PAXLEDGER_MIRROR_SEED", "1"))
    draw = random.Random(seed)
    kinds = [*Faults.KINDS, *draw.choices(Faults.COMMON.split(), k=count - len(Faults.KINDS))]
    draw.shuffle(kinds)
    with (
        SecureEtcd(installed(programs), tmp_path, 3, *FLAGS) as etcd,
        Mirror(tmp_path / "mirror") as mirror,
        Faults(etcd, mirror, seed) as faults,
    ):
        faults.let_write()
        mirror.prepare(",".join(link.url for link in faults.links), *etcd.options)
        mirror.start()
        snapshot = etcd.save()
        with SteadyClient(etcd.servers, GROWTH_MAX) as steady:
            for kind in kinds:
                faults.expect_following()
                print(kind, flush=True)
                with steady.excused() if kind in Faults.OF_ETCD else contextlib.nullcontext():
                    getattr(faults, kind)()
                steady.check()
        faults.stop_writing()
        mirror.wait_for(faults.record())
        assert mirror.json("mirror", "verify")["equal"]
        assert len(mirror.status()["gaps"]) == faults.compactions

        etcd.restore(snapshot)
        wait_until("the follower ends", lambda: not mirror.follower.running, 60)
        assert mirror.follower.process.returncode == 7 and mirror.status()["differs"]
        with paxledger.Client(mirror.config, timeout=60) as db:
            compare_all_revisions(db, faults.events, mirror.status(), draw)
        mirror.run("verify", "--timeout", "120s")
        mirror.run("export", tmp_path / "export")
        mirror.run("verify", tmp_path / "export")
