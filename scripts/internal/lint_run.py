"""Runs clang-tidy on the units that lint_units.py has chosen, except those that passed before.

A unit that passes leaves a stamp in FOLDER/passed. The name of the stamp is a hash of the version
of clang-tidy, the rules, the compiler's command and the files of the project that the unit reads.
"""

from __future__ import annotations

import argparse
import hashlib
import json
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lint_units import ROOT, Entry, files_read

RULES = (".clang-tidy", "scripts/lint-exempt.txt")
OPTIONS = ("-quiet", "-extra-arg=-Wno-error", "-extra-arg=-Wreserved-identifier")


def fingerprint(entry: Entry, version: str, root: Path) -> str:
    """Return a hash of everything that the findings in a unit depend on."""
    digest = hashlib.sha256(repr((version, OPTIONS, entry["command"])).encode())
    for file in [*(root / name for name in RULES), *sorted(files_read(entry, root))]:
        digest.update(hashlib.sha256(file.read_bytes()).digest())
    return digest.hexdigest()


def lint(entry: Entry, command: list[str], stamp: Path) -> bool:
    """Print the findings of a unit, and return whether it has passed."""
    if stamp.exists():
        return True
    done = subprocess.run([*command, entry["file"]], capture_output=True, text=True)
    if done.returncode != 0:
        print(f"{entry['file']} has failed:\n{done.stdout}{done.stderr}", flush=True)
        return False
    stamp.parent.mkdir(exist_ok=True)
    stamp.touch()
    return True


def main() -> int:
    """Lint the units of FOLDER/compile_commands.json side by side."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("folder", type=Path)
    parser.add_argument("header_filter")
    options = parser.parse_args()
    folder = options.folder
    entries = json.loads((folder / "compile_commands.json").read_text(encoding="utf-8"))
    version = subprocess.check_output([options.program, "--version"], text=True)
    command = [options.program, *OPTIONS, f"-p={folder}", f"-header-filter={options.header_filter}"]

    def passes(entry: Entry) -> bool:
        return lint(entry, command, folder / "passed" / fingerprint(entry, version, ROOT))

    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        results = list(pool.map(passes, entries))
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
