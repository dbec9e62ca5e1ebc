"""The auditor accepts the valid proofs of tests/vectors/proofs.json, and refuses forged ones."""

from __future__ import annotations

import contextlib
import json
import os
import random
from pathlib import Path
from typing import Any

import proof_vectors
import pytest
from proof_vectors import Case

from cluster import ROOT
from paxledger import audit
from paxledger.audit import Checkpoint, ClusterKeys, Damage, ed25519
from paxledger.audit.merkle import Frontier
from paxledger.audit.tree import Entry, KeyRange, tree_digest, verify_range

TEXT = proof_vectors.text()
VECTORS = json.loads(TEXT)
KEYS = ClusterKeys.parse(VECTORS["keys"])
raw = bytes.fromhex


def cases(section: str) -> pytest.MarkDecorator:
    return pytest.mark.parametrize("case", VECTORS[section], ids=lambda case: case["name"])


def verdict(case: Case) -> contextlib.AbstractContextManager[Any]:
    return contextlib.nullcontext() if case["valid"] else pytest.raises(Damage)


@pytest.mark.quick
def test_the_file_has_these_vectors() -> None:
    file = ROOT / "tests/vectors/proofs.json"
    if "PAXLEDGER_REWRITE_VECTORS" in os.environ:
        file.write_text(TEXT)
    assert file.read_text() == TEXT


@cases("ranges")
def test_ranges(case: Case) -> None:
    keys, state = KeyRange(raw(case["from"]), raw(case["to"])), case.get("state", VECTORS["state"])
    with verdict(case):
        entries = verify_range(raw(case["proof"]), raw(state), keys)
        assert entries == [each for each in proof_vectors.TREE if each.key.hex() in case["keys"]]


@cases("consistency")
def test_consistency(case: Case) -> None:
    old, new = Checkpoint.parse(case["old"]), Checkpoint.parse(case["new"])
    with verdict(case):
        new.verify_extends(old, raw(case["proof"]))


@cases("notes")
@pytest.mark.quick
def test_notes(case: Case) -> None:
    with verdict(case):
        Checkpoint.parse(case["note"]).verify(ClusterKeys.parse(case.get("keys", VECTORS["keys"])))


def test_a_note_cannot_demand_thousands_of_verifications() -> None:
    note = VECTORS["notes"][0]["note"]
    with pytest.raises(Damage, match="larger than"):
        Checkpoint.parse(note + note.partition("\n\n")[2] * 1000)
    with pytest.raises(Damage, match="more than 256"):
        Checkpoint.parse(note + note.partition("\n\n")[2] * 128)


def test_a_note_may_have_sixteen_large_signatures_of_witnesses() -> None:
    witnesses = "".join(f"— w{n}.example {'A' * 6668}\n" for n in range(16))
    checkpoint = Checkpoint.parse(VECTORS["notes"][0]["note"] + witnesses)
    assert checkpoint.verify(KEYS) == ["node-1", "node-2"]


@cases("receipts")
def test_receipts(case: Case, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (tmp_path / "receipt").write_bytes(raw(case["receipt"]))
    (tmp_path / "cluster.pub").write_text(VECTORS["keys"])
    code = audit.main([f"{tmp_path}/receipt", "--keys", f"{tmp_path}/cluster.pub"])
    said = "b'alice' was set to b'555-0100' with revision 7 in block 5"
    assert (code, said in capsys.readouterr().out) == ((0, True) if case["valid"] else (1, False))


def test_every_changed_byte_of_a_receipt_is_refused() -> None:
    data = raw(VECTORS["receipts"][0]["receipt"])
    for at, byte in enumerate(data):
        with pytest.raises(Damage):
            audit.verify_receipt(data[:at] + bytes([byte ^ 1]) + data[at + 1 :], KEYS)


def test_no_choice_of_hidden_subtrees_hides_a_key_of_the_range() -> None:
    draw, accepted = random.Random(1), 0

    def key() -> bytes:
        return bytes(draw.choices(b"\0\1\x7f\x80\xfe\xff", k=draw.randrange(4)))

    for _ in range(3000):
        tree = [Entry(each, 1, 1, 1) for each in sorted({key() for _ in range(6)})]
        keys, shown = KeyRange(key(), key()), [each.key for each in tree if draw.random() < 0.7]
        proof = proof_vectors.prove(tree, [each for each in shown if each in keys], shown)
        with contextlib.suppress(Damage):
            found = verify_range(proof, tree_digest(tree), keys)
            assert found == [each for each in tree if each.key in keys]
            accepted += 1
    assert accepted > 1000


def test_the_published_roots_and_inclusion_proofs_of_rfc_6962() -> None:
    tree, leaves = Frontier(), []
    for entry in map(raw, proof_vectors.CT_ENTRIES.split(",")):
        tree.append(entry)
        leaves.append(audit.merkle_leaf(entry))
        assert tree.root() == audit.merkle_root(leaves) == raw(proof_vectors.CT_ROOTS[tree.size])
    for case in VECTORS["inclusion"]:
        at, path = case["index"], [raw(each) for each in case["proof"]]
        assert audit.verify_inclusion(leaves[at], at, case["size"], path, raw(case["root"]))


@pytest.mark.parametrize(
    ("key", "message", "signature"),
    [
        (
            "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a",
            "",
            "e5564300c360ac729086e2cc806e828a84877f1eb8e5d974d873e06522490155"
            "5fb8821590a33bacc61e39701cf9b46bd25bf5f0595bbe24655141438e7a100b",
        ),
        (
            "3d4017c3e843895a92b70aa74d1b7ebc9c982ccf2ec4968cc0cd55f12af4660c",
            "72",
            "92a009a9f0d4cab8720e820b5f642540a2b27b5416503f8fb3762223ebdb69da"
            "085ac1e43e15996e458f3613d0f11d8c387b2eaeb4302aeeb00d291612bb0c00",
        ),
        (
            "fc51cd8e6218a1a38da47ed00230f0580816ed13ba3303ac5deb911548908025",
            "af82",
            "6291d657deec24024827e69c3abe01a30ce548a284743a445e3680d7db5ac3ac"
            "18ff9b538d16f290ae67f760984dc6594a7c15e9716ed28dc027beceea1ec40a",
        ),
    ],
    ids=["1", "2", "3"],
)
def test_the_signatures_of_rfc_8032(key: str, message: str, signature: str) -> None:
    assert ed25519.verify(raw(key), raw(message), raw(signature))
    assert not ed25519.verify(raw(key), raw(message) + b"\0", raw(signature))
    assert not ed25519.verify(raw(key), raw(message), raw(signature) + b"\0")
    assert not ed25519.verify(b"\2" + bytes(31), raw(message), raw(signature))  # not on the curve
