"""Checks what the etcd front of a sample serves, from release 0.3.0 on."""

import contextlib
import re
from collections.abc import Iterator

from cluster import COMMAND
from etcd_front import Gateway, Server, decode
from folder import Folder
from ports import PortBlock
from sample_json import Object, check_includes
from waiting import wait_until

EVERYTHING = {"key": b"\0", "range_end": b"\0"}


def front_of(folder: Folder) -> Gateway:
    (port,) = re.findall(r"etcd: \D*127\.0\.0\.1:(\d+)", (folder.path / "cluster.yaml").read_text())
    front = Gateway(int(port))
    wait_until("the front is healthy", front.healthy)
    return front


def log_in(folder: Folder, user: str) -> Gateway:
    return front_of(folder).log_in(user, f"password of {user}")


@contextlib.contextmanager
def front_as(folder: Folder, user: str) -> Iterator[Gateway]:
    """Runs a front with the stored credentials of a user. A locked one never becomes healthy."""
    with contextlib.closing(PortBlock()) as ports:
        front = Server(ports.take(), folder.path / f"front-{user}.log")
        credentials = folder.path / f"{user}.credentials"
        front.arguments = [COMMAND, "etcd", "-f", credentials, "--listen", front.address]
        front.start(wait=False)
        try:
            wait_until(f"the front of {user} listens", lambda: front.http("/livez"))
            yield front
        finally:
            front.kill()


def check_owners(folder: Folder, expected: Object) -> None:
    """The user who adopted the accounts and a lease has both, and another user stays locked out."""
    check_includes(folder.json("user", "accounts")["accounts"], expected["accounts"], "accounts")
    with front_as(folder, "locked") as front:
        assert "this etcd front is locked" in front.refusal("kv/range", key=b"shop/open")
    with front_as(folder, "shop") as front:
        assert front.refusal("kv/range", key=b"shop/open") == "user name is empty"
        clerk = front.log_in("alice", "password of alice")
        assert clerk.call("kv/range", key=b"shop/open")["kvs"][0]["value"] == b"yes"
        clerk.call("lease/revoke", ID=expected["lease"])
    assert folder.json("scan", "shop/")["items"] == []


def check_accounts(folder: Folder, expected: Object) -> None:
    """The passwords still work, and each user has its rights and no others."""
    root, clerk, viewer = (log_in(folder, user) for user in ("root", "alice", "bob"))
    for user, roles in expected["users"].items():
        assert root.call("auth/user/get", name=user)["roles"] == roles
    for role, rights in expected["roles"].items():
        assert root.call("auth/role/get", role=role)["perm"] == decode(rights)
    clerk.call("kv/put", key=b"shop/sale", value=b"today")
    assert viewer.call("kv/range", key=b"shop/sale")["kvs"][0]["value"] == b"today"
    assert clerk.refusal("kv/put", key=b"outside") == "permission denied"
    assert viewer.refusal("kv/put", key=b"shop/sale") == "permission denied"
    assert front_of(folder).refusal("kv/put", key=b"shop/sale") == "user name is empty"


def check_moved_data(folder: Folder, expected: Object) -> None:
    """The keys and the lease are as etcd had them, and the history begins at the move."""
    root, move = log_in(folder, "root"), expected["moved_at"]
    for name, revision in (("kvs", 0), ("moved", move)):
        found = root.call("kv/range", revision=revision, **EVERYTHING)
        check_includes(found["kvs"], decode(expected[name]), name)
    assert "compacted" in root.refusal("kv/range", revision=move - 1, **EVERYTHING)
    lease = decode(expected["lease"])
    check_includes(root.call("lease/timetolive", ID=lease["ID"], keys=True), lease, "lease")
    check_includes(folder.json("history", "shop/price")["changes"], expected["changes"], "history")
