"""Checks the samples of the bus, from release 0.6.0 on: topics in every state, and a front."""

import functools
import re

import zmq

import paxledger
from sample_json import check_includes
from sample_messages import WAIT, client_of, take, work_off
from sample_topic import TopicCheck, shown
from waiting import wait_until

# The entries of the ZeroMQ front, in the order of cluster.yaml.
ENTRIES = "scans resend plain away connected pullers working answerers".split()


def connect(context, folder, opened, kind, entry):
    addresses = re.findall(r"bind: (tcp://[\d.:]+)", (folder.path / "cluster.yaml").read_text())
    socket = context.socket(kind)
    opened.append(socket)
    socket.connect(addresses[ENTRIES.index(entry)])
    socket.rcvtimeo = int(WAIT * 1000)
    if kind == zmq.SUB:
        socket.subscribe("")
    return socket


def check_prefix(db, checks):
    """All topics with a prefix come in one order."""
    expected = sorted(
        [number, each.name, each.messages[number]]
        for each in checks
        if each.name.startswith("shop/")
        for number in each.left
    )
    with db.subscribe("shop/", since="all", codec="frames") as reader:
        found = [[m.revision, m.topic, shown(m.value)] for m in take(reader, len(expected))]
    check_includes(found, expected, "messages of the prefix")


def check_soon(db, expected):
    """A delay, a retry, a hold and an age end within seconds of the start."""
    topic = db.topic(expected["topic"], codec="frames")
    with topic.subscribe("workers", ordered=False) as reader:
        found = work_off(reader, len(expected["due"]))
    assert sorted([shown(each.value), each.attempt] for each in found) == expected["due"]
    wait_until("a message expires", lambda: db.topic(expected["expires"]).count() == 0, 60)


def is_allowed(call, *arguments):
    try:
        call(*arguments)
    except paxledger.Unauthorized:
        return False
    return True


def read_one(topic):
    with topic.subscribe() as reader:
        reader.next(0.5)


def check_rights(folder, users):
    """The prefix of a user still covers its topics, and no others."""
    for file, topics in users.items():
        with client_of(folder, file) as db:
            for name, rights in topics.items():
                topic = db.topic(name)
                reads, writes = is_allowed(read_one, topic), is_allowed(topic.publish, "of a user")
                assert {"reads": reads, "writes": writes} == rights, (file, name)


def check_each_topic(db, connect, sample, restored):
    ignored = ("soon/", *sample.get("unchecked", []))
    assert {name for name in db.topics() if not name.startswith(ignored)} == set(sample["topics"])
    checks = [TopicCheck(db, connect, name, sample, restored=restored) for name in sample["topics"]]
    for each in checks:
        each.check_status()
    check_prefix(db, checks)
    for each in checks:
        each.check_replay()
        each.check_lists()
        each.check_requests()
        each.check_readers()
        each.check_dead_letters()
        each.check_rest()


def check_topics(folder, sample, *, restored):
    context, opened = zmq.Context(), []
    try:
        with client_of(folder, "admin.credentials" if "rights" in sample else "cluster.yaml") as db:
            check_each_topic(
                db, functools.partial(connect, context, folder, opened), sample, restored
            )
            if "soon" in sample:
                check_soon(db, sample["soon"])
    finally:
        context.destroy(linger=0)
    check_rights(folder, sample.get("rights", {}))
