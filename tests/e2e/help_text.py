"""Reads what `--help` prints, whose layout depends on the version of CLI11."""

import re

# From CLI11 2.5 on: "  -f,     --file, --credentials FILE", or "          --timeout DURATION".
_FLAGS = re.compile(r"^ {2,10}(-\S+(?:(?<=,) +-\S+)*)", re.M)


def sections(text: str) -> dict[str, str]:
    """The entries under each heading, which is in lower case. Flags read "  -f,--file FILE"."""
    text = _FLAGS.sub(lambda flags: "  " + flags[1].replace(" ", ""), text)
    found = re.findall(r"^(\w+):\n((?:  .*\n)+)", text, re.M)
    return {heading.lower(): entries for heading, entries in found}
