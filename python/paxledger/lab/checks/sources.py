"""Places in the user's source, which may be the cells of a notebook."""

from __future__ import annotations

import functools
import linecache
import sys
from pathlib import Path
from typing import Any


def place(file: str, line: int) -> str:
    """Return a place such as `bank.py:12`, or `In[3]:2` in a notebook."""
    return f"{_name_of(file)}:{line}"


def code(file: str, line: int) -> str:
    """Return a line of the source; empty if that is not at hand."""
    return linecache.getline(file, line).strip()


def stack_of(frames: list[Any]) -> str:
    """Return frames, each (file, line, function), as Python prints them."""
    lines = []
    for file, line, function in frames:
        name = _name_of(file) if _name_of(file).startswith("In[") else file
        lines += [f'  File "{name}", line {line}, in {function}', f"    {code(file, line)}"]
    return "\n".join(filter(str.strip, lines))


def traceback_of(chain: list[Any]) -> str:
    """Return what `check_runner.worker.chain_of` gives as Python prints it."""
    parts = [
        f"Traceback (most recent call last):\n{stack_of(frames)}\n{message}" if frames else message
        for frames, message in chain
    ]
    return "\n\nThat led to:\n\n".join(parts)


@functools.lru_cache(maxsize=256)
def _name_of(file: str) -> str:
    shell = getattr(sys.modules.get("IPython"), "get_ipython", lambda: None)()
    cell = getattr(getattr(shell, "compile", None), "format_code_name", lambda _: None)(file)
    return str(cell[1]) if cell else Path(file).name
