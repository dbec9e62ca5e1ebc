"""As test_random_calls.py, with users and roles, locks, elections, hashes and alarms."""

import collections
import contextlib
import re

import pytest

from etcd_front import EtcdError, Gateway
from etcd_stores import EtcdStore
from grpc_gateway import GrpcGateway
from outside import installed
from test_random_calls import DUPLICATE, KEY_NOT_FOUND, LEASES, Calls, events_through, without_ids

USERS, ROLES = ["root", "ann", "ben", "cem"], ["root", "r", "s", "t"]
EVERYTHING = {"key": b"\0", "range_end": b"\0"}


class AccountCalls(Calls):
    def keys(self):
        """No empty range: whether etcd allows one depends on the shape of its tree of rights."""
        keys = super().keys()
        return self.keys() if b"\0" < keys.get("range_end", b"") <= keys["key"] else keys

    def account(self):
        pick = self.random.choice
        user, role = pick([*USERS * 5, ""]), pick([*ROLES[1:] * 6, "root", ""])
        rights = {**super().keys(), "permType": pick([0, 1, 2, 2])}
        without = self.maybe(0.1 * (user != "root"), options={"no_password": True})
        weighted = [
            (3, "user/add", {"name": user, "password": "secret", **without}),
            (0.3, "user/delete", {"name": user}),
            (0.3, "user/changepw", {"name": user, "password": "secret"}),
            (4, "user/grant", {"user": user, "role": role}),
            (1, "user/grant", {"user": "root", "role": "root"}),
            (1, "user/revoke", {"name": user, "role": role}),
            (3, "role/add", {"name": role}),
            (0.8, "role/delete", {"role": role}),
            (5, "role/grant", {"name": role, **self.maybe(0.95, perm=rights)}),
            (3, "role/revoke", {"role": role, **self.keys()}),
            (1, "user/get", {"name": user}),
            (1, "role/get", {"role": role}),
            (1, pick(["user/list", "role/list", "status"]), {}),
            (1, "authenticate", {"name": user, "password": "wrong"}),
            (2, "enable", {}),
            (0.1, "disable", {}),
        ]
        [(_, method, request)] = self.random.choices(weighted, [each[0] for each in weighted])
        return f"auth/{method}", request

    def other(self):
        """Each lease has a name of its own, so that no call waits."""
        pick = self.random.choice
        lease = pick(LEASES)
        name = b"c%d" % lease
        leader = {"key": b"%s/%x" % (name, lease), "lease": lease, "rev": max(self.near(), 1)}
        alarm = {"memberID": 7, "alarm": pick([0, 1, 2]), "action": pick([0, 1, *[2] * 12])}
        return pick(
            [
                ("lock/lock", {"name": name, "lease": lease}),
                ("lock/unlock", {"key": leader["key"]}),
                ("election/campaign", {"name": name, "lease": lease, "value": pick([b"", b"1"])}),
                ("election/proclaim", {**self.maybe(0.9, leader=leader), "value": b"2"}),
                ("election/resign", self.maybe(0.9, leader=leader)),
                ("election/leader", {"name": name}),
                ("lease/keepalive", {"ID": lease}),
                ("lease/timetolive", {"ID": lease, "keys": pick([True, False])}),
                ("lease/leases", {}),
                ("maintenance/hash", {}),
                ("maintenance/hashkv", {"revision": self.near()}),
                ("maintenance/alarm", alarm),
                ("maintenance/alarm", alarm),
                ("watch", {"create_request": self.keys()}),
                (pick(["maintenance/snapshot", "maintenance/status", "cluster/member/list"]), {}),
            ]
        )


def answer_of(server, method, request):
    """Without what differs between two clusters of etcd too."""
    try:
        if re.search("watch|keepalive|snapshot", method):
            with server.stream(method, **request) as answers:
                answer = next(answers)
        else:
            answer = server.call(method, **request)
    except EtcdError as error:
        return {"error": (error.code, error.message)}
    if re.search("snapshot|maintenance/status|member", method):
        return {}
    for name in {"keys", "leases", "alarms", "perm"} & set(answer):
        answer[name].sort(
            key=lambda each: sorted(map(repr, each.items())) if isinstance(each, dict) else each
        )
    for name in {"hash", "token", "TTL"} & set(answer):
        answer[name] = answer[name] != -1
    return without_ids(answer)


class Pair:
    """The front and etcd, with the tokens of each user."""

    def __init__(self, servers):
        self.servers = servers
        self.callers = collections.defaultdict(lambda: servers)
        self.callers["forger"] = [each.with_token("x.1") for each in servers]

    def log_in(self, name):
        found = [
            answer_of(each, "auth/authenticate", {"name": name, "password": "secret"})
            for each in self.servers
        ]
        assert found[0] == found[1]
        if "error" not in found[0]:
            self.callers[name] = [each.log_in(name) for each in self.servers]

    def ask(self, caller, method, request):
        front, etcd = self.callers[caller]
        found = answer_of(front, method, request)
        if found == DUPLICATE:
            return found
        expected = answer_of(etcd, method, request)
        if found != KEY_NOT_FOUND or expected.get("error", [0])[0] not in (5, 11):
            assert found == expected, (caller, method, request)
        if caller in USERS and re.search("auth token|user name is empty", repr(found)):
            self.log_in(caller)
        return found


@pytest.mark.parametrize(("seed", "form"), list(enumerate([Gateway, GrpcGateway] * 3)))
def test_the_front_grants_what_etcd_grants(make_store, tmp_path, seed, form):
    calls, seen, compactions = AccountCalls(seed), collections.Counter(), set()
    with contextlib.ExitStack() as stack:
        etcd = stack.enter_context(EtcdStore(installed("bin/etcd"), tmp_path, 1, "--bcrypt-cost=4"))
        ours = make_store("--bcrypt-cost=4", nodes=1, fronts=1)
        pair = Pair([form(each.servers[0].port) for each in (ours, etcd)])
        for server in pair.servers:
            server.add_user("ann")
            server.call("auth/role/grant", name="ann", perm=EVERYTHING)
            server.enable_auth()
        for name in USERS:
            pair.log_in(name)
        # A running watch outlasts the rights of its user.
        watches = [stack.enter_context(each.watch(**EVERYTHING)) for each in pair.callers["ann"]]
        assert without_ids(next(watches[0])) == without_ids(next(watches[1]))
        pair.ask("root", "auth/role/delete", {"role": "ann"})
        for _ in range(3000):
            method, request = calls.random.choice([calls.next, calls.account, calls.other])()
            if method == "kv/compaction":
                compactions.add(request["revision"])
            elif method.endswith("hashkv") and request["revision"] in compactions:
                continue  # etcd has kept the hash from before that compaction
            is_for_root = re.search("auth/|alarm", method)
            caller = calls.random.choice(
                [*USERS * 4, "nobody", "forger", *["root"] * (50 if is_for_root else 0)]
            )
            found = pair.ask(caller, method, request)
            seen[found.get("error", [0])[0], caller in USERS[1:]] += 1
            if (revision := found.get("header", {}).get("revision", 0)) > calls.revision:
                calls.revision = revision
                assert events_through(watches[0], revision) == events_through(watches[1], revision)
    assert min(seen[0, True], seen[7, True], calls.revision) > 100
