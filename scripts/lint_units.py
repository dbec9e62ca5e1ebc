"""Writes what clang-tidy reads: a compilation database of all C++ files that are not exempt.

Usage: lint_units.py BUILD OUTPUT FILE…     FILE: the sources and headers to check outside cpp/

The units of cpp/ are taken from BUILD as they are. The other files of a target form one unit, so
that GoogleTest is read once for them all. Prints the header filter for clang-tidy.
"""

from __future__ import annotations

import json
import os
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
Entry = dict[str, str]

# Clang cannot read the precompiled header of GCC.
PRECOMPILED = re.compile(r" -Winvalid-pch| -include \S*cmake_pch\S*")


def sources_of(entry: Entry) -> list[Path]:
    """The source files that an entry compiles."""
    file = Path(entry["file"])
    if file.parent.name != "Unity":
        return [file]
    return [Path(name) for name in re.findall(r'#include "(.+)"', file.read_text(encoding="utf-8"))]


def nearest(file: Path, units: list[list[Path]]) -> int:
    """The unit that compiles a file. For a header, or a file of another preset, the nearest one."""

    def nearness(number: int) -> int:
        return max(len(Path(os.path.commonpath([file, each])).parts) for each in units[number])

    return max(range(len(units)), key=nearness)


def database(entries: list[Entry], files: list[Path], root: Path, output: Path) -> list[Entry]:
    """The entries of cpp/, and one for each target that has any of `files`."""
    units = [sources_of(entry) for entry in entries]
    kept = [
        entry
        for entry, sources in zip(entries, units, strict=True)
        if sources[0].is_relative_to(root / "cpp")
    ]
    grouped: dict[tuple[int, str], list[Path]] = {}
    for file in sorted(files):
        program = file.name if file.parent.name == "fuzz" else ""  # each has the same entry point
        grouped.setdefault((nearest(file, units), program), []).append(file)
    for (number, _), group in grouped.items():
        entry, unit = entries[number], output / f"{group[0].stem}_{number}.cpp"
        unit.write_text("".join(f'#include "{file}"\n' for file in group), encoding="utf-8")
        command = PRECOMPILED.sub("", entry["command"]).replace(entry["file"], str(unit))
        kept.append({"directory": entry["directory"], "command": command, "file": str(unit)})
    return kept


def main(build: str, output: str, *names: str) -> None:
    """Write OUTPUT/compile_commands.json."""
    folder, files = Path(output).resolve(), [ROOT / name for name in names]
    folder.mkdir(parents=True, exist_ok=True)
    entries = json.loads(Path(build, "compile_commands.json").read_text(encoding="utf-8"))
    text = json.dumps(database(entries, files, ROOT, folder), indent=1)
    (folder / "compile_commands.json").write_text(text, encoding="utf-8")
    print("(" + "|".join([r"cpp/[a-z/]+/[a-z0-9_]+\.[ch]pp", *names]) + ")$")


if __name__ == "__main__":
    main(*sys.argv[1:])
