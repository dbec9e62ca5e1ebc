"""The front's table of messages agrees with the descriptors of etcd's module."""

from __future__ import annotations

import pytest

from etcd_front import FRONT
from etcd_stores import REAL_ETCD
from outside import installed, run

UNSERVED = "MemberAdd MemberRemove MemberUpdate MemberPromote Downgrade List".split()


def table_of(*command: object) -> set[tuple[str, ...]]:
    return {tuple(line.split()) for line in run(*command).splitlines()}


@pytest.fixture(scope="module")
def theirs():
    return table_of(installed("bin/api"))


@pytest.fixture(scope="module")
def ours(theirs):
    return theirs if REAL_ETCD else table_of(FRONT, "--describe-api")


def test_each_field_and_method_is_one_of_etcd(ours, theirs):
    assert sorted(ours - theirs) == []


def test_the_served_methods_lack_no_field(ours, theirs):
    needed = {each for each in theirs if each[0] == "rpc" and each[1].split("/")[2] not in UNSERVED}
    assert len(needed) == 46
    while True:
        messages = {word for line in needed for word in line[2:]}
        fields = {line for line in theirs if line[0] in messages}
        if fields <= needed:
            break
        needed |= fields
    assert sorted(needed - ours) == []
