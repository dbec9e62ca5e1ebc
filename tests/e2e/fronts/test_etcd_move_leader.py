"""etcd's MoveLeader moves the lead among the nodes."""

import pytest

from etcd_front import EtcdError, Gateway, make_front
from fronts.test_etcd_up import add_fronts

__all__ = ["add_fronts", "make_front"]

MOVE = "maintenance/transfer-leadership"
FAILED_PRECONDITION = 9


def test_a_member_stands_for_the_node_beside_it(make_cluster, add_fronts):
    cluster = make_cluster()
    fronts = [Gateway(port) for port in add_fronts(cluster, 1, 2, 3)]
    cluster.json("up")
    members = fronts[0].call("cluster/member/list")["members"]
    for node, member in enumerate(members, 1):
        fronts[0].call(MOVE, targetID=member["ID"])
        assert cluster.json("member", "lead", node)["previous"] == node
        assert fronts[0].call("maintenance/status")["leader"] == member["ID"]


def test_a_front_without_a_node_takes_the_id_of_one(cluster, make_front):
    front = make_front(cluster)
    target = cluster.others(cluster.leader())[0]
    front.call(MOVE, targetID=target.id)
    assert target.status()["role"] == "leader"
    (member,) = front.call("cluster/member/list")["members"]
    reasons = {member["ID"]: "without a node", 2**40: "bad leader transferee", 9: "node 9"}
    for wrong, reason in reasons.items():
        with pytest.raises(EtcdError, match=reason) as raised:
            front.call(MOVE, targetID=wrong)
        assert raised.value.code == FAILED_PRECONDITION
    assert target.status()["role"] == "leader"


def test_it_needs_an_administrator_and_root(make_cluster, make_front):
    cluster = make_cluster(1, with_keys=True).start()
    writer = make_front(cluster, credentials=cluster.add_user("app", "--role", "write"))
    with pytest.raises(EtcdError, match="permission denied"):
        writer.call(MOVE, targetID=1)

    front = make_front(cluster, credentials=cluster.add_user("boss", "--role", "admin"))
    (member,) = front.call("cluster/member/list")["members"]
    front.call(MOVE, targetID=member["ID"])  # The only node is on its host.
    for name in ("root", "alice"):
        front.call("auth/user/add", name=name, password="secret")
    front.call("auth/user/grant", user="root", role="root")
    front.call("auth/enable")

    def log_in(name):
        front.headers.clear()
        token = front.call("auth/authenticate", name=name, password="secret")["token"]
        front.headers["Authorization"] = token

    log_in("alice")
    with pytest.raises(EtcdError, match="permission denied"):
        front.call(MOVE, targetID=1)
    log_in("root")
    front.call(MOVE, targetID=1)
