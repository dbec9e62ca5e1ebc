"""The blocks that the nodes agreed on, decoded and verified."""

from __future__ import annotations

import struct
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from datetime import datetime, timedelta, timezone
from typing import overload

from paxledger import _core, audit, display
from paxledger.audit import blocks
from paxledger.audit.topics import TOPIC_KINDS
from paxledger.errors import BadRequest, CorruptionError

# datetime.UTC does not exist in Python 3.10.
_EPOCH = datetime(1970, 1, 1, tzinfo=timezone.utc)  # noqa: UP017
_BLOCKS_SHOWN = 8
_OPERATIONS_SHOWN = 3


@dataclass(frozen=True)
class Outcome:
    """What became of an operation. The node derived it from the blocks; it is not hashed.

    Attributes:
        result: "ok", or why it was refused, such as "compare failed".
        revision: The revision that it created; 0 if it created none.
        changes: The number of keys that it put or deleted.
        repeated: Whether it is a later copy of a request, which did not run.
        user: Who sent it: a name, or the public key of a node; empty unless the cluster is secured.
        succeeded: False if the conditions of a transaction did not hold.
        text: All but the user, as `paxledger log` shows it.

    Example:
        >>> revision = db.put("alice", "555-0100")
        >>> cluster.chain().head.operations[-1].outcome.revision == revision
        True
    """

    result: str
    revision: int
    changes: int
    repeated: bool
    user: str
    succeeded: bool
    text: str


@dataclass(frozen=True)
class Operation:
    """A request of a client, as recorded in a block.

    Attributes:
        kind: "put", "remove", "read", "compare_and_put", "open_session", "close_session",
            "change_members", "begin_checkpoint", "checkpoint", "raise_revision", "raise_version",
            "transaction", "grant_lease", "renew_leases", "revoke_lease", "expire_leases",
            "compact", "raise_ids", "limit_results", "increment", "prune", "publish", "take",
            "settle", "edit_topic", "tend_topic", "configure_fronts", "adopt_keys", "adopt_leases",
            "register_front", "record_owner", "move_leases", "follow_etcd", "mirror_revision",
            "report_progress", "report_comparison", "promote_mirror", "append", "take_runs",
            "carry", "drop_finished", "convert_topic", "restore_messages" or "limit_failures";
            "refused" for an invalid command.
        key: The key, if there is one.
        value: The new value, if there is one; or the encoded voters, checkpoint, transaction or
            ids of leases.
        session: The session of the client.
        sequence: The number of the request within the session.
        argument: The expected revision (compare_and_put, remove), the life of a session in ms,
            the epoch that a change of the members ends, the revision or version to raise or
            compact to, the time to live of a new lease in ms, the lease to revoke, the base of
            ids, the bytes of results to keep, or the amount of an increment.
        receipt: Whether the client asked for a receipt.
        outcome: What became of it; None if the node does not know.
        client: The name of the client for which an etcd front has sent it.

    Example:
        >>> _ = db.put("alice", "555-0100")
        >>> cluster.chain(cluster.leader()).head.operations[-1]
        put(b'alice', b'555-0100')
    """

    kind: str
    key: bytes = b""
    value: bytes = b""
    session: int = 0
    sequence: int = 0
    argument: int = 0
    receipt: bool = False
    outcome: Outcome | None = field(default=None, compare=False)
    client: bytes = b""

    @classmethod
    def parse(cls, command: bytes, outcome: Outcome | None = None) -> Operation:
        """Decode a command of a block."""
        try:
            found = audit.parse_command(command)
        except ValueError:
            return cls("refused", value=command, outcome=outcome)
        fields = {name: each for name, each in vars(found).items() if name != "acknowledged"}
        return cls(**fields, outcome=outcome)

    def __repr__(self) -> str:
        outcome = self.outcome
        if outcome and (outcome.result != "ok" or not outcome.succeeded or outcome.repeated):
            return f"{self._text()} [{outcome.text}]"
        return self._text()

    def _text(self) -> str:
        if self.kind == "transaction":
            return f"transaction({_core.transaction_text(self.value).partition(': ')[2]})"
        if self.kind in (*TOPIC_KINDS, *blocks.FRONT_KINDS, *blocks.MIRROR_KINDS):
            sizes = blocks.KINDS.index(self.kind) + 1, len(self.key), len(self.value)
            head = blocks.COMMAND.pack(2, *sizes, self.session, self.sequence, 0, self.argument)
            text = _core.command_text(head + self.key + self.value)
            return f"{self.kind}({text.partition(' ')[2]})"
        if self.kind == "increment":
            return f"increment({_short(self.key)}, {self.argument})"
        if self.kind.endswith("session"):
            return f"{self.kind}({self.session:016x})"
        if self.kind == "change_members":
            voters = audit.MEMBER.iter_unpack(self.value)
            return f"{self.kind}({', '.join(str(node) for node, _ in voters)})"
        if self.kind == "checkpoint":
            height = int.from_bytes(self.value[8:16], "little")
            return f"{self.kind}({height})"
        if self.kind.endswith("_leases"):
            ids = [str(each) for (each,) in struct.iter_unpack("<Q", self.value)]
            return f"{self.kind}({', '.join(ids[:8])}{', …' if len(ids) > 8 else ''})"
        if self.kind.startswith(("raise_", "compact", "limit_")) or self.kind.endswith("_lease"):
            return f"{self.kind}({self.argument})"
        parts = [_short(each) for each in (self.key, self.value) if each]
        return f"{self.kind}({', '.join(parts)}{', receipt=True' if self.receipt else ''})"


@dataclass(frozen=True, repr=False)
class Block(audit.Block):
    """A block of the chain.

    Attributes:
        height: Its place in the chain, from 1.
        timestamp: Microseconds since 1970, by the clock of the leader.
        round: With `leader`, the ballot under which it was proposed first.
        leader: The node that proposed it first.
        leader_time_us: How long that node had led, in microseconds.
        hash: The hash of its header.
        previous: The hash of the block before.
        ops_root: The Merkle root of its commands.
        nonce: Solves the proof of work.
        work_bits: The difficulty of the proof of work.
        commands: The encoded operations.
        encoded_outcomes: The outcomes of `operations` as bytes; empty if the node lacks them.

    Example:
        >>> block = cluster.chain(1)[0]
        >>> block.height, len(block.hash)
        (1, 32)
    """

    encoded_outcomes: bytes = field(default=b"", compare=False)

    @classmethod
    def decode(cls, encoded: bytes) -> Block:
        """Decode a block and verify its Merkle root and proof of work.

        Raises:
            CorruptionError: The block is invalid.
        """
        try:
            return cls(**vars(audit.decode_block(encoded)))
        except audit.Damage as damage:
            raise CorruptionError(f"block {damage.height or '?'}: {damage.text}") from None

    @property
    def operations(self) -> list[Operation]:
        """The requests of clients in it; empty for a no-op."""
        found = _core.decode_outcomes(self.encoded_outcomes) if self.encoded_outcomes else []
        if len(found) != len(self.commands):
            return [Operation.parse(command) for command in self.commands]
        pairs = zip(self.commands, found, strict=True)
        return [Operation.parse(command, Outcome(*outcome)) for command, outcome in pairs]

    @property
    def time(self) -> datetime:
        """When it was proposed, by the clock of the leader."""
        return _EPOCH + timedelta(microseconds=self.timestamp)

    def encode(self) -> bytes:
        """Return the bytes of the block (docs/spec/chain-format.md)."""
        header = audit.HEADER.pack(
            audit.FORMAT_VERSION,
            self.work_bits,
            0,
            len(self.commands),
            self.height,
            self.nonce,
            self.timestamp,
            self.round,
            self.leader,
            self.leader_time_us,
            self.previous,
            self.ops_root,
        )
        return header + b"".join(len(each).to_bytes(4, "little") + each for each in self.commands)

    def problem(self) -> str | None:
        """Verify the block by itself; return what is wrong, or None.

        Example:
            >>> from dataclasses import replace
            >>> forged = replace(cluster.chain(1)[0], timestamp=0)
            >>> forged.problem()[:12]
            'its hash is '
        """
        try:
            decoded = audit.decode_block(self.encode())
        except audit.Damage as damage:
            return damage.text
        if decoded.hash != self.hash:
            return f"its hash is {decoded.hash.hex()}, expected {self.hash.hex()}"
        return None

    def __repr__(self) -> str:
        operations = [repr(each) for each in self.operations[: _OPERATIONS_SHOWN + 1]]
        if len(operations) > _OPERATIONS_SHOWN:
            operations[-1] = "…"
        return (
            f"<paxledger.Block {self.height} {self.hash.hex()[:12]} after "
            f"{self.previous.hex()[:12]}: {', '.join(operations) or 'no-op'}>"
        )


class Chain(Sequence[Block]):
    """Consecutive blocks, like a list. A notebook shows it as a table.

    Attributes:
        genesis: What block 1 must link to, if that is known.

    Example:
        >>> chain = cluster.chain(1)
        >>> chain[0].height, chain[-1] == chain.head
        (1, True)
    """

    def __init__(self, blocks: Iterable[Block], *, genesis: bytes | None = None) -> None:
        """Create a chain without verifying it."""
        self._blocks = tuple(blocks)
        self.genesis = genesis

    def __len__(self) -> int:
        return len(self._blocks)

    @overload
    def __getitem__(self, index: int) -> Block: ...
    @overload
    def __getitem__(self, index: slice) -> Chain: ...
    def __getitem__(self, index: int | slice) -> Block | Chain:
        if isinstance(index, slice):
            return Chain(self._blocks[index], genesis=self.genesis)
        return self._blocks[index]

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Chain) and self._blocks == other._blocks

    def __hash__(self) -> int:
        return hash(self._blocks)

    @property
    def head(self) -> Block | None:
        """The newest block, or None if there is none."""
        return self._blocks[-1] if self._blocks else None

    @property
    def height(self) -> int:
        """The height of the newest block; 0 if there is none."""
        return self._blocks[-1].height if self._blocks else 0

    def at(self, height: int) -> Block:
        """Return the block of a height.

        Raises:
            BadRequest: The chain has no block of this height.
        """
        index = height - self._blocks[0].height if self._blocks else -1
        if not 0 <= index < len(self._blocks):
            raise BadRequest(f"unknown height: {height}; this is {self!r}")
        return self._blocks[index]

    def verify(self) -> None:
        """Compute every hash again and follow every link.

        Raises:
            CorruptionError: Names the first block that is wrong.

        Example:
            >>> from dataclasses import replace
            >>> chain = cluster.chain(1)
            >>> chain.verify()
            >>> Chain([replace(chain[0], nonce=7), *chain[1:]]).verify()
            Traceback (most recent call last):
                ...
            paxledger.errors.CorruptionError: block 1: its hash is ...
        """
        for index, block in enumerate(self._blocks):
            problem = block.problem() or self._link_problem(index)
            if problem is not None:
                raise CorruptionError(f"block {block.height}: {problem}")

    def _link_problem(self, index: int) -> str | None:
        """Return why a block does not follow the one before it, or None."""
        block = self._blocks[index]
        if index > 0:
            before = audit.Head(self._blocks[index - 1].height, self._blocks[index - 1].hash)
        elif block.height == 1 and self.genesis is not None:
            before = audit.Head(0, self.genesis)
        else:
            return None
        try:
            before.then(block)
        except audit.Damage as damage:
            return damage.text
        return None

    def diff(self, other: Chain) -> int | None:
        """Return the first height at which both chains have different blocks, or None.

        Example:
            >>> cluster.chain(1).diff(cluster.chain(2)) is None
            True
        """
        theirs = {block.height: block.hash for block in other}
        different = (
            block.height
            for block in self._blocks
            if theirs.get(block.height, block.hash) != block.hash
        )
        return next(different, None)

    def _repr_html_(self) -> str:
        first = max(0, len(self) - _BLOCKS_SHOWN)
        rows = [["…", "", "", f"{first:,} more"]] if first else []
        for index, block in enumerate(self._blocks[first:], first):
            operations = [repr(each) for each in block.operations]
            if len(operations) > _OPERATIONS_SHOWN:
                operations[_OPERATIONS_SHOWN:] = [f"… {len(operations) - _OPERATIONS_SHOWN:,} more"]
            content = "".join(map(display.code, operations or ["no-op"]))
            if problem := block.problem() or self._link_problem(index):
                content += display.warning(problem)
            hashes = map(display.short_hash, (block.previous, block.hash))
            rows.append([f"{block.height:,}", *hashes, content])
        columns = ("block", "previous", "hash", "operations")
        return display.page(f"Chain of height {self.height:,}", display.table(columns, rows))

    def __repr__(self) -> str:
        if not self._blocks:
            return "<paxledger.Chain: empty>"
        first = self._blocks[0].height
        head = self._blocks[-1].hash.hex()[:12]
        return f"<paxledger.Chain: blocks {first} to {self.height}, head {head}>"


def _short(text: bytes) -> str:
    return repr(text) if len(text) <= 48 else f"{text[:45]!r}…"
