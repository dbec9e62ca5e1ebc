"""Makes tests/vectors/proofs.json: valid proofs, and what a forger would try.

Each case has a `name`, and is `valid` or not. Notes and keys are text, other bytes hexadecimal.
test_audit_proofs.py compares the file with this; PAXLEDGER_REWRITE_VECTORS=1 writes it instead.
"""

from __future__ import annotations

import base64
import json
import struct
from collections.abc import Iterator, Sequence
from dataclasses import replace
from hashlib import sha256, sha512
from typing import Any

from paxledger.audit import Checkpoint, cluster_id, ed25519
from paxledger.audit.checkpoints import key_id
from paxledger.audit.proofs import RECEIPT_MAGIC, RECEIPT_PREFIX
from paxledger.audit.tree import EMPTY, Entry, KeyRange, first_difference, tree_digest

Case = dict[str, Any]
CLUSTER = cluster_id("vectors")

# The test vectors of Certificate Transparency for RFC 6962: entries, roots by size, consistency
# proofs by both sizes, and inclusion proofs by index and size.
CT_ENTRIES = ",00,10,2021,3031,40414243,5051525354555657,606162636465666768696a6b6c6d6e6f"
CT_ROOTS = """
e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855
6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d
fac54203e7cc696cf0dfcb42c92a1d9dbaf70ad9e621f4bd8d98662f00e3c125
aeb6bcfe274b70a14fb067a5e5578264db0fa9b51af5e0ba159158f329e06e77
d37ee418976dd95753c1c73862b9398fa2a2cf9b4ff0fdfe8b30cd95209614b7
4e3bbb1f7b478dcfe71fb631631519a3bca12c9aefca1612bfce4c13a86264d4
76e67dadbcdf1e10e1b74ddc608abd2f98dfb16fbce75277b5232a127f2087ef
ddb89be403809e325750d3d263cd78929c2942b7942a34b77e122c9594a74c8c
5dc9da79a70659a9ad559cb701ded9a2ab9d823aad2f4960cfe370eff4604328""".split()
_OF_1 = "96a296d224f285c67bee93c30f8a309157f0daa35dc5b87e410b78630a09cfc7"
_OF_23 = "5f083f0a1a33ca076a95279832580db3e0ef4584bdff1f54c8a360f50de3031e"
_OF_4 = "bc1a0643b12e4d2d7c77918f44e0f4f79a838b6cf9ec5b5c283e1f4d88599e6b"
_OF_45 = "0ebc5d3437fbe2db158b9f126a1d118e308181031d0a949f8dededebc558ef6a"
_OF_67 = "ca854ea128ed050b41b35ffc1b87b8eb2bde461e9e3b5596ece6b9d5975a0ae0"
_OF_4567 = "6b47aaf29ee3c2af9af889bc1fb9254dabd31177f16232dd6aab035ca39bf6e4"
CT_CONSISTENCY = {
    (1, 1): "",
    (1, 8): _OF_1 + _OF_23 + _OF_4567,
    (6, 8): _OF_45 + _OF_67 + CT_ROOTS[4],
    (2, 5): _OF_23 + _OF_4,
}
CT_INCLUSION = {
    (0, 1): [],
    (0, 8): [_OF_1, _OF_23, _OF_4567],
    (5, 8): [_OF_4, _OF_67, CT_ROOTS[4]],
    (2, 3): [CT_ROOTS[2]],
    (1, 5): [CT_ROOTS[1], _OF_23, _OF_4],
}


def sized(*parts: bytes) -> bytes:
    return b"".join(struct.pack("<I", len(part)) + part for part in parts)


def sign(node: int, message: bytes = b"") -> tuple[bytes, bytes]:
    """The public key and signature (RFC 8032 §5.1.6) of the secret with 32 bytes `node`."""
    digest = sha512(bytes([node]) * 32).digest()
    secret = int.from_bytes(digest[:32], "little") & (2**254 - 8) | 2**254
    nonce = ed25519.hash_to_scalar(digest[32:] + message)
    key, r = (ed25519.encode(ed25519.multiply(each, ed25519.BASE)) for each in (secret, nonce))
    s = (nonce + ed25519.hash_to_scalar(r + key + message) * secret) % ed25519.ORDER
    return key, r + s.to_bytes(32, "little")


def key_line(node: int, key: bytes = b"") -> str:
    name, key = f"node-{node}", key or sign(node)[0]
    return f"{name}+{key_id(name, key).hex()}+{base64.b64encode(bytes([1]) + key).decode()}\n"


def keys_text(count: int = 3) -> str:
    return f"paxledger/{CLUSTER:016x}\n" + "".join(map(key_line, range(1, count + 1)))


def signature_line(node: int, key: bytes, signature: bytes) -> str:
    return f"— node-{node} {base64.b64encode(key_id(f'node-{node}', key) + signature).decode()}\n"


def cosignature(name: str = "witness.example/w1", size: int = 8 + 64) -> str:
    """A line of an unknown key. By default it has the size of c2sp.org/tlog-cosignature."""
    return f"— {name} {base64.b64encode(bytes(range(4 + size))).decode()}\n"


def note(body: str, nodes: Sequence[int] = (1, 2)) -> str:
    return body + "\n" + "".join(signature_line(node, *sign(node, body.encode())) for node in nodes)


def prove(
    entries: Sequence[Entry], inside: Sequence[bytes], outside: Sequence[bytes] = ()
) -> bytes:
    """A tree proof with the true root that shows just these keys, whether that is enough or not."""
    first = entries[0]
    if not any(entry.key in (*inside, *outside) for entry in entries):
        return b"\3" + tree_digest(entries)
    if len(entries) == 1 and first.key in inside:
        return b"\0" + first.head() + sized(first.value)
    if len(entries) == 1:
        return b"\1" + first.head() + sha256(first.value).digest()
    position, at = min(
        (first_difference(entries[at - 1].key, entries[at].key), at)
        for at in range(1, len(entries))
    )
    children = (prove(part, inside, outside) for part in (entries[:at], entries[at:]))
    return struct.pack("<BH", 2, position) + b"".join(children)


def only(key: bytes) -> KeyRange:
    return KeyRange(key, key + b"\0")


KEYS = [b"a", b"a\0", b"ab", b"b", b"d", b"\xff\xff"]
TREE = [Entry(key, n, 2 * n, 2, b"v%d" % n) for n, key in enumerate(KEYS, 1)]


def range_cases() -> Iterator[Case]:
    b, prefix = prove(TREE, [b"b"]), KeyRange(b"a", b"b")
    bare_root = struct.pack("<BH", 2, 1) + prove(TREE[:-1], []) + prove(TREE[-1:], [])
    valid = {
        "present": (only(b"b"), b),
        "present, and a prefix of other keys": (only(b"a"), prove(TREE, [b"a"])),
        "absent between keys": (only(b"c"), prove(TREE, [], [b"b"])),
        "absent before all keys": (only(b"\0"), prove(TREE, [], [b"a"])),
        "absent, and a prefix of a key": (only(b"\xff"), prove(TREE, [], KEYS[-1:])),
        "a prefix": (prefix, prove(TREE, KEYS[:3])),
        "a range without an end": (KeyRange(b"d"), prove(TREE, KEYS[4:])),
        "everything": (KeyRange(), prove(TREE, KEYS)),
    }
    forged = {
        "another value": (only(b"b"), b.replace(b"v4", b"v5")),
        "another revision": (only(b"b"), b.replace(struct.pack("<Q", 8), struct.pack("<Q", 9))),
        "another key": (only(b"c"), b.replace(sized(b"b"), sized(b"c"))),
        "another position": (only(b"b"), b"\2\2" + b[2:]),
        "a position behind the key": (only(b"b"), b"\2\xff\xff" + b[3:]),
        "a key outside the range is shown as inside": (only(b"c"), b),
        "absent: the key is shown as outside": (only(b"b"), prove(TREE, [], [b"b"])),
        "absent: hidden between its neighbours": (only(b"b"), prove(TREE, [], [b"ab", b"d"])),
        "absent: hidden beside a longer key": (only(b"a"), prove(TREE, [], [b"a\0"])),
        "absent: hidden beside a shorter key": (only(b"a\0"), prove(TREE, [], [b"a"])),
        "absent: the root is hidden": (only(b"b"), prove(TREE, [])),
        "absent: both children are hidden": (only(b"b"), bare_root),
        "absent: no proof": (only(b"b"), b""),
        "a range lacks its first key": (prefix, prove(TREE, KEYS[1:3])),
        "a range lacks a middle key": (prefix, prove(TREE, [b"a", b"ab"])),
        "a range lacks its last key": (prefix, prove(TREE, KEYS[:2])),
        "a range without an end lacks its last key": (KeyRange(b"d"), prove(TREE, [b"d"])),
        "truncated": (only(b"b"), b[:-1]),
        "a second root": (only(b"b"), b + prove(TREE, [])),
        "an unknown kind of node": (only(b"b"), b"\4" + b[1:]),
    }
    for name, (keys, proof) in (valid | forged).items():
        case = {"name": name, "valid": name in valid, "from": keys.start, "to": keys.end}
        found = {"keys": [key for key in KEYS if key in keys]} if name in valid else {}
        yield {**case, "proof": proof, **found}
    everything = {"from": "", "to": "", "proof": "", "keys": []}
    yield {"name": "the empty tree", "valid": True, "state": EMPTY, **everything}


def checkpoint(height: int, **changes: Any) -> Checkpoint:
    return replace(Checkpoint(CLUSTER, height, bytes.fromhex(CT_ROOTS[height]), EMPTY), **changes)


def consistency_cases() -> Iterator[Case]:
    old, new, proof = checkpoint(2), checkpoint(5), CT_CONSISTENCY[2, 5]
    valid = {
        f"RFC 6962, from {a} to {b}": (checkpoint(a), checkpoint(b), hashes)
        for (a, b), hashes in CT_CONSISTENCY.items()
    }
    forged = {
        "a rewritten history": (checkpoint(2, chain=EMPTY), new, proof),
        "a rewritten history of 6": (
            checkpoint(6, chain=EMPTY),
            checkpoint(8),
            CT_CONSISTENCY[6, 8],
        ),
        "a rollback": (new, old, proof),
        "a fork at the same height": (old, checkpoint(2, chain=EMPTY), ""),
        "another state at the same height": (old, checkpoint(2, state=old.chain), ""),
        "another cluster": (old, checkpoint(5, cluster=7), proof),
        "no hashes": (old, new, ""),
        "a hash too many": (old, new, proof + _OF_4),
        "a byte too many": (old, new, proof + "00"),
    }
    for name, (a, b, hashes) in (valid | forged).items():
        notes = {"old": note(a.body(), []), "new": note(b.body(), [])}
        yield {"name": name, "valid": name in valid, **notes, "proof": hashes}


def note_cases() -> Iterator[Case]:
    body = checkpoint(8).body()
    one, (key, signature) = note(body, [1]), sign(2, body.encode())
    large = (int.from_bytes(signature[32:], "little") + ed25519.ORDER).to_bytes(32, "little")
    valid = {
        "two of three": note(body),
        "an unknown key beside a majority": note(body, [9, 3, 1]),
        "an invalid signature beside a majority": note(body) + signature_line(3, *sign(3)),
        "a witness after a majority": note(body) + cosignature(),
        "a witness before a majority": note(body).replace("\n\n", "\n\n" + cosignature()),
        "a witness with the name of a node": note(body) + cosignature("node-1"),
        "a witness with a name beyond ASCII": note(body) + cosignature("témoin—1"),
        "witnesses with every padding": note(body)
        + "".join(cosignature(size=n) for n in (1, 2, 3)),
        "a short signature beside a majority": note(body) + signature_line(3, key, signature[:-3]),
    }
    forged = {
        "no signature": note(body, []),
        "one of three": one,
        "one node twice": note(body, [1, 1]),
        "an unknown key": note(body, [1, 9]),
        "another key under a known name": one + signature_line(2, *sign(1, body.encode())),
        "one node and a witness": one + cosignature(),
        "a true signature under another name": note(body).replace("node-2", "witness-2"),
        "a node with a leading zero": note(body).replace("node-2", "node-02"),
        "a node above 32 bits": note(body).replace("node-2", f"node-{2**32 + 2}"),
        "a true signature with a further byte": one + signature_line(2, key, signature + b"\0"),
        "a signature of another text": one + signature_line(2, *sign(2)),
        "a scalar above the order": one + signature_line(2, key, signature[:32] + large),
        "another height": note(body).replace("\n8\n", "\n9\n"),
        "a height with a leading zero": note(body).replace("\n8\n", "\n08\n"),
        "another state": note(body).replace("state A", "state B"),
        "an unsigned line": note(body).replace("\n\n", "\nmore\n\n"),
        "another cluster": note(checkpoint(8, cluster=7).body()),
    }
    line = signature_line(3, *sign(3))
    for name, extra in {
        "text": "Received:\n",
        "an empty line": "\n",
        "a hyphen for the dash": line.replace("—", "-"),
        "no name": cosignature(""),
        "a name with a plus": cosignature("a+b"),
        "a name with a space": cosignature("a b"),
        "a name with a wide space": cosignature("a\u2003b"),
        "a name with a next-line character": cosignature("a\x85b"),
        "a name with an escape": cosignature("a\x1b[2Jb"),
        "a name alone": "— witness\n",
        "a key id alone": cosignature(size=0),
        "base64 with unused bits": "— witness AAAAAAB=\n",
        "base64 for URLs": "— witness AAAAAA-_\n",
        "text after a signature": cosignature().replace("\n", " paid\n"),
        "base64 without padding": line.replace("=", ""),
        "a carriage return": line.replace("\n", "\r\n"),
    }.items():
        forged[f"{name} after a majority"] = note(body) + extra
    for name, text in (valid | forged).items():
        yield {"name": name, "valid": name in valid, "note": text}
    for name, keys in {
        "two of four": keys_text(4),
        "no keys": keys_text(0),
        "a repeated name": keys_text(2) + key_line(2, sign(3)[0]),
        "a repeated key": keys_text(2) + key_line(3, key),
        "a wrong key id": keys_text().replace("node-3", "node-4"),
    }.items():
        yield {"name": name, "valid": False, "note": note(body), "keys": keys}


def receipt_cases() -> Iterator[Case]:
    record = struct.pack("<QQ", 1_800_000_000_000_000, 5) + sha256(b"555-0100").digest() + b"alice"
    key, absent = (RECEIPT_PREFIX + revision.to_bytes(8, "big") for revision in (7, 8))
    ordinary = b"x" + key[1:]  # which any user can write
    tree = [Entry(ordinary, 1, 1, 1, record), Entry(key, 0, 0, 0, record)]
    body = checkpoint(8, state=tree_digest(tree)).body()

    def receipt(keys: KeyRange, proof: bytes, nodes: Sequence[int] = (1, 2)) -> bytes:
        parts = note(body, nodes).encode(), keys.start, keys.end, proof, b""
        return RECEIPT_MAGIC + sized(b"555-0100", *parts)

    true = receipt(only(key), prove(tree, [key]))
    write = {"key": b"alice", "value": b"555-0100", "revision": 7, "height": 5}
    yield {"name": "a write", "valid": True, "receipt": true, **write}
    signed = note(body).encode()
    witness = cosignature().encode()
    cosigned = true.replace(sized(signed), sized(signed + witness))
    yield {"name": "cosigned by a witness", "valid": True, "receipt": cosigned, **write}
    for name, data in {
        "a note that is not UTF-8": true.replace(sized(signed), sized(signed + b"\xff\n")),
        "a name that is not UTF-8": cosigned.replace(b"witness", b"wit\xffess"),
        "another value": true.replace(b"555-0100", b"555-0666"),
        "another key": true.replace(b"alice", b"carol"),
        "signed by a minority": receipt(only(key), prove(tree, [key]), [1]),
        "an ordinary key with the same value": receipt(only(ordinary), prove(tree, [ordinary])),
        "an absent entry": receipt(only(absent), prove(tree, [], [key])),
        "a range from an earlier revision": receipt(KeyRange(key[:-1] + b"\1"), prove(tree, [key])),
        "a byte too many": true + b"\0",
    }.items():
        yield {"name": name, "valid": False, "receipt": data}


def text() -> str:
    """The file, with a case on each line. `keys` and `state` apply where a case has none."""
    sections: dict[str, Any] = {
        "keys": keys_text(),
        "state": tree_digest(TREE),
        "entries": [{k: v for k, v in vars(entry).items() if k != "lease"} for entry in TREE],
        "ranges": list(range_cases()),
        "consistency": list(consistency_cases()),
        "notes": list(note_cases()),
        "receipts": list(receipt_cases()),
        "inclusion": [
            {
                "entry": CT_ENTRIES.split(",")[at],
                "index": at,
                "size": n,
                "root": CT_ROOTS[n],
                "proof": path,
            }
            for (at, n), path in CT_INCLUSION.items()
        ],
    }

    def dump(value: Any) -> str:
        if isinstance(value, list):
            return "[\n  " + ",\n  ".join(map(dump, value)) + "\n ]"
        return json.dumps(value, default=bytes.hex)

    return (
        "{\n" + ",\n".join(f' "{name}": {dump(each)}' for name, each in sections.items()) + "\n}\n"
    )
