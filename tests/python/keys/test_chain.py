"""Chains as Python sees them: decoded, verified, compared."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest
from lab_cluster import _three, lab_cluster

from cluster_fixtures import MakeCluster
from paxledger import Client, audit, errors, sim
from paxledger.chain import Block, Chain, Operation
from paxledger.cluster.local import Cluster
from waiting import scaled, wait_until

__all__ = ["_three", "lab_cluster"]


@pytest.fixture(scope="module")
def chain() -> Chain:
    world = sim.World(clients=sim.Clients())
    world.run(1.0)
    return Chain(world.chain()[:10], genesis=world.chain()[0].previous)


@pytest.mark.quick
def test_a_chain_is_like_a_list(chain: Chain) -> None:
    assert [block.height for block in chain] == list(range(1, 11))
    assert chain.head is chain[-1] and chain.height == 10
    assert [block.height for block in chain[2:4]] == [3, 4] and chain[2:].at(3) is chain[2]
    with pytest.raises(errors.BadRequest, match="unknown height: 99"):
        chain.at(99)


@pytest.mark.quick
def test_operations_are_decoded_and_an_auditor_reads_the_same(lab_cluster: Cluster) -> None:
    with lab_cluster.client() as db:
        revision = db.put("k", "v")
        db.put("k", "w", if_revision=revision)
        db.get("k", consistency="ledger")
        db.delete("k")
    assert lab_cluster.in_sync(timeout=scaled(10))
    chain = lab_cluster.chain(2)
    operations = [repr(each) for block in chain for each in block.operations]
    place = operations.index("put(b'k', b'v')")
    assert operations[place + 1 : place + 4] == [
        "compare_and_put(b'k', b'w')",
        "read(b'k')",
        "remove(b'k')",
    ]
    assert Operation.parse(b"nonsense") == Operation("refused", value=b"nonsense")
    found = audit.audit_node(Path(lab_cluster.node(2).directory))
    assert not found.problems
    assert found.hashes == {block.height: block.hash for block in chain}
    assert lab_cluster.chain(2, first=3, last=5) == chain[2:5]


def test_every_change_is_noticed(chain: Chain) -> None:
    chain.verify()
    block = chain.at(4)
    assert Block.decode(block.encode()) == block
    changes: list[dict[str, object]] = [
        {"timestamp": block.timestamp + 1},
        {"previous": bytes(32)},
        {"ops_root": bytes(32)},
        {"hash": bytes(32)},
        {"commands": (*block.commands, b"!")},
        {"height": 5},
    ]
    for change in changes:
        forged = replace(block, **change)  # type: ignore[arg-type]
        with pytest.raises(errors.CorruptionError, match=r"block \d: "):
            Chain([*chain[:3], forged, *chain[4:]]).verify()


def test_a_valid_block_of_another_history_breaks_the_next_link(chain: Chain) -> None:
    forged = replace(chain.at(4), timestamp=0)
    header = forged.encode()[: audit.HEADER.size]
    forged = replace(forged, hash=audit.tagged_sha256("paxledger/block/2", header))
    assert forged.problem() is None
    other = Chain([*chain[:3], forged, *chain[4:]])
    with pytest.raises(errors.CorruptionError, match="block 5: links to"):
        other.verify()
    with pytest.raises(errors.CorruptionError, match="block 1: links to"):
        Chain(chain, genesis=bytes(32)).verify()
    assert chain.diff(other) == other.diff(chain) == 4
    assert chain.diff(chain[:3]) is None, "a shorter chain does not differ"


def test_a_pruned_chain_is_read_from_its_first_block(make_cluster: MakeCluster) -> None:
    limits = "limits: {log_segment: 4MiB, block_file: 1MiB, checkpoint_bytes: 256KiB}\n"
    nodes = make_cluster(1, settings=limits + "history: 1MB\n").start()
    node = nodes.node(1)
    with Client(node.endpoint) as db:
        wait_until(
            "it prunes", lambda: db.put("k", "v" * 100_000) and node.status()["first_block"] > 1
        )
    nodes.stop()
    node.remove_pruned_files()
    nodes.config.write_text(nodes.yaml(True, limits))  # the first block stays where it is
    nodes.start()
    with Client(node.endpoint) as db:
        assert Chain(db.chain())[0].height == node.status()["first_block"]
        with pytest.raises(errors.Pruned):
            next(db.chain(1))


def test_without_a_majority_only_a_named_node_gives_its_chain(
    make_cluster: MakeCluster, tmp_path: Path
) -> None:
    nodes = make_cluster().start()
    nodes.json("put", "k", "v")
    nodes.wait_same_heads()
    for number in (2, 3):
        nodes.node(number).kill()
    nodes.node(1).wait_status("hears no majority", lambda status: not status["hears_quorum"])

    with Client(nodes.config) as db:
        with pytest.raises(errors.NoQuorum, match="name it with --node or node="):
            next(db.chain(timeout=scaled(1)))
        assert "put" in [each.kind for block in db.chain(node=1) for each in block.operations]

    export = tmp_path / "export"
    for command in (["log"], ["export", export]):
        refused = nodes.command(*command, "--timeout", f"{scaled(1000):.0f}ms")
        assert refused.returncode == 4 and "--node" in refused.stderr, refused
        assert not export.exists()
        named = nodes.command(*command, "--node", 1)
        assert named.returncode == 0 and "no majority confirms" in named.stderr, named
