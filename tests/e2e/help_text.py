"""Reads what `--help` prints, also that of older releases, where CLI11 chose the layout."""

import re

_FLAGS = re.compile(r"^ {2,10}(-\S+(?:(?<=,) +-\S+)*)", re.M)
_CHOICES = re.compile(r"^(  \S+) \{", re.M)
_KINDS = {name: name for name in ("options", "positionals", "examples")}
_KINDS["arguments"] = "positionals"


def sections(text: str) -> dict[str, str]:
    """The entries of "options", "positionals", "examples", and of all groups as "subcommands".

    Options read "  -f,--file FILE" or "  --role TEXT:{read,write}".
    """
    text = _FLAGS.sub(lambda flags: "  " + flags[1].replace(" ", ""), text)
    text = _CHOICES.sub(r"\1 TEXT:{", text)
    found: dict[str, str] = {}
    for heading, entries in re.findall(r"^(\w[\w ]*):\n((?:  .*\n)+)", text, re.M):
        kind = _KINDS.get(heading.lower(), "subcommands")
        found[kind] = found.get(kind, "") + entries
    return found
