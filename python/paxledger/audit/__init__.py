"""Verifies receipts, backups and the files of nodes, without any other code of Paxledger.

    python3 -m paxledger.audit FILE --keys cluster.pub
    python3 -m paxledger.audit DIR [--keys cluster.pub] [--checkpoint FILE] [--archive DIR]

FILE is a receipt, the proof of an answer, or a decompressed backup; - is standard input. DIR is the
data directory or the archive of a node, or holds several as `node-1/`, `node-2/`, … The first
problem of each file is printed, and the nodes are compared with each other. The exit code is 0 if
all is well, 1 if something is wrong, and 2 if there was nothing to read, or a newer format. Nothing
is ever written.

This is a second implementation of docs/spec/chain-format.md and proof-format.md, on purpose.
It needs only Python's standard library: copy this folder, and run `python3 -m audit` beside it.
Before Python 3.14, compressed block files also need the system's libzstd.
"""

from .answers import Answer, verify_answer
from .block_files import crc32c
from .blocks import (
    FORMAT_VERSION,
    HEADER,
    MEMBER,
    Block,
    Command,
    Head,
    cluster_id,
    decode_block,
    genesis,
    has_work,
    parse_command,
    tagged_sha256,
)
from .checkpoints import Checkpoint, ClusterKeys
from .merkle import merkle_leaf, merkle_root, verify_consistency, verify_inclusion
from .nodes import NodeAudit, audit_node, check_checkpoint
from .program import main
from .proofs import Proof, Receipt, verify_receipt
from .reader import Damage, OtherFormat

__all__ = [
    "Answer",
    "Block",
    "Checkpoint",
    "ClusterKeys",
    "Command",
    "Damage",
    "FORMAT_VERSION",
    "HEADER",
    "Head",
    "MEMBER",
    "NodeAudit",
    "OtherFormat",
    "Proof",
    "Receipt",
    "audit_node",
    "check_checkpoint",
    "cluster_id",
    "crc32c",
    "decode_block",
    "genesis",
    "has_work",
    "main",
    "merkle_leaf",
    "merkle_root",
    "parse_command",
    "tagged_sha256",
    "verify_answer",
    "verify_consistency",
    "verify_inclusion",
    "verify_receipt",
]
