"""How clusters and chains look in a notebook."""

from __future__ import annotations

import base64
import re
from dataclasses import replace
from xml.etree import ElementTree

import pytest

from paxledger import sim
from paxledger.chain import Chain
from paxledger.cluster.status import ClusterStatus


@pytest.mark.quick
def test_nothing_from_the_database_becomes_markup() -> None:
    world = sim.World()
    world.put(world.wait_for_leader(), "<script>", '"><img src=x>')
    world.run(0.5)
    html = world.chain()._repr_html_()
    assert "&lt;script&gt;" in html and "<script" not in html and "<img" not in html


def test_broken_blocks_are_marked() -> None:
    world = sim.World(clients=sim.Clients())
    world.run(1.0)
    blocks = list(world.chain()[:5])
    assert 'class="warning"' not in Chain(blocks)._repr_html_()
    blocks[2] = replace(blocks[2], previous=bytes(32))
    assert Chain(blocks)._repr_html_().count('class="warning"') == 1


def test_html_is_complete_without_styles_and_pictures() -> None:
    world = sim.World(clients=sim.Clients())
    world.run(1.0)
    world.cut(1, 2)
    blocks = list(world.chain()[:3])
    forged = Chain([*blocks[:2], replace(blocks[2], previous=bytes(32))])
    for shown in (world, world.status(), forged, world.result()):
        html = shown._repr_html_()
        assert "<table" in html and not re.search("<(style|svg|script)", html)
    assert "⚠" in forged._repr_html_(), "a colour alone may be removed"
    assert "⚠ cut 1" in world._repr_html_()
    (picture,) = re.findall(r'src="data:image/svg\+xml;base64,(.*?)"', world._repr_html_())
    svg = ElementTree.fromstring(base64.b64decode(picture))
    assert svg.tag == "{http://www.w3.org/2000/svg}svg" and "leader" in svg.itertext()


def test_a_status_says_what_is_wrong() -> None:
    said = {"state": "running", "role": "follower", "height": 5, "head": "ab", "peers": []}
    status = ClusterStatus.of(
        [
            {**said, "id": 1, "role": "leader", "leader": 1, "voters": [1, 2, 3, 4, 5]},
            {**said, "id": 2, "leader": 1, "height": 3, "repairing": True},
            {**said, "id": 3, "leader": 0, "peers": [{"node": 1, "conflicting": True}]},
            {"id": 4, "state": "running", "error": "no answer: timeout"},
            {"id": 5, "state": "stopped"},
            {**said, "id": 6, "leader": 1, "repairing": True},
        ]
    )
    problems = ["", "repairing", "different history than node 1", "no answer: timeout", "", ""]
    assert [node.problem for node in status] == problems
    assert [node.lag for node in status] == [0, 2, 0, None, None, 0]
    assert status.voters == (1, 2, 3, 4, 5)
    assert status.leader is None, "two of five follow it"
    assert not status.in_sync
    assert "repairing" in repr(status) and "repairing" in status._repr_html_()
