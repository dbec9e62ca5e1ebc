"""Blocks and their commands (docs/spec/chain-format.md)."""

from __future__ import annotations

import hashlib
import struct
from dataclasses import dataclass

from .adoption import (
    is_adoption_of_keys,
    is_adoption_of_leases,
    is_mirror_revision,
    is_progress_report,
)
from .merkle import merkle_leaf, merkle_root
from .reader import Damage
from .topics import TOPIC_KINDS, check_topic_command
from .transactions import TTL_MS, check_transaction
from .tree import STATE_PREFIX

HEADER = struct.Struct("<HBBIQQQQIQ32s32s")
FORMAT_VERSION = 2
WORK_BITS_MAX = 24

COMMAND = struct.Struct("<BBHIQQQQ")
# The kinds from 1 on, and the fields that each one uses.
FIELDS = {
    "open_session": ("argument", "value"),
    "close_session": ("sequence",),
    "put": ("sequence", "key", "value", "receipt"),
    "remove": ("sequence", "argument", "key"),
    "read": ("sequence", "key"),
    "compare_and_put": ("sequence", "argument", "key", "value", "receipt"),
    "change_members": ("argument", "value"),
    "begin_checkpoint": (),
    "checkpoint": ("value",),
    "raise_revision": ("sequence", "argument"),
    "raise_version": ("argument",),
    "transaction": ("sequence", "value", "receipt"),
    "grant_lease": ("sequence", "argument", "value"),
    "renew_leases": ("sequence", "value"),
    "revoke_lease": ("sequence", "argument"),
    "expire_leases": ("value",),
    "compact": ("sequence", "argument"),
    "raise_ids": ("argument",),
    "limit_results": ("argument",),
    "increment": ("sequence", "argument", "key"),
    "prune": ("sequence", "argument", "value"),
    "publish": ("sequence", "argument", "value"),
    "take": ("sequence", "key", "value"),
    "settle": ("sequence", "argument", "key", "value"),
    "edit_topic": ("sequence", "key", "value"),
    "tend_topic": ("key", "value"),
    "configure_fronts": ("sequence", "value"),
    "adopt_keys": ("sequence", "argument", "value"),
    "adopt_leases": ("sequence", "value"),
    "register_front": ("sequence",),
    "record_owner": ("sequence", "value"),
    "move_leases": ("sequence", "argument", "value"),
    "follow_etcd": ("sequence", "value"),
    "mirror_revision": ("sequence", "argument", "value"),
    "report_progress": ("sequence", "argument", "value"),
    "report_comparison": ("sequence", "value"),
    "promote_mirror": ("sequence", "argument"),
    "append": ("sequence", "argument", "value"),
    "take_runs": ("sequence", "key", "value"),
    "carry": ("key", "value"),
    "drop_finished": ("key", "value"),
    "convert_topic": ("argument", "key", "value"),
    "restore_messages": ("sequence", "argument", "key", "value"),
    "limit_failures": ("argument",),
}
# The commands that have the public key of an owner in the place of a key.
OWNER_KINDS = ("configure_fronts", "record_owner", "move_leases")
FRONT_KINDS = (*OWNER_KINDS, "adopt_keys", "adopt_leases", "register_front")
KINDS = tuple(FIELDS)
MIRROR_KINDS = KINDS[KINDS.index("follow_etcd") : KINDS.index("promote_mirror") + 1]
RECEIPT_BIT = 0x80
MEMBER = struct.Struct("<IQ")
KEY_BYTES_MAX = 4096
VALUE_BYTES_MAX = 2 << 20

# ---- hashes


def tagged_sha256(domain: str, *parts: bytes) -> bytes:
    """SHA-256 over domain, a zero byte, and the parts."""
    return hashlib.sha256(b"\0".join((domain.encode("ascii"), b"".join(parts)))).digest()


def cluster_id(name: str) -> int:
    """Return the id of the cluster that is called `name` in cluster.yaml.

    >>> hex(cluster_id("demo"))
    '0x99ebf414fd492603'
    """
    return int.from_bytes(tagged_sha256("paxledger/cluster/1", name.encode())[:8], "little")


def genesis(cluster: int) -> bytes:
    """Return what block 1 of a cluster names as the hash of the block before."""
    return tagged_sha256("paxledger/genesis/1", cluster.to_bytes(8, "little"))


def has_work(ops_root: bytes, nonce: int, work_bits: int) -> bool:
    """Whether the work hash of `nonce` starts with `work_bits` zero bits."""
    work = tagged_sha256("paxledger/work/1", ops_root, nonce.to_bytes(8, "little"))
    return work_bits == 0 or int.from_bytes(work, "big") >> (256 - work_bits) == 0


# ---- blocks


@dataclass(frozen=True)
class Block:
    """A block that passed every check that needs no other block."""

    work_bits: int
    height: int
    nonce: int
    timestamp: int  # microseconds since 1970-01-01T00:00Z, by the leader's clock
    round: int  # with `leader`: the ballot of the first proposal
    leader: int
    leader_time_us: int  # The leader had led for this long.
    previous: bytes
    ops_root: bytes
    hash: bytes
    commands: tuple[bytes, ...]


def split_ops(ops: bytes, op_count: int) -> tuple[bytes, ...]:
    """Return the commands of an ops section. Raises Damage with an offset within the section."""
    commands = []
    at = 0
    for op in range(op_count):
        if len(ops) - at < 4:
            raise Damage(f"the ops end within the length of op {op}", at)
        length = int.from_bytes(ops[at : at + 4], "little")
        if length > len(ops) - at - 4:
            raise Damage(f"the ops end within op {op} of {length} bytes", at)
        commands.append(ops[at + 4 : at + 4 + length])
        at += 4 + length
    if at != len(ops):
        raise Damage(f"{len(ops) - at} bytes follow the last op", at)
    return tuple(commands)


def decode_block(data: bytes) -> Block:
    """Read a block and check all that can be checked from it alone. Raises Damage."""
    if len(data) < HEADER.size:
        raise Damage(f"a block of {len(data)} bytes, expected at least {HEADER.size}")
    version, work_bits, reserved, op_count, *fields = HEADER.unpack_from(data)
    height, nonce, *_, ops_root = fields
    if version != FORMAT_VERSION:
        raise Damage(f"block format version {version}, expected {FORMAT_VERSION}", 0, height)
    if reserved != 0:
        raise Damage("the reserved byte of the block header is not zero", 3, height)
    if height == 0:
        raise Damage("height 0 is genesis, not a block", 8)
    if work_bits > WORK_BITS_MAX:
        raise Damage(f"{work_bits} bits of work, expected at most {WORK_BITS_MAX}", 2, height)
    try:
        commands = split_ops(data[HEADER.size :], op_count)
    except Damage as damage:
        raise Damage(damage.text, HEADER.size + damage.offset, height) from None
    root = merkle_root([merkle_leaf(command) for command in commands])
    if root != ops_root:
        raise Damage(f"ops root {root.hex()}, the header says {ops_root.hex()}", 84, height)
    if not has_work(ops_root, nonce, work_bits):
        raise Damage(f"nonce {nonce} does not do the work of {work_bits} bits", 16, height)
    block_hash = tagged_sha256("paxledger/block/2", data[: HEADER.size])
    fields += [block_hash, commands]  # `Block` has the order of the header
    return Block(work_bits, *fields)


@dataclass(frozen=True)
class Head:
    """The end of a chain: what the next block has to link to."""

    height: int
    hash: bytes

    def then(self, block: Block) -> Head:
        """Return the head after `block`. Raises Damage if it does not link to this one."""
        if block.height != self.height + 1:
            raise Damage(f"height {block.height}, expected {self.height + 1}", 8, self.height + 1)
        if block.previous != self.hash:
            raise Damage(
                f"links to {block.previous.hex()}, the block before has hash {self.hash.hex()}",
                52,
                block.height,
            )
        return Head(block.height, block.hash)


# ---- commands


@dataclass(frozen=True)
class Command:
    """An operation as a client asked for it."""

    kind: str
    session: int
    sequence: int
    acknowledged: int
    argument: int
    key: bytes
    value: bytes
    receipt: bool = False
    client: bytes = b""  # An etcd front has sent the command for this client.


def parse_command(data: bytes) -> Command:
    """Read a command. Raises ValueError: "bad request" or "too large", as the database says."""
    if len(data) < COMMAND.size:
        raise ValueError("bad request")
    version, kind, key_length, value_length, session, sequence, acknowledged, argument = (
        COMMAND.unpack_from(data)
    )
    kind, receipt = kind & ~RECEIPT_BIT, kind >= RECEIPT_BIT
    via = data[COMMAND.size + key_length + value_length :] if version == 3 else b""
    if (version != 2 and not 8 <= len(via) <= 8 + 128) or not 1 <= kind <= len(KINDS):
        raise ValueError("bad request")
    if len(data) != COMMAND.size + key_length + value_length + len(via):
        raise ValueError("bad request")
    if key_length > KEY_BYTES_MAX or value_length > VALUE_BYTES_MAX:
        raise ValueError("bad request" if via else "too large")
    name = KINDS[kind - 1]
    key = data[COMMAND.size : COMMAND.size + key_length]
    value = data[COMMAND.size + key_length : len(data) - len(via)]
    used, optional = FIELDS[name], {"argument": argument, "value": value, "receipt": receipt}
    if name == "convert_topic" and not key:  # It ends the conversion.
        used = ("argument",)
    if (
        session == 0
        or not (acknowledged < sequence if "sequence" in used else sequence == acknowledged == 0)
        or (key_length > 64 if name in OWNER_KINDS else bool(key) != ("key" in used))
        or (via and ("sequence" not in used or name == "close_session"))
        or any(given and field not in used for field, given in optional.items())
        or (key.startswith(STATE_PREFIX) and "key" in used)
        or (name == "open_session" and value_length > 64)
        or (name == "raise_revision" and argument > 2**56)
        or (name == "prune" and value_length not in (0, 8))
        or (name == "raise_version" and argument >= 2**32)
        or (name == "grant_lease" and argument not in TTL_MS)
        or (name == "grant_lease" and value and (value_length != 8 or not any(value)))
        or (name in ("renew_leases", "expire_leases") and value_length not in range(8, 32769, 8))
        or (name == "adopt_keys" and not is_adoption_of_keys(argument, value))
        or (name == "adopt_leases" and not is_adoption_of_leases(value))
        or (name == "move_leases" and not (key and 1 <= value_length <= 64))
        or (name == "follow_etcd" and not 16 <= value_length <= 4096)
        or (name == "mirror_revision" and not is_mirror_revision(argument, value))
        or (name == "report_progress" and not is_progress_report(value))
        or (name == "report_comparison" and value_length != 32)
    ):
        raise ValueError("bad request")
    if name == "transaction":
        check_transaction(value)
    if name in TOPIC_KINDS:
        check_topic_command(name, key, value, argument)
    if name == "increment" and argument >= 2**63:
        argument -= 2**64
    return Command(name, session, sequence, acknowledged, argument, key, value, receipt, via[8:])
