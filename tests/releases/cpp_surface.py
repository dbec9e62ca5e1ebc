"""The declarations of the C++ library, as facts for `surface.py`. Types are compared as text."""

import re
from collections.abc import Iterator

from cluster import ROOT

NAMES = "client coordination errors history topics transaction".split()
HEADERS = [f"paxledger/{name}.hpp" for name in NAMES]


def split(text: str, ends: str) -> Iterator[str]:
    """Splits C++ after each of these characters that is outside of all brackets."""
    opening, closing = ("({<", ")}>") if ends == "," else ("({", ")}")
    depth = start = 0
    for place, character in enumerate(text):
        depth += (character in opening) - (character in closing)
        if (depth == 0 and character in ends) or place == len(text) - 1:
            if part := text[start : place + 1].strip(" ,;"):
                yield part
            start = place + 1


def function_facts(name: str, result: str, rest: str) -> Iterator[str]:
    yield name
    if result:
        yield f"{name} returns {result}"
    for place, each in enumerate(split(next(split(rest, ")"))[1:-1], ",")):
        declared, _, default = each.partition(" = ")
        kind = re.sub(r" \w+$", "", declared)
        yield f"{name}({kind} at {place})"
        if default:
            yield f"{name}({kind} at {place} is optional)"


def declarations(text: str, scope: str = "", public: bool = True) -> Iterator[str]:
    """Knows only the plain C++ of the public headers, and fails on any other."""
    fields_before = 0
    for part in split(text, ";}"):
        while label := re.match(r"(public|protected|private): ", part):
            public, part = label[1] == "public", part[label.end() :]
        part = re.sub(r"template <.*?> |\[\[.*?\]\] |\b(inline|explicit|virtual) ", "", part)
        if not public or re.fullmatch(
            r"friend .*|using [\w:]+|(class|struct) \w+|.* = delete", part
        ):
            continue
        if found := re.fullmatch(
            r"(namespace|class|struct|enum class) ([\w:]+)(.*?) \{(.*)\}", part
        ):
            kind, name, base, body = found[1], scope + found[2], found[3], found[4]
            yield name
            if kind == "enum class":
                yield from (f"{name}::{each.split()[0]}" for each in split(body, ","))
                continue
            if ":" in base:
                yield f"{name} is a {base.split()[-1]}"
            yield from declarations(body, name + "::", kind != "class")
        elif found := re.match(r"using (\w+) =", part):
            yield scope + found[1]
        elif not part.startswith("std::function<") and (
            found := re.fullmatch(r"([^=({]*?) ?(operator[^(]+|~?\w+)(\(.*)", part)
        ):
            yield from function_facts(scope + found[2], found[1], found[3])
        elif found := re.fullmatch(r"([^={]+) (\w+)( = .*|\{.*\})?", part):
            yield f"{scope}{found[2]} has the type {found[1]}"
            yield f"{scope}{found[2]} at {fields_before}"  # initializers depend on the order
            fields_before += 1
        else:
            raise ValueError(f"cannot read this declaration in {scope}: {part}")


def facts() -> Iterator[str]:
    headers = list(HEADERS)
    for header in headers:  # grows by those that they include
        text = (ROOT / "cpp" / header).read_text(encoding="utf-8")
        headers += set(re.findall(r'#include ["<](paxledger/.*)[">]', text)) - set(headers)
        yield f"#include <{header}>"
        yield from declarations(" ".join(re.sub(r"//.*|^#.*", "", text, flags=re.M).split()))
