"""Free ports and a temporary directory for the nodes of a local cluster."""

from __future__ import annotations

import fcntl
import os
import random
import shutil
import socket
import tempfile
import weakref
from pathlib import Path
from typing import IO

from paxledger.errors import ProcessError

_BLOCK = 32  # The largest cluster has 9 nodes, with 3 ports each.
_BLOCKS_MAX = 110


def _outgoing_range() -> tuple[int, int]:
    """Return the range of ephemeral ports, which outgoing connections may take at any time."""
    try:
        text = Path("/proc/sys/net/ipv4/ip_local_port_range").read_text(encoding="ascii")
        first, last = (int(word) for word in text.split())
    except (OSError, ValueError):
        return 32768, 60999
    return first, last


def _first_ports() -> list[int]:
    """Return where blocks may begin: below the ephemeral ports if there is room, else above."""
    first, last = _outgoing_range()
    below = range(first - _BLOCK, 10_000, -_BLOCK)[:_BLOCKS_MAX]
    above = range(last + 1, 65_536 - _BLOCK, _BLOCK)[:_BLOCKS_MAX]
    return list(below or above or range(20_000, 20_000 + _BLOCKS_MAX * _BLOCK, _BLOCK))


def _is_free(port: int) -> bool:
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True


class PortBlock:
    """Loopback ports and a directory that no other cluster of this user has, until close().

    Each block has a lock file, which interpreters that look for ports at the same time respect; a
    block of which any port is taken by somebody else is passed over. What an interpreter that was
    killed has left in the directory is removed by the next one that gets the block.

    Attributes:
        directory: Does not exist yet. It is removed by close().
    """

    _all: weakref.WeakSet[PortBlock] = weakref.WeakSet()
    _next_block: PortBlock | None = None

    def __init__(self) -> None:
        self._process = os.getpid()
        folder = Path(tempfile.gettempdir()).resolve() / f"paxledger-{os.getuid()}"
        try:
            folder.mkdir(mode=0o700, exist_ok=True)
            if folder.lstat().st_uid != os.getuid():
                raise ProcessError(f"{folder} belongs to another user; set TMPDIR to another one")
            self._reserve(folder)
        except OSError as failure:
            raise ProcessError(
                f"cannot make a cluster in {folder}: {failure.filename or folder}: "
                f"{failure.strerror or failure}"
            ) from failure

    def _reserve(self, folder: Path) -> None:
        candidates = _first_ports()
        random.shuffle(candidates)
        # Prefer blocks with leftover directories, so that those get removed.
        candidates.sort(key=lambda first: not (folder / str(first)).exists())
        for first in candidates:
            lock = (folder / f"{first}.lock").open("w")
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except OSError:
                lock.close()
                continue
            if all(_is_free(port) for port in range(first, first + _BLOCK)):
                self._lock: IO[str] = lock
                self._ports = iter(range(first, first + _BLOCK))
                self.directory = folder / str(first)
                shutil.rmtree(self.directory, ignore_errors=True)
                PortBlock._all.add(self)
                return
            lock.close()
        raise ProcessError(
            f"no {_BLOCK} free ports in a row from {min(candidates)} to {max(candidates) + _BLOCK}:"
            " other clusters use them all; close those that are not needed"
        )

    def take(self) -> int:
        """Return the next port. When the block is used up, it reserves another one."""
        if (port := next(self._ports, None)) is not None:
            return port
        self._next_block = self._next_block or PortBlock()
        return self._next_block.take()

    def close(self) -> None:
        """Remove the directory, and let others have the ports."""
        # After a fork in C, `_forked` has not run.
        if not self._lock.closed and self._process == os.getpid():
            shutil.rmtree(self.directory, ignore_errors=True)
        self._lock.close()
        if self._next_block is not None:
            self._next_block.close()

    def __del__(self) -> None:
        if hasattr(self, "_lock"):  # `_lock` is missing if `__init__` has failed.
            self.close()

    @classmethod
    def _forked(cls) -> None:
        # A child that lives on must not hold the ports of its parent.
        for block in list(cls._all):
            block._lock.close()


os.register_at_fork(after_in_child=PortBlock._forked)
