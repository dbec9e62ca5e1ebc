"""An option of a benchmark, and the functions that parse the values of options."""

from __future__ import annotations

import argparse
import math
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

WINDOW_SECONDS_MAX = 300  # The generators of bench/clients.py must outlast a warm-up and a window.
VALUE_BYTES_MAX = 2 << 20  # the largest value that a node accepts

Options = argparse.Namespace


@dataclass(frozen=True)
class Option:
    """`kind` parses the value. `bool` makes a switch, and a tuple lists repeatable choices."""

    name: str
    kind: Callable[[str], object] | tuple[str, ...]
    default: object
    help: str
    tiny: object = None  # With `--tiny`, this replaces the default.

    def add_to(self, parser: argparse.ArgumentParser, is_tiny: bool) -> None:
        """Teach this option to a parser."""
        default = self.tiny if is_tiny and self.tiny is not None else self.default
        text = f"{self.help} (default: {default})" if default else self.help
        if isinstance(self.kind, tuple):
            parser.add_argument(self.name, action="append", choices=self.kind, help=text)
        elif self.kind is bool:
            parser.add_argument(self.name, action="store_true", help=text)
        elif self.name.startswith("--"):
            parser.add_argument(self.name, type=self.kind, default=default, help=text)
        else:
            parser.add_argument(self.name, nargs="*", default=default, help=text)


def count(text: str) -> int:
    """Parse a whole number that may be zero."""
    if not text.replace("_", "").isdecimal():
        raise argparse.ArgumentTypeError(f"expected a whole number, not {text!r}")
    return int(text)


def positive(text: str) -> int:
    """Parse a whole number above zero."""
    if count(text) == 0:
        raise argparse.ArgumentTypeError("expected a number above 0")
    return count(text)


def positive_float(text: str) -> float:
    """Parse a finite number above zero."""
    if not 0 < float(text) < math.inf:
        raise argparse.ArgumentTypeError(f"expected a number above 0, not {text!r}")
    return float(text)


def window_seconds(text: str) -> int:
    """Parse the length of a warm-up or of a measured window."""
    if positive(text) > WINDOW_SECONDS_MAX:
        raise argparse.ArgumentTypeError(f"expected at most {WINDOW_SECONDS_MAX} seconds")
    return positive(text)


def names(text: str) -> list[str]:
    """Parse a list with commas, and drop repetitions."""
    return list(dict.fromkeys(text.split(",")))


def positives(text: str) -> list[int]:
    """Parse whole numbers above zero, separated by commas."""
    return [positive(each) for each in names(text)]


def value_size(text: str) -> int:
    """Parse the size of a value that may be empty."""
    if count(text) > VALUE_BYTES_MAX:
        raise argparse.ArgumentTypeError(f"a value has at most {VALUE_BYTES_MAX:,} bytes")
    return count(text)


def positive_value_size(text: str) -> int:
    """Parse the size of a value that has at least one byte."""
    value_size(text)
    return positive(text)


def value_sizes(text: str) -> list[int]:
    """Parse such sizes, separated by commas."""
    return [positive_value_size(each) for each in names(text)]


def existing_folder(text: str) -> Path:
    """Parse the path of a folder that exists."""
    if not Path(text).is_dir():
        raise argparse.ArgumentTypeError(f"there is no folder {text!r}")
    return Path(text)


def workloads(text: str) -> list[str]:
    """Parse a list of `put` and `get`."""
    if set(names(text)) - {"put", "get"}:
        raise argparse.ArgumentTypeError(f"expected put, get or both, not {text!r}")
    return names(text)


def connection_shapes(text: str) -> list[tuple[int, int]]:
    """Parse a list such as 64,16x4 into connections and the requests of each."""
    pairs = (each.partition("x") for each in names(text))
    found = [(positive(number), positive(requests or "1")) for number, _, requests in pairs]
    if any(number > 256 or number * requests > 4096 for number, requests in found):
        raise argparse.ArgumentTypeError("a process has at most 256 connections and 4096 requests")
    return found
