"""Text of users in pictures: keys, names and titles are drawn as they are."""

from __future__ import annotations

from typing import Any

from matplotlib import rcParams
from matplotlib.font_manager import FontProperties, findfont, get_font

# Properties of a matplotlib text that keep it from being read as TeX.
LITERAL: dict[str, Any] = {"parse_math": False, "usetex": False}


def line(text: str, length_max: int | None = None) -> str:
    """Return one line that can be drawn, with escapes for characters that the fonts lack.

    Lone surrogates stand for bytes, as in `os.fsdecode`. What is too long ends with "…".
    """
    families = rcParams["font.family"]
    fonts = [get_font(findfont(FontProperties(family=[family]))) for family in families]

    def drawn(letter: str) -> str:
        if letter.isprintable() and any(font.get_char_index(ord(letter)) for font in fonts):
            return letter
        if "\udc80" <= letter <= "\udcff":
            return f"\\x{ord(letter) & 0xFF:02x}"
        return letter.encode("unicode_escape").decode()

    text = "".join(map(drawn, text if length_max is None else text[: length_max + 1]))
    return text if length_max is None or len(text) <= length_max else f"{text[: length_max - 1]}…"


def lines(text: str) -> str:
    """Return a title that can be drawn; it may have several lines."""
    return "\n".join(map(line, text.splitlines()))
