"""`paxledger notebooks`: copies the course into a folder, and opens it in JupyterLab.

The package has examples/ and docs/ as they are in the sources. In the copy, the notebooks are at
the top and the pages in paxledger-docs/, so the links between them are rewritten.
"""

from __future__ import annotations

import argparse
import importlib.util
import json
import os
import posixpath
import re
import shlex
import sys
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from pathlib import Path

PACKAGE = Path(__file__).parent
DOCS = "paxledger-docs"
# The packages of the extra `lab` of pyproject.toml.
NEEDED = (
    "jupyterlab",
    "anywidget",
    "pandas",
    "pyarrow",
    "matplotlib",
    "pydantic",
    "cloudpickle",
    "tqdm",
    "pyzmq",
)
_MODULE_OF = {"pyzmq": "zmq"}

# Code is matched too, so that nothing in it is taken for a link.
_LINK = re.compile(r"```.*?```|`[^`\n]*`|\[([^\[\]]*)\]\(([^)\s#:]+)(#[^)\s]*)?\)", re.DOTALL)


def course(source: Path = PACKAGE / "course") -> dict[str, bytes]:
    """Return the files of a copy of the course, by their paths in it."""
    places = {f"examples/{file.name}": file.name for file in source.glob("examples/*.ipynb")}
    if not places:
        raise FileNotFoundError(f"no notebooks in {source}; install the package again")
    for file in source.glob("docs/**/*.*"):
        places[str(file.relative_to(source))] = f"{DOCS}/{file.relative_to(source / 'docs')}"
    files = {}
    for name, place in sorted(places.items()):
        content = (source / name).read_bytes()
        relink = partial(_LINK.sub, partial(_moved_link, name, places))
        if name.endswith(".md"):
            content = relink(content.decode()).encode()
        elif name.endswith(".ipynb"):
            content = _with_text(content, relink)
        files[place] = content
    return files


def _moved_link(name: str, places: Mapping[str, str], link: re.Match[str]) -> str:
    """Rewrite a link of the file `name` for the copy. A target outside of it becomes plain text."""
    text, path, anchor = link.groups("")
    if not path:
        return link[0]
    target = posixpath.normpath(posixpath.join(posixpath.dirname(name), path))
    if target not in places:
        return f"{text} (`{target}` in the sources)"
    moved = posixpath.relpath(f"/{places[target]}", posixpath.dirname(f"/{places[name]}"))
    return f"[{text}]({moved}{anchor})"


def _with_text(content: bytes, change: Callable[[str], str]) -> bytes:
    notebook = json.loads(content)
    for cell in notebook["cells"]:
        if cell["cell_type"] == "markdown":
            cell["source"] = change("".join(cell["source"])).splitlines(keepends=True)
    return (json.dumps(notebook, indent=1, ensure_ascii=False) + "\n").encode()


def copy_missing(files: Mapping[str, bytes], folder: Path) -> list[str]:
    """Write the files that `folder` lacks. Return the names of those that differ there."""
    kept = []
    for name, content in files.items():
        file = folder / name
        file.parent.mkdir(parents=True, exist_ok=True)
        try:
            file.touch(exist_ok=False)
        except FileExistsError:
            if not file.is_file() or file.read_bytes() != content:
                kept.append(name)
            continue
        try:
            file.write_bytes(content)
        except BaseException:
            file.unlink()  # The next run would mistake a partial file for the user's work.
            raise
    return kept


def _folder(text: str) -> Path:
    if not text:
        raise argparse.ArgumentTypeError("must not be empty; use . for this folder")
    return Path(os.path.expanduser(text)).absolute()  # noqa: PTH111 (Path's raises for ~name)


def _port(text: str) -> int:
    if not re.fullmatch("[0-9]{1,5}", text) or int(text) > 65535:
        raise argparse.ArgumentTypeError(f"expected a number from 0 to 65535, found {text!r}")
    return int(text)


def _parse(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="paxledger notebooks",
        usage="%(prog)s [FOLDER] [OPTION...] [-- OPTION OF JUPYTERLAB...]",
        description="Copy the course into a folder, and open it in JupyterLab. "
        "Files that are there already stay as they are.",
    )
    add = parser.add_argument
    add("folder", nargs="?", default=".", type=_folder, metavar="FOLDER", help="default: this one")
    add("--copy-only", action="store_true", help="do not start JupyterLab")
    add("--no-browser", action="store_true", help="print JupyterLab's address, open no browser")
    add("--port", type=_port, help="where JupyterLab listens; default: 8888 or the next free one")
    end = arguments.index("--") if "--" in arguments else len(arguments)
    return parser.parse_args(arguments[:end], argparse.Namespace(jupyter=arguments[end + 1 :]))


def _become_jupyter(options: argparse.Namespace, first: str) -> None:
    missing = [name for name in NEEDED if not importlib.util.find_spec(_MODULE_OF.get(name, name))]
    if missing:
        install = shlex.join([sys.executable, "-m", "pip", "install", *missing])
        sys.exit(f"error: the notebooks need packages that are missing; run:\n  {install}")
    command = [sys.executable, "-m", "jupyterlab", f"--ServerApp.root_dir={options.folder}"]
    command.append(f"--LabApp.default_url=/lab/tree/{first}")
    if options.no_browser:
        command.append("--no-browser")
    if options.port is not None:
        command.append(f"--port={options.port}")
    if os.geteuid() == 0:
        command.append("--allow-root")
    # With these settings, clicks on a cluster do not wait until the running cell ends.
    settings = filter(None, [os.environ.get("JUPYTER_CONFIG_PATH"), str(PACKAGE / "jupyter")])
    environment = {**os.environ, "JUPYTER_CONFIG_PATH": os.pathsep.join(settings)}
    os.execve(sys.executable, [*command, *options.jupyter], environment)


def main(arguments: Sequence[str]) -> None:
    """Run the command with the arguments that follow `notebooks`."""
    options = _parse(arguments)
    try:
        files = course()
        kept = copy_missing(files, options.folder)
    except OSError as error:
        sys.exit(f"error: cannot copy the course into {options.folder}: {error}")
    first = min(name for name in files if name.endswith(".ipynb"))
    print(f"The course is in {options.folder}. Begin with {first}.", flush=True)
    if kept:
        print("Kept, although they differ from the originals (delete one to get that):")
        print(*(f"  {name}" for name in kept), sep="\n", flush=True)
    if not options.copy_only:
        _become_jupyter(options, first)
