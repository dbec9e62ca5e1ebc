"""Files that hold keys and values, which only their owner may read."""

from __future__ import annotations

import contextlib
import os
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import IO


@contextlib.contextmanager
def replace_privately(file: Path) -> Iterator[IO[bytes]]:
    """Yield a stream whose content replaces the file, once the block has ended without an error."""
    descriptor, name = tempfile.mkstemp(prefix=f"{file.name}.partial-", dir=file.parent)
    try:
        with os.fdopen(descriptor, "wb") as stream:
            yield stream
        Path(name).replace(file)
    finally:
        Path(name).unlink(missing_ok=True)


def not_replaced(file: Path, kind: str) -> FileExistsError:
    """Return the refusal to replace a file that is not of this kind."""
    return FileExistsError(
        f"{file} is not {kind}, so it is not replaced; name another path, or remove this one"
    )
