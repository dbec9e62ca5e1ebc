"""The auditor gives a verdict on mutated files, and never vouches for changed content.

Each writer builds valid files from parts, and passes each part through `change` before it computes
the checksum, hash or signature over it. So a mutation reaches the code behind these checks.
"""

from __future__ import annotations

import contextlib
import functools
import io
import itertools
import os
import random
import re
import struct
import tarfile
import tracemalloc
from collections.abc import Callable, Iterator
from hashlib import sha256
from pathlib import Path

import pytest
from proof_vectors import TREE, checkpoint, key_line, keys_text, note, only, prove, sized
from test_audit import CLUSTER, checkpoint_at, frame_ends, framed, sealed, vector_files, vectors

from cluster import ROOT
from paxledger import audit
from paxledger.audit.backups import BACKUP_MAGIC
from paxledger.audit.proofs import RECEIPT_PREFIX, TRANSACTION_RECEIPT_MAGIC
from paxledger.audit.reader import Reader
from paxledger.audit.tree import STATE_PREFIX, Entry, tree_digest

SEED = os.environ.get("PAXLEDGER_MUTATION_SEED", "1")
MUTATIONS = 250  # for each writer
FIRST_FILE = f"blocks/{1:020}.blocks"
BLOCKS = vector_files()[0][1]
COMMANDS = [bytes.fromhex(each["bytes"]) for each in vectors("commands")["good"]]
KEYS = keys_text(1).encode()
KEY_LINE = key_line(1)

Change = Callable[[bytes], bytes]
Files = dict[str, bytes]
Writer = Callable[[Change], Files]


def mutate(data: bytes, rng: random.Random) -> bytes:
    at, size = rng.randrange(len(data) + 1), rng.choice((1, 1, 2, 4, 8))
    before, old, after = data[:at], data[at : at + size], data[at + size :]
    near = (int.from_bytes(old, "little") + rng.choice((-1, 1))) % 256**size
    same_size = [rng.randbytes(size), bytes(size), b"\xff" * size, near.to_bytes(size, "little")]
    new = rng.choice([*same_size * 3, b"", old * 2, old * 5000])
    result = before if rng.random() < 0.05 else before + new + after
    return result if result != data else mutate(data, rng)


def change_of_one(part: int, rng: random.Random) -> Change:
    numbers = itertools.count()
    return lambda data: mutate(data, rng) if next(numbers) == part else data


def mutants(write: Writer) -> Iterator[Files]:
    parts: list[bytes] = []
    write(lambda data: parts.append(data) or data)
    rng = random.Random(SEED + write.__name__)
    for _ in range(MUTATIONS):
        yield write(change_of_one(rng.randrange(len(parts)), rng))


def run(folder: Path, files: Files, *options: str) -> tuple[int, str]:
    """Audit the file "proof" if there is one, else the folder. A failure leaves the files there."""
    for name, data in files.items():
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_bytes(data)
    arguments = [str(folder / "proof")] if "proof" in files else [str(folder), "--list"]
    arguments += [f"--{name}={folder / name}" for name in ("keys", "checkpoint") if name in files]
    output = io.StringIO()
    with contextlib.redirect_stdout(output), contextlib.redirect_stderr(output):
        code = audit.main([*arguments, *options])
    text = output.getvalue()
    assert code in (0, 1, 2) and text
    assert (code == 1) == ("PROBLEM" in text)
    return code, text


# ---- the writers


@functools.cache
def sample(archive: str, name: str) -> bytes:
    with tarfile.open(ROOT / f"tests/releases/{archive}.tar.xz") as files:
        (member,) = (each for each in files if each.name.endswith(name))
        return files.extractfile(member).read()


@functools.cache
def signed(claim: audit.Checkpoint) -> bytes:
    return note(claim.body(), [1]).encode()


def with_checksum(data: bytes) -> bytes:
    return data + struct.pack("<I", audit.crc32c(data))


def blocks(change: Change, original: bytes = BLOCKS) -> Files:
    data = with_checksum(change(original[:56]))
    for height, (start, end) in enumerate(itertools.pairwise(frame_ends(original)), 1):
        block = change(original[start + 24 : end])
        data += with_checksum(change(framed(block, height)[:20])) + block
    return {FIRST_FILE: data}


def old_blocks(change: Change) -> Files:
    return blocks(change, sample("6ae62e5/reserved-keys", f"node-1/{FIRST_FILE}"))


def compressed_blocks(change: Change) -> Files:
    # The one piece is a Zstandard frame with one raw block (RFC 8878).
    size = len(BLOCKS)
    head = struct.pack("<IBI", 0xFD2FB528, 0xA0, size) + (size << 3 | 1).to_bytes(3, "little")
    piece = change(head) + change(BLOCKS)
    header = change(b"PXLK\2\0\0\0" + struct.pack("<QQ", size, 4096)) + bytes(32)
    return {FIRST_FILE: with_checksum(header) + change(struct.pack("<Q", 68 + len(piece))) + piece}


def identity(change: Change) -> Files:
    lines = b"paxledger-data-directory " + change(b"6")
    lines += change(b"\ncluster-id %016x\n" % audit.cluster_id(CLUSTER))
    return {FIRST_FILE: BLOCKS, "identity": lines + b"crc32c %08x\n" % audit.crc32c(lines)}


def snapshot(change: Change, forge: Change = bytes) -> Files:
    """The snapshot at height 2 of a node that has pruned the blocks up to there."""
    claim, rest = checkpoint_at(2), BLOCKS[frame_ends(BLOCKS)[2] :]
    head = audit.decode_block(rest[24:]).previous
    state = {b"chain/" + (2).to_bytes(8, "big"): claim.chain, b"engine": head}
    pairs = sorted((STATE_PREFIX + forge(key)[:99], forge(value)) for key, value in state.items())
    entries = [Entry(key, 0, 0, 0, value) for key, value in pairs]
    record = struct.pack("<QQ", claim.cluster, 2) + claim.chain + tree_digest(entries)
    data = b""
    for piece in map(change, (record, *(each.head() + sized(each.value) for each in entries), b"")):
        header = struct.pack("<4sIQQII", b"PXLS", 1, 2, len(data), len(piece), audit.crc32c(piece))
        data += with_checksum(change(header)) + piece
    return {
        f"snapshots/{2:020}.snapshot": data,
        f"blocks/{3:020}.first": b"",
        f"blocks/{3:020}.blocks": with_checksum(BLOCKS[:16] + struct.pack("<Q", 3) + head) + rest,
    }


def trust_file(change: Change) -> Files:
    claim = checkpoint_at(2)
    keys = f"paxledger/{claim.cluster:016x}\n{KEY_LINE}".encode()
    parts = b"paxledger/trust/1\n", keys, signed(claim)
    return {FIRST_FILE: BLOCKS, "checkpoint": b"".join(map(change, parts))}


def receipt(change: Change) -> Files:
    names = {"proof": "deed.receipt", "keys": "cluster.pub"}
    return {role: change(sample("85e0529/receipt", name)) for role, name in names.items()}


def answer(change: Change) -> Files:
    proof, keys = (sample("85e0529/proofs", name) for name in ("diff.proof", "cluster.pub"))
    return {"proof": change(proof), "keys": keys}


def backup(change: Change) -> Files:
    tree = prove(TREE, [entry.key for entry in TREE])
    page = sized(change(signed(checkpoint(8, state=tree_digest(TREE)))), b"", b"", change(tree))
    return {"proof": change(BACKUP_MAGIC + sized(page + sized(b""))), "keys": KEYS}


def forged_snapshot(change: Change) -> Files:
    return snapshot(bytes, forge=change)


def forged_commands(change: Change) -> Files:
    """Commands are independent, so one mutated part decides the mutations of them all."""
    commands = COMMANDS
    if (seed := change(bytes(99))) != bytes(99):
        rng = random.Random(seed)
        commands = [mutate(command, rng)[:1000] for command in COMMANDS]
    return {FIRST_FILE: BLOCKS[:60] + framed(sealed({"height": 1}, BLOCKS[24:56], commands), 1)}


def forged_receipt(change: Change) -> Files:
    original = sample("85e0529/receipt-transaction", "deed.receipt")
    writes = change(Reader(original.removeprefix(TRANSACTION_RECEIPT_MAGIC)).string())
    record = change(bytes(16)) + sha256(writes).digest() + STATE_PREFIX + b"transaction/"
    key = RECEIPT_PREFIX + bytes(8)
    tree = [Entry(key, 0, 0, 0, record)]
    claim = signed(checkpoint(8, state=tree_digest(tree)))
    body = sized(writes, claim, key, only(key).end, prove(tree, [key]), b"")
    return {"proof": TRANSACTION_RECEIPT_MAGIC + body, "keys": KEYS}


# ---- the tests


@pytest.mark.long
@pytest.mark.parametrize("write", [blocks, old_blocks, snapshot, backup])
def test_every_mutation_is_found(write: Writer, tmp_path: Path) -> None:
    code, text = run(tmp_path, write(bytes))
    assert code == 0
    # Only a known head protects the last block.
    options = [f"--head={head}" for head in re.findall(r" head (\w{64})", text)]
    for files in mutants(write):
        code, text = run(tmp_path, files, *options)
        assert code != 0, text


@pytest.mark.long
@pytest.mark.parametrize("write", [compressed_blocks, identity, trust_file, receipt, answer])
def test_a_mutation_is_found_or_changes_no_content(write: Writer, tmp_path: Path) -> None:
    """These have bytes that may change, such as a signature beyond the majority."""
    code, original = run(tmp_path, write(bytes))
    assert code == 0
    options = [f"--head={head}" for head in re.findall(r" head (\w{64})", original)]
    for files in mutants(write):
        code, text = run(tmp_path, files, *options)
        assert code != 0 or text.partition("signed by")[0] == original.partition("signed by")[0]


@pytest.mark.long
@pytest.mark.parametrize("write", [forged_commands, forged_snapshot, forged_receipt])
def test_any_content_with_valid_hashes_gets_a_verdict(write: Writer, tmp_path: Path) -> None:
    codes = [run(tmp_path, files)[0] for files in mutants(write)]
    assert 0 in codes, "no mutation got past the checks"


def replacing(old: bytes, new: bytes) -> Change:
    return lambda data: new + data[len(old) :] if data.startswith(old) else data


@pytest.mark.quick
def test_a_version_of_thousands_of_digits_is_another_format(tmp_path: Path) -> None:
    assert run(tmp_path, identity(replacing(b"6", b"6" * 5000)))[0] == 2


def test_a_false_length_in_a_snapshot_takes_no_memory(tmp_path: Path) -> None:
    start = struct.pack("<4sIQQ", b"PXLS", 1, 2, 0)
    files = snapshot(replacing(start + struct.pack("<I", 80), start + b"\xff" * 4))
    tracemalloc.start()
    try:
        assert run(tmp_path, files)[0] == 1
        assert tracemalloc.get_traced_memory()[1] < 100 << 20
    finally:
        tracemalloc.stop()


@pytest.mark.parametrize("size", [0, 2**32 - 1])
def test_a_compressed_file_of_a_wrong_size_is_damaged(size: int, tmp_path: Path) -> None:
    old, new = (b"PXLK\2\0\0\0" + struct.pack("<Q", each) for each in (len(BLOCKS), size))
    assert run(tmp_path, compressed_blocks(replacing(old, new)), f"--cluster={CLUSTER}")[0] == 1
