"""The files of a node as they were at one moment, although the node appends and prunes."""

from __future__ import annotations

import contextlib
import io
import os
import re
from pathlib import Path
from typing import TYPE_CHECKING, BinaryIO

from .block_files import FILE_NAME

if TYPE_CHECKING:
    from _typeshed import WriteableBuffer

HELD_FILES_MAX = 512  # half of the usual limit of descriptors; a node prunes the oldest first
_ATTEMPTS = 100
_SNAPSHOT_NAME = re.compile(r"[0-9]{20}\.(snapshot|received)")


class _FixedFile(io.RawIOBase):
    """A file that ends where it ended when it was opened."""

    def __init__(self, path: Path) -> None:
        self._file = io.FileIO(path)
        self._size = os.fstat(self._file.fileno()).st_size

    def readable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return True

    def seek(self, offset: int, whence: int = os.SEEK_SET) -> int:
        if whence == os.SEEK_END:
            return self._file.seek(self._size + offset)
        return self._file.seek(offset, whence)

    def readinto(self, buffer: WriteableBuffer) -> int:
        wanted = memoryview(buffer)[: max(0, self._size - self._file.tell())]
        count = self._file.readinto(wanted)
        if len(wanted) and not count and os.fstat(self._file.fileno()).st_nlink == 0:
            # Nodes of the first releases truncate what they remove.
            raise OSError(f"{self._file.name} was pruned while it was read; audit a stopped node")
        return count

    def close(self) -> None:
        if hasattr(self, "_file"):
            self._file.close()
        super().close()


def _list(folder: Path | None) -> list[Path]:
    return sorted(folder.iterdir()) if folder else []


class NodeFiles:
    """Lists a data directory or an archive, and keeps open what a running node may remove."""

    def __init__(self, root: Path, archive: Path | None) -> None:
        self.is_archive = not (root / "blocks").is_dir()
        self._held: dict[Path, BinaryIO] = {}
        try:
            self.snapshots, self.blocks = self._hold(root)
            # Last, because a node archives a file before it removes it.
            self.archived = _list(root if self.is_archive else archive)
        except OSError:
            self.close()
            raise

    def _list_node(self, root: Path) -> tuple[list[Path], list[Path]]:
        snapshots = sorted(root.glob("snapshots/*"))
        complete = [path for path in snapshots if _SNAPSHOT_NAME.fullmatch(path.name)]
        return complete, _list(None if self.is_archive else root / "blocks")

    def _hold(self, root: Path) -> tuple[list[Path], list[Path]]:
        """Open the files of a listing that is the same before and afterwards."""
        for _ in range(_ATTEMPTS):
            snapshots, blocks = listing = self._list_node(root)
            wanted = snapshots + [path for path in blocks if FILE_NAME.fullmatch(path.name)]
            for path in wanted[:HELD_FILES_MAX]:
                with contextlib.suppress(FileNotFoundError):  # it is pruned, or take() says so
                    self._held[path] = self.take(path)
            if self._list_node(root) == listing:
                return listing
            self.close()
        raise OSError(f"{root}: the files change faster than they are listed; audit a stopped node")

    def take(self, path: Path) -> BinaryIO:
        """Return a listed file, which the caller closes. Raises OSError."""
        return self._held.pop(path, None) or io.BufferedReader(_FixedFile(path))

    def close(self) -> None:
        """Close the files that were not taken."""
        while self._held:
            self._held.popitem()[1].close()
