"""Writes what clang-tidy reads: a compilation database of all C++ files that are not exempt.

Usage: lint_units.py BUILD OUTPUT FILE… [--changed FILE…]

The first files are the sources and headers to check outside cpp/. With --changed, only enough units
are kept to read each of those files once.

The units of cpp/ are taken from BUILD as they are. The other files of a target form one unit, so
that GoogleTest is read once for them all. Prints the header filter for clang-tidy.
"""

from __future__ import annotations

import argparse
import json
import os
import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
Entry = dict[str, str]

# Clang cannot read the precompiled headers of GCC, and does not know its parameters.
GCC_ONLY = re.compile(
    r" -Winvalid-pch| -include \S*cmake_pch\S*| --param=\S+| -fno-\S+| -ffold-simple-inlines"
)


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
        {**entry, "command": GCC_ONLY.sub("", entry["command"])}
        for entry, sources in zip(entries, units, strict=True)
        if sources[0].is_relative_to(root / "cpp")
    ]
    grouped: dict[tuple[int, str], list[Path]] = {}
    for file in sorted(files):
        program = "fuzz" if file.parent.name == "fuzz" else ""  # It is a project of its own.
        grouped.setdefault((nearest(file, units), program), []).append(file)
    for (number, _), group in grouped.items():
        entry, unit = entries[number], output / f"{group[0].stem}_{number}.cpp"
        unit.write_text("".join(f'#include "{file}"\n' for file in group), encoding="utf-8")
        command = GCC_ONLY.sub("", entry["command"]).replace(entry["file"], str(unit))
        kept.append({"directory": entry["directory"], "command": command, "file": str(unit)})
    return kept


def files_read(entry: Entry, root: Path) -> set[Path]:
    """The file of an entry, and those of the project that it includes, directly or not."""
    found: set[Path] = set()
    waiting = [Path(entry["file"])]
    while waiting:
        file = waiting.pop().resolve()
        if file in found:
            continue
        found.add(file)
        for name in re.findall(r'^#include "(.+)"', file.read_text(encoding="utf-8"), re.M):
            places = [folder / name for folder in (file.parent, root / "cpp", root / "tests")]
            waiting += [place for place in places if place.is_file()][:1]
    return found


def covering(entries: list[Entry], changed: list[Path], root: Path) -> list[Entry]:
    """Entries that together read all changed files that any entry reads."""
    reads = [files_read(entry, root) for entry in entries]
    chosen: set[int] = set()
    # Sources first, because their units read most of the headers.
    for file in sorted(changed, key=lambda file: (file.suffix != ".cpp", file)):
        readers = [number for number, read in enumerate(reads) if file in read]
        if readers and chosen.isdisjoint(readers):
            chosen.add(readers[nearest(file, [sources_of(entries[each]) for each in readers])])
    return [entries[number] for number in sorted(chosen)]


def main() -> None:
    """Write OUTPUT/compile_commands.json."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path)
    parser.add_argument("output", type=Path)
    parser.add_argument("names", nargs="*")
    parser.add_argument("--changed", nargs="*")
    options = parser.parse_args()
    folder = options.output.resolve()
    folder.mkdir(parents=True, exist_ok=True)
    entries = json.loads((options.build / "compile_commands.json").read_text(encoding="utf-8"))
    entries = database(entries, [ROOT / name for name in options.names], ROOT, folder)
    if options.changed is not None:
        entries = covering(entries, [ROOT / name for name in options.changed], ROOT)
    (folder / "compile_commands.json").write_text(json.dumps(entries, indent=1), encoding="utf-8")
    print("(" + "|".join([r"cpp/[a-z_/]+/[a-z0-9_]+\.[ch]pp", *options.names]) + ")$")


if __name__ == "__main__":
    main()
