"""Checkpoints, their signatures, and the keys of a cluster (docs/spec/proof-format.md)."""

from __future__ import annotations

import base64
import hashlib
import re
from dataclasses import dataclass, field

from . import ed25519
from .merkle import verify_consistency
from .reader import Damage, Reader

NOTE_BYTES_MAX = 131_072  # room for 16 post-quantum signatures
SIGNATURES_MAX = 256  # limits the signatures to verify

_ORIGIN = r"paxledger/([0-9a-f]{16})"
_BODY = re.compile(_ORIGIN + r"\n(0|[1-9][0-9]{0,19})\n(\S+)\nstate (\S+)")
# Matches any signer. Surrogates stand for bytes that are not UTF-8.
_SIGNATURE = re.compile(r"— ([^\s+\x00-\x1f\ud800-\udfff]+) (\S+)")
_KEY = re.compile(r"(node-[1-9][0-9]*)\+([0-9a-f]{8})\+(\S+)")


def key_id(name: str, public_key: bytes) -> bytes:
    """Return the four bytes by which a signature names its key."""
    return hashlib.sha256(name.encode() + b"\n\1" + public_key).digest()[:4]


def _from_base64(text: str, size: int | None = None) -> bytes | None:
    """Decode `size` bytes, or any number; None unless `text` is their one valid encoding."""
    try:
        data = base64.b64decode(text)
    except ValueError:
        return None
    return data if size in (None, len(data)) and base64.b64encode(data).decode() == text else None


@dataclass(frozen=True)
class ClusterKeys:
    """The content of cluster.pub."""

    cluster: int
    keys: dict[str, bytes]  # public keys by name

    @classmethod
    def parse(cls, text: str) -> ClusterKeys:
        """Read the text of cluster.pub. Raises Damage."""
        first, *lines = text.removesuffix("\n").split("\n")
        origin = re.fullmatch(_ORIGIN, first)
        if origin is None or not lines:
            raise Damage("invalid keys: expected the line paxledger/CLUSTER, then a key per line")
        keys: dict[str, bytes] = {}
        for line in lines:
            found = _KEY.fullmatch(line)
            key = _from_base64(found[3], 33) if found else None
            if not found or not key or key[0] != 1 or key_id(found[1], key[1:]).hex() != found[2]:
                raise Damage(f"invalid key: {line!r}")
            if found[1] in keys or key[1:] in keys.values():
                raise Damage(f"repeated name or key: {line!r}")
            keys[found[1]] = key[1:]
        return cls(int(origin[1], 16), keys)


Signatures = tuple[tuple[str, bytes, bytes], ...]


def read_signatures(lines: str) -> Signatures:
    """Read the lines after the text of a note. Raises Damage."""
    if lines.count("\n") > SIGNATURES_MAX:
        raise Damage(f"invalid checkpoint: more than {SIGNATURES_MAX} signatures")
    signatures = []
    for line in lines.split("\n")[:-1]:
        signed = _SIGNATURE.fullmatch(line)
        if not signed or not (data := _from_base64(signed[2])) or len(data) <= 4:
            raise Damage("invalid checkpoint: malformed signature line")
        signatures.append((signed[1], data[:4], data[4:]))
    return tuple(signatures)


def signers_of(text: str, signatures: Signatures, keys: ClusterKeys, what: str) -> list[str]:
    """Return the names of those who signed a text. Raises Damage unless they are a majority."""
    signers = []
    for name, key in keys.keys.items():
        own = (each[2] for each in signatures if each[:2] == (name, key_id(name, key)))
        if any(ed25519.verify(key, text.encode(), signature) for signature in own):
            signers.append(name)
    if 2 * len(signers) <= len(keys.keys):
        raise Damage(
            f"{what} has valid signatures of {len(signers)} of {len(keys.keys)} keys, "
            "expected a majority"
        )
    return signers


@dataclass(frozen=True)
class Checkpoint:
    """The digests of the history and of the state after a block."""

    cluster: int
    height: int
    chain: bytes
    state: bytes
    # Name, key id and signature; not checked before verify().
    signatures: Signatures = field(default=(), compare=False, repr=False)

    @classmethod
    def parse(cls, note: str) -> Checkpoint:
        """Read a signed note. Raises Damage."""
        if len(note.encode(errors="replace")) > NOTE_BYTES_MAX:
            raise Damage(f"invalid checkpoint: larger than {NOTE_BYTES_MAX} bytes")
        body, separator, lines = note.partition("\n\n")
        found = _BODY.fullmatch(body)
        if found is None or not separator or not note.endswith("\n"):
            raise Damage("invalid checkpoint: not a signed note of Paxledger")
        chain, state = _from_base64(found[3], 32), _from_base64(found[4], 32)
        if chain is None or state is None or int(found[2]) >= 2**64:
            raise Damage("invalid checkpoint: malformed height or digest")
        return cls(int(found[1], 16), int(found[2]), chain, state, read_signatures(lines))

    @classmethod
    def decode(cls, value: bytes) -> Checkpoint:
        """Read the value of a `checkpoint` command. Raises Damage."""
        reader = Reader(value)
        fields = reader.integer(8), reader.integer(8), reader.take(32), reader.take(32)
        signatures = []
        while reader.left:
            name = f"node-{reader.integer(4)}"
            signatures.append((name, key_id(name, reader.take(32)), reader.take(64)))
        return cls(*fields, tuple(signatures))

    def body(self) -> str:
        """Return the text that nodes sign."""
        chain, state = (base64.b64encode(each).decode() for each in (self.chain, self.state))
        return f"paxledger/{self.cluster:016x}\n{self.height}\n{chain}\nstate {state}\n"

    def verify(self, keys: ClusterKeys) -> list[str]:
        """Return the names of the signers. Raises Damage unless they are a majority of `keys`."""
        if self.cluster != keys.cluster:
            raise Damage(
                f"the checkpoint is of cluster {self.cluster:016x}, the keys of {keys.cluster:016x}"
            )
        return signers_of(self.body(), self.signatures, keys, f"checkpoint {self.height}")

    def verify_extends(self, old: Checkpoint, consistency: bytes) -> None:
        """Raise Damage unless `consistency` proves that this history begins with that of `old`."""
        hashes = [consistency[at : at + 32] for at in range(0, len(consistency), 32)]
        if (
            old.cluster != self.cluster
            or (old.height == self.height and old != self)
            or len(consistency) % 32 != 0
            or not verify_consistency(old.height, old.chain, self.height, self.chain, hashes)
        ):
            raise Damage(f"checkpoint {self.height} does not continue checkpoint {old.height}")
