"""The command line of the auditor."""

from __future__ import annotations

import argparse
import re
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

from .answers import ANSWER_MAGIC, Answer, verify_answer
from .backups import BACKUP_MAGIC, FIRST_BACKUP_MAGIC, verify_backup
from .blocks import Block, Head, cluster_id
from .checkpoints import Checkpoint, ClusterKeys
from .nodes import NodeAudit, audit_node, check_checkpoint, compare_nodes, find_nodes
from .proofs import verify_receipt
from .reader import Damage, OtherFormat
from .text_files import STANDARD_INPUT, open_input, read_lines, read_note
from .transactions import PUT, Step, read_steps

_ZSTD_MAGIC = bytes.fromhex("28b52ffd")


class _Shown(NodeAudit):
    """Prints blocks if `listing` is set, and progress if somebody watches a terminal."""

    listing = False
    _bytes_shown = 0

    def show(self, block: Block) -> None:
        """Prints a block: height, hash, link, nonce, and its operations."""
        self._bytes_shown += sum(map(len, block.commands))
        if not self.listing:
            if block.height % 1000 == 0 and sys.stderr.isatty():
                megabytes = self._bytes_shown / 1e6
                text = f"\r{self.path}: height {block.height}, {megabytes:.0f} MB of commands "
                print(text, end="", file=sys.stderr, flush=True)
            return
        print(f"{block.height} {block.hash.hex()}")
        print(f"    previous {block.previous.hex()} timestamp {block.timestamp}", end=" ")
        print(f"nonce {block.nonce} work_bits {block.work_bits}")
        for data in block.commands:
            try:
                command = self.format.parse_command(data)
            except ValueError as error:
                print(f"    {error}: {data[:64]!r}")
                continue
            print(f"    {command.kind} {command.key[:64]!r} {command.value[:64]!r}", end=" ")
            print(f"session {command.session:016x} sequence {command.sequence}", end="")
            print(" with a receipt" if command.receipt else "")


def _report(audit: NodeAudit) -> None:
    for problem in audit.problems:
        print(f"PROBLEM {problem}")
    for note in audit.notes:
        print(f"note    {note}")
    if audit.head is None and audit.problems:
        state = "head unknown"
    else:
        head = audit.head or Head(0, b"")
        state = f"height {head.height} head {head.hash.hex()}"
    verdict = "DAMAGED" if audit.problems else "intact"
    print(f"{audit.path}: {state}, {audit.blocks} blocks in {audit.files} files: {verdict}")


def _signed(checkpoint: Checkpoint, keys: ClusterKeys) -> str:
    """Describe a checkpoint. Raises Damage unless a majority has signed it."""
    signers = ", ".join(checkpoint.verify(keys))
    return f"checkpoint {checkpoint.height} of cluster {keys.cluster:016x} is signed by {signers}"


def _audit_file(path: Path, keys: ClusterKeys) -> int:
    with open_input(path) as file:
        start = file.read(len(BACKUP_MAGIC))
        if start.startswith(_ZSTD_MAGIC):
            print(f"{path}: decompress it first, with `zstd -dc`", file=sys.stderr)
            return 2
        if start in (BACKUP_MAGIC, FIRST_BACKUP_MAGIC):
            backup = verify_backup(start, file, keys)
            messages = f" and {backup.messages} messages" if backup.messages else ""
            print(f"{path}: a complete backup of {backup.keys} keys{messages}")
            print(_signed(backup.checkpoint, keys))
            return 0
        data = start + file.read()
    if named := re.match(rb"paxledger/(answer|backup|receipt)/(\d{1,9})\n", data):
        known = {b"receipt": 3, b"backup": 2, b"answer": 1}[named[1]]
        if int(named[2]) > known:
            raise OtherFormat.of(f"{path}: the {named[1].decode()}", int(named[2]), known)
    if data.startswith(ANSWER_MAGIC):
        print(f"{path}:", *_answer_lines(verify_answer(data, keys)), sep="\n")
        return 0
    write = verify_receipt(data, keys)
    when = _time_text(write.timestamp)
    writes = [Step(PUT, write.key, None, write.value)] if write.key else read_steps(write.value)
    print(f"{path}: {', '.join(map(_write_text, writes))}", end=" ")
    print(f"with revision {write.revision} in block {write.height}, at {when}")
    print(_signed(write.checkpoint, keys))
    return 0


def _time_text(timestamp: int) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(timestamp // 10**6))


def _answer_lines(answer: Answer) -> Iterator[str]:
    keys = f"the keys from {answer.start!r} {f'below {answer.stop!r}' if answer.stop else 'on'}"
    yield (
        f"the {'history' if answer.is_history else 'differences'} of {keys}, "
        f"above revision {answer.since} and up to {answer.until}"
        + ("" if answer.user is None else f", by {answer.user!r}")
        + ("" if answer.limit is None else f", at most {answer.limit}")
    )
    for row in answer.rows:
        values = f"{row.after!r}" if answer.is_history else f"{row.before!r} -> {row.after!r}"
        yield f"  {row.revision} {_time_text(row.timestamp)} {row.user!r} {row.key!r}: {values}"
    yield f"signed by {', '.join(answer.signers)}"


def _write_text(step: Step) -> str:
    if step.increments:
        return f"{step.key!r} was incremented by {int(step.value)}"
    if step.kind == PUT:
        return f"{step.key!r} was set to {step.value!r}"
    if step.stop is None:
        return f"{step.key!r} was deleted"
    return (
        f"the keys from {step.key!r} {f'below {step.stop!r}' if step.stop else 'on'} were deleted"
    )


def _check_signatures(audits: Sequence[NodeAudit], keys: ClusterKeys) -> Iterator[str]:
    """Yield signature problems. Skip checkpoints in signed blocks, whose keys may be older."""
    for audit in audits:
        try:
            if not audit.confirmed:
                raise Damage("no checkpoint covers its blocks")
            print(f"{audit.path}: {_signed(audit.confirmed, keys)}")
            covered = {
                each for each, at in audit.checkpoints.items() if at <= audit.confirmed.height
            }
            for snapshot in audit.snapshots:
                if snapshot.checkpoint not in covered:
                    snapshot.checkpoint.verify(keys)
        except Damage as damage:
            yield f"{audit.path}: {damage.text}"


def _text(argument: str) -> str:
    if not argument.strip():
        raise argparse.ArgumentTypeError("must not be empty")
    return argument.strip()


def _path(argument: str) -> Path:
    return STANDARD_INPUT if _text(argument) == "-" else Path(argument)


def _checkpoint_check(file: Path) -> Callable[[Sequence[NodeAudit]], str | None]:
    """Read the checkpoint now, so that a bad file does not wait for a long audit."""
    kept = Checkpoint.parse(read_note(file))
    return lambda audits: check_checkpoint(audits, kept)


def _audit_directory(options: argparse.Namespace, keys: ClusterKeys | None) -> int:
    nodes = find_nodes(options.path)
    if not nodes:
        print(f"{options.path}: no blocks/ and no node-*/blocks/ in it", file=sys.stderr)
        return 2
    cluster = None if options.cluster is None else cluster_id(options.cluster)
    check = options.checkpoint and _checkpoint_check(options.checkpoint)
    audits = []
    for node in nodes:
        shown = _Shown(node)
        shown.listing = options.list
        archive = options.archive and options.archive / node.absolute().name
        audits.append(audit_node(node, cluster, shown, archive))
        if sys.stderr.isatty():
            print("\r\033[K", end="", file=sys.stderr, flush=True)
        _report(audits[-1])

    complaints = [str(problem) for problem in compare_nodes(audits)]
    if options.head is not None:
        wanted = options.head.lower()
        if not any(found.hex() == wanted for audit in audits for found in audit.hashes.values()):
            complaints.append(f"no node has an intact block with the hash {wanted}")
    if check and (complaint := check(audits)):
        complaints.append(complaint)
    if keys:
        complaints.extend(_check_signatures(audits, keys))
    for complaint in complaints:
        print(f"PROBLEM {complaint}")
    return 1 if complaints or any(audit.problems for audit in audits) else 0


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the auditor, and return its exit code."""
    parser = argparse.ArgumentParser(
        prog="paxledger.audit", description="Verifies a receipt, a backup, or the files of nodes."
    )
    parser.add_argument("path", type=_path, help="a file, or the directory of a node or cluster")
    parser.add_argument("--keys", type=_path, metavar="FILE", help="cluster.pub; needed for a file")
    add = parser.add_argument_group("for a directory").add_argument
    add("--cluster", type=_text, metavar="NAME", help="the cluster that it has to be")
    add("--head", type=_text, metavar="HEX", help="a block hash that has to be in the chain")
    add("--checkpoint", type=_path, metavar="FILE", help="a signed note that it has to continue")
    add("--archive", type=_path, metavar="DIR", help="where the pruned blocks are, in node-N/")
    add("--list", action="store_true", help="print the blocks as well")
    options = parser.parse_args(arguments)
    if [options.path, options.keys, options.checkpoint].count(STANDARD_INPUT) > 1:
        parser.error("only one file can come from standard input")
    try:
        keys = options.keys and ClusterKeys.parse("".join(read_lines(options.keys)))
        if options.path.is_dir():
            return _audit_directory(options, keys)
        options.path.stat()
        if not keys or options.cluster or options.head or options.checkpoint or options.archive:
            parser.error("a file needs --keys, and no other option")
        return _audit_file(options.path, keys)
    except OtherFormat as other:
        print(other.text, file=sys.stderr)
        return 2
    except Damage as damage:
        print(f"PROBLEM {damage.text}")
        return 1
    except OSError as error:
        print(error, file=sys.stderr)
        return 2
