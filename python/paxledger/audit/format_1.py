"""Blocks and commands of format 1, which release 0.0.1 wrote.

    header := 1:u16 work_bits:u8 0:u8 op_count:u32 height:u64 timestamp:u64 nonce:u64
              previous:bytes[32] ops_root:bytes[32]
    hash   := SHA-256("paxledger/block/1" 0x00 header)

Timestamps never fall. Commands have version 1, and only the first six kinds. All else, block files
included, is as in format 2.
"""

from __future__ import annotations

import struct

from .blocks import (
    COMMAND,
    KEY_BYTES_MAX,
    KINDS,
    WORK_BITS_MAX,
    Block,
    Command,
    has_work,
    split_ops,
    tagged_sha256,
)
from .merkle import merkle_leaf, merkle_root
from .reader import Damage

_HEADER = struct.Struct("<HBBIQQQ32s32s")


class BlockDecoder:
    """Reads the blocks of one chain in their order."""

    def __init__(self) -> None:
        self._timestamp = 0

    def __call__(self, data: bytes) -> Block:
        """Read a block, and check all but its link. Raises Damage."""
        if len(data) < _HEADER.size:
            raise Damage(f"a block of {len(data)} bytes, expected at least {_HEADER.size}")
        version, work_bits, reserved, count, height, timestamp, nonce, previous, root = (
            _HEADER.unpack_from(data)
        )
        if version != 1 or reserved != 0:
            raise Damage("expected a block header of format 1")
        try:
            commands = split_ops(data[_HEADER.size :], count)
        except Damage as damage:
            raise Damage(damage.text, _HEADER.size + damage.offset) from None
        if merkle_root([merkle_leaf(command) for command in commands]) != root:
            raise Damage("the commands do not match the root in the header", 64)
        if work_bits > WORK_BITS_MAX or not has_work(root, nonce, work_bits):
            raise Damage(f"nonce {nonce} does not do the work of {work_bits} bits", 24)
        if timestamp < self._timestamp:
            raise Damage("the block is older than the one before", 16)
        self._timestamp = timestamp
        digest = tagged_sha256("paxledger/block/1", data[: _HEADER.size])
        return Block(work_bits, height, nonce, timestamp, 0, 0, 0, previous, root, digest, commands)


def parse_command(data: bytes) -> Command:
    """Read a command. Raises ValueError: "bad request" or "too large", as that release said."""
    if len(data) < COMMAND.size:
        raise ValueError("bad request")
    version, kind, key_length, value_length, session, sequence, acknowledged, argument = (
        COMMAND.unpack_from(data)
    )
    if version != 1 or not 1 <= kind <= 6 or len(data) != COMMAND.size + key_length + value_length:
        raise ValueError("bad request")
    if key_length > KEY_BYTES_MAX or value_length > 1 << 20:
        raise ValueError("too large")
    name = KINDS[kind - 1]
    key, value = data[COMMAND.size :][:key_length], data[COMMAND.size + key_length :]
    if (
        session == 0
        or not (
            sequence == acknowledged == 0 if name == "open_session" else acknowledged < sequence
        )
        or bool(key) == name.endswith("_session")
        or (value and not name.endswith("put"))
        or (argument and name not in ("open_session", "compare_and_put"))
    ):
        raise ValueError("bad request")
    return Command(name, session, sequence, acknowledged, argument, key, value, False)
