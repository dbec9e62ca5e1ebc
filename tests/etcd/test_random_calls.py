"""The front and etcd get the same random calls, and must give the same answers and events."""

import json
import random

import pytest

from etcd_front import EtcdError
from etcd_stores import EtcdStore
from outside import installed

KEYS = [b"a", b"a/1", b"a/2", b"b", b"b\0", b"c", b"d", b"\xff"]
LEASES = [1, 2, 3, -4]
DUPLICATE = {"error": (3, "etcdserver: duplicate key given in txn request")}
KEY_NOT_FOUND = {"error": (3, "etcdserver: key not found")}


class Calls:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.revision = 1

    def maybe(self, share, **fields):
        return fields if self.random.random() < share else {}

    def keys(self):
        key = self.random.choice(KEYS)
        return {"key": key, **self.maybe(0.5, range_end=self.random.choice([*KEYS, b"\0"]))}

    def near(self):
        return max(self.revision - self.random.choice([-1, 0, 0, 1, 2, 3, 5, 9, 30]), 0)

    def range(self):
        draw = self.random.randrange
        request = self.keys() | self.maybe(0.4, limit=draw(4)) | self.maybe(0.15, count_only=True)
        request |= self.maybe(0.3, revision=self.near()) | self.maybe(0.2, keys_only=True)
        request |= self.maybe(0.4, sort_order=draw(1, 3), sort_target=draw(5))
        for bound in ("min_mod", "max_mod", "min_create", "max_create"):
            request |= self.maybe(0.08, **{f"{bound}_revision": self.near()})
        return request

    def put(self):
        request = {"key": self.random.choice(KEYS)} | self.maybe(0.4, prev_kv=True)
        request |= self.maybe(0.1, ignore_value=True) or {"value": b"%d" % self.random.randrange(4)}
        lease = self.maybe(0.2, lease=self.random.choice(LEASES))
        return request | (self.maybe(0.1, ignore_lease=True) or lease)

    def delete_range(self):
        return self.keys() | self.maybe(0.4, prev_kv=True)

    def compare(self):
        target, operand = self.random.choice(
            [
                ("VERSION", {"version": self.random.randrange(-1, 3)}),
                ("CREATE", {"create_revision": self.random.choice([0, self.near()])}),
                ("MOD", {"mod_revision": self.near()}),
                ("VALUE", {"value": b"%d" % self.random.randrange(4)}),
                ("LEASE", {"lease": self.random.choice([0, *LEASES])}),
            ]
        )
        result = self.random.choice([0, 3] if target == "LEASE" else [0, 1, 2, 3])
        return self.keys() | operand | {"target": target, "result": result}

    def txn(self, depth=0):
        def operations():
            kinds = ["range", "range", "put", "put", "delete_range"] + ["txn"] * (depth < 2)
            return [
                {f"request_{kind}": self.txn(depth + 1) if kind == "txn" else getattr(self, kind)()}
                for kind in self.random.choices(kinds, k=self.random.randrange(4))
            ]

        compares = [self.compare() for _ in range(self.random.randrange(3))]
        return {"compare": compares, "success": operations(), "failure": operations()}

    def next(self):
        lease = self.random.choice(LEASES)
        return self.random.choices(
            [
                ("kv/range", self.range()),
                ("kv/put", self.put()),
                ("kv/txn", self.txn()),
                ("kv/deleterange", self.delete_range()),
                ("lease/grant", {"ID": lease, "TTL": 3600}),
                ("lease/revoke", {"ID": lease}),
                ("kv/compaction", {"revision": max(self.near() - 5, 1)}),
            ],
            [8, 8, 10, 1, 3, 1, 0.3],
        )[0]


def without_ids(answer):
    if isinstance(answer, list):
        return [without_ids(item) for item in answer]
    if not isinstance(answer, dict):
        return answer
    ids = {"cluster_id", "member_id", "raft_term"}
    return {name: without_ids(item) for name, item in answer.items() if name not in ids}


def answer_of(server, method, request):
    try:
        return without_ids(server.call(method, **request))
    except EtcdError as error:
        return {"error": (error.code, error.message)}


def events_through(answers, revision):
    events = []
    while not events or events[-1]["kv"]["mod_revision"] < revision:
        events += next(answers).get("events", [])
    return events


@pytest.mark.parametrize("seed", range(5))
def test_the_front_answers_as_etcd_does(make_store, tmp_path, seed):
    [front] = make_store(nodes=1, fronts=1).servers
    calls = Calls(seed)
    everything = {"key": b"\0", "range_end": b"\0"}
    with EtcdStore(installed("bin/etcd"), tmp_path, 1) as store:
        [etcd] = store.servers
        with front.watch(**everything) as ours, etcd.watch(**everything) as theirs:
            assert without_ids(next(ours)) == without_ids(next(theirs))
            for _ in range(1500):
                method, request = calls.next()
                found = answer_of(front, method, request)
                if found == DUPLICATE:
                    # etcd overlooks some of these. Both must refuse the same before they run.
                    request = {"failure": [{"request_txn": request}]}
                    found = answer_of(front, method, request)
                expected = answer_of(etcd, method, request)
                # With a missing key, the front looks no further for faults of a request.
                if found == KEY_NOT_FOUND and expected.get("error", [0])[0] in (5, 11):
                    continue
                assert found == expected, json.dumps([method, request], default=repr)
                revision = expected.get("header", {}).get("revision", 0)
                if revision > calls.revision:
                    calls.revision = revision
                    assert events_through(ours, revision) == events_through(theirs, revision)
    assert calls.revision > 300
