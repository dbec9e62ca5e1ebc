"""Builds a CMake project that knows Paxledger only as installed."""

from __future__ import annotations

import re
import subprocess
from pathlib import Path

from cluster import ROOT


def block_of_the_guide(language: str) -> str:
    text = (ROOT / "docs/guide/cpp.md").read_text(encoding="utf-8")
    (block,) = re.findall(rf"^```{language}\n(.*?)^```$", text, re.M | re.S)
    return block


def example_of_the_guide() -> dict[str, str]:
    return {"CMakeLists.txt": block_of_the_guide("cmake"), "main.cpp": block_of_the_guide("cpp")}


def build_project(files: dict[str, str], folder: Path, prefix: Path, *options: str) -> Path:
    """Returns its program `app`."""
    folder.mkdir()
    for name, text in files.items():
        (folder / name).write_text(text, encoding="utf-8")
    configure = ["cmake", "-G", "Ninja", "-B", "build", f"-DCMAKE_PREFIX_PATH={prefix}", *options]
    subprocess.run(configure, cwd=folder, check=True)
    subprocess.run(["cmake", "--build", "build"], cwd=folder, check=True)
    return folder / "build/app"
