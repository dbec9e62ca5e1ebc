"""What README and docs/ say is executed, and what they name exists."""

from __future__ import annotations

import inspect
import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from types import ModuleType

import pytest

import paxledger
import paxledger.lab
import paxledger.sim
from cluster import BIN_DIR, COMMAND, DAEMON, ROOT, Cluster
from cluster_fixtures import MakeCluster
from waiting import scaled

PAGES = sorted(
    [*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md"), *ROOT.glob("bench/*.md")]
    + [*ROOT.glob("tests/**/README.md")]
)
REFERENCE = ROOT / "docs/reference"
SPECIFICATIONS = ROOT / "docs/spec"
# The programs and commands of the guides to the ZeroMQ front need one: see test_zeromq_guide.py.
RUN_PAGES = [page for page in PAGES if not page.match("docs/guide/zeromq*.md")]


def page_name(page: Path) -> str:
    return str(page.relative_to(ROOT))


def blocks(page: Path, language: str = "") -> list[str]:
    """The fenced blocks of a page that name this language, or none."""
    text = page.read_text(encoding="utf-8")
    # All blocks are matched, or the end of one would be taken for the beginning of a plain one.
    found = re.findall(r"^```(\w*)\n(.*?)^```$", text, re.M | re.S)
    return [block for named, block in found if named == language]


def commands(page: Path) -> list[str]:
    """The lines of its plain blocks that call Paxledger's programs, without their comments."""
    lines = [line for block in blocks(page) for line in block.splitlines()]
    stripped = [re.sub(r"\s+#.*", "", line).strip() for line in lines]
    pattern = r"(build/bin/)?paxledger |python3 -m paxledger|printf .* > "
    return [line for line in stripped if re.match(pattern, line)]


@pytest.fixture
def demo(make_cluster: MakeCluster) -> Iterator[Cluster]:
    """Five nodes as in the cluster.yaml of the repository, on ports of their own."""
    cluster = make_cluster(5, name="demo")
    text = (ROOT / "cluster.yaml").read_text(encoding="utf-8")
    for node in cluster.nodes:
        for first, port in ((7100, node.client_port), (7200, node.peer_port)):
            text = text.replace(f"tcp://127.0.0.1:{first + node.id}", f"tcp://127.0.0.1:{port}")
        text = text.replace(f"127.0.0.1:{7300 + node.id}", f"127.0.0.1:{node.http_port}")
    cluster.config.write_text(text, encoding="utf-8")
    (cluster.root / "build").mkdir()
    (cluster.root / "build/bin").symlink_to(BIN_DIR)
    try:
        up = cluster.command("up")
        assert up.returncode == 0, up.stderr
        yield cluster
    finally:
        assert cluster.command("down").returncode == 0


def run(cluster: Cluster, line: str) -> None:
    """Runs a documented line in the cluster's folder; what stands for a value gets one."""
    for node in cluster.nodes:
        line = line.replace(f"127.0.0.1:{7100 + node.id}", f"127.0.0.1:{node.client_port}")
    if "--data-dir" in line or " DIR" in line:  # of nodes that do not run
        assert cluster.command("down").returncode == 0
        line = line.replace(" DIR", f" {cluster.node(1).directory}")
    elif not re.search(r"paxledger (up|down)\b", line) and not list(cluster.data_dir.glob("*.pid")):
        assert cluster.command("up").returncode == 0
    if " HEX" in line:
        head = cluster.json("verify", "--data-dir", cluster.node(1).directory)
        line = line.replace(" HEX", f" {head['chains'][0]['head']}")
    line = line.replace(" old.trust", " data/client.trust")  # of an earlier verified read
    for name in re.findall(r"< (\S+)", line):
        (cluster.root / name).write_bytes(bytes(range(256)))
    line = re.sub(r"\b(\w+)(\|\w+)+", r"\1", line)  # the first of several words
    if "paxledger bench" in line:
        line = re.sub(r" --duration \S+", "", line) + " --duration 200ms --warm-up 100ms"
    if "paxledger console" in line:
        line = line.replace("192.168.1.20:7400", "127.0.0.1:0")
        line += " --port 0 --end-with-input </dev/null"
    if line.startswith("paxledger notebooks"):  # a command of the Python package
        line = f"python3 -m {line} --copy-only"
    line = re.sub(r"(^|\| )paxledger ", r"\1build/bin/paxledger ", line)
    line = re.sub(r"^python3 ", f"{sys.executable} ", line)
    if " --play" in line:  # serves until it is told to stop
        line = f"timeout --preserve-status 3 {line} --port 0"
    done = subprocess.run(
        ["bash", "-c", line],
        cwd=cluster.root,
        capture_output=True,
        text=True,
        timeout=scaled(60),
        check=False,
    )
    assert done.returncode == 0, f"{line}\n{done.stdout}{done.stderr}"


@pytest.mark.quick
def test_the_commands_of_the_readme_work_in_their_order(demo: Cluster) -> None:
    lines = commands(ROOT / "README.md")
    assert lines
    for line in lines:
        run(demo, line)
    got = demo.command("get", "alice")
    assert got.stdout == "555-0100\n"


@pytest.mark.parametrize(
    "page", [page for page in RUN_PAGES if page.parent != ROOT and commands(page)], ids=page_name
)
def test_the_commands_of_a_page_work(demo: Cluster, page: Path) -> None:
    """Other than in the README, the lines stand for themselves; what one broke is mended."""
    for line in commands(page):
        run(demo, line)


def test_yaml_examples_are_valid_configurations(tmp_path: Path) -> None:
    examples = [(page, text) for page in PAGES for text in blocks(page, "yaml")]
    assert examples
    for page, text in examples:
        file = tmp_path / "cluster.yaml"
        file.write_text(text, encoding="utf-8")
        # A node that is not in the file: the configuration is read, and nothing is started.
        done = subprocess.run(
            [str(DAEMON), "--config", str(file), "--node", "4000"],
            capture_output=True,
            text=True,
            check=False,
        )
        assert "found no node 4000" in done.stderr, f"{page_name(page)}:\n{text}\n{done.stderr}"


def test_every_documented_key_of_the_configuration_is_known(tmp_path: Path) -> None:
    text = (REFERENCE / "configuration.md").read_text(encoding="utf-8")
    minimal = blocks(REFERENCE / "configuration.md", "yaml")[0]
    for section in ("timing", "limits", "ledger"):
        part = text.split(f"\n## {section}\n")[1].split("\n## ")[0]
        rows = re.findall(r"^\| `(\w+)` \| `([^`]+)` \|", part, re.M)
        assert rows, section
        for key, default in rows:
            file = tmp_path / "cluster.yaml"
            file.write_text(f"{minimal}\n{section}: {{{key}: {default}}}\n", encoding="utf-8")
            done = subprocess.run(
                [str(DAEMON), "--config", str(file), "--node", "4000"],
                capture_output=True,
                text=True,
                check=False,
            )
            assert "found no node 4000" in done.stderr, done.stderr


def program(page: Path) -> str:
    """The Python blocks of a page as one program; every line has the number that it has there."""
    lines = []
    inside = False
    for line in page.read_text(encoding="utf-8").splitlines():
        fence = line.startswith("```")
        lines.append(line if inside and not fence else "")
        inside = not inside and line == "```python" if fence else inside
    return "\n".join(lines) + "\n"


# The example of the client protocol is for those without this package; it has a test of its own.
PYTHON_PAGES = [
    page
    for page in RUN_PAGES
    if page.parent not in (ROOT, REFERENCE, SPECIFICATIONS) and program(page).strip()
]
PLANTED_BUG = "bug="  # Planted bugs need a build of their own.


def run_program(
    page: Path, folder: Path, *, with_bugs: bool = False
) -> subprocess.CompletedProcess[str]:
    """Runs the Python blocks of a page in a folder of their own."""
    text = program(page)
    for block in blocks(page, "python"):
        if PLANTED_BUG in block and not with_bugs:
            text = text.replace(block, "\n" * block.count("\n"))
    script = folder / page.name
    script.write_text(text, encoding="utf-8")
    return subprocess.run(
        [sys.executable, "-W", "error", str(script)],
        capture_output=True,
        text=True,
        timeout=scaled(120),
        check=False,
        cwd=folder,
        env={**os.environ, "MPLBACKEND": "Agg"},
    )


@pytest.mark.parametrize("page", PYTHON_PAGES, ids=page_name)
def test_the_python_of_a_page_runs_as_one_program(page: Path, tmp_path: Path) -> None:
    done = run_program(page, tmp_path)
    assert done.returncode == 0, done.stdout + done.stderr


def test_each_program_of_the_readme_runs_when_it_is_copied_alone(tmp_path: Path) -> None:
    programs = blocks(ROOT / "README.md", "python")
    assert programs
    for number, text in enumerate(programs):
        folder = tmp_path / str(number)
        folder.mkdir()
        page = tmp_path / "page.md"
        page.write_text(f"```python\n{text}```\n", encoding="utf-8")
        done = run_program(page, folder)
        assert done.returncode == 0, text + done.stdout + done.stderr


@pytest.mark.long
@pytest.mark.parametrize(
    "page", [page for page in PYTHON_PAGES if PLANTED_BUG in program(page)], ids=page_name
)
def test_the_python_of_a_page_runs_with_its_planted_bugs(page: Path, tmp_path: Path) -> None:
    done = run_program(page, tmp_path, with_bugs=True)
    assert done.returncode == 0, done.stdout + done.stderr


def test_the_python_of_a_page_that_is_wrong_is_found_with_its_line(tmp_path: Path) -> None:
    page = tmp_path / "page.md"
    blocks = ("python\nx = 1", "\nno python", "python\nassert x == 2")
    text = "\n\n".join(f"```{block}\n```" for block in blocks)
    page.write_text(text, encoding="utf-8")
    folder = tmp_path / "run"
    folder.mkdir()
    done = run_program(page, folder)
    assert done.returncode != 0
    assert "line 10" in done.stderr and "AssertionError" in done.stderr


def same_shape(documented: object, real: object, where: str = "") -> list[str]:
    """The paths of documented members that the real value does not have, and the other way."""
    if isinstance(documented, dict) and isinstance(real, dict):
        if not documented:
            return []  # shown as {} for short
        wrong = [f"{where}.{key}" for key in documented.keys() ^ real.keys()]
        for key in documented.keys() & real.keys():
            wrong += same_shape(documented[key], real[key], f"{where}.{key}")
        return wrong
    if isinstance(documented, list) and isinstance(real, list):
        return same_shape(documented[0], real[0], f"{where}[]") if documented and real else []
    return []


def test_the_documented_http_answers_are_the_real_ones(make_cluster: MakeCluster) -> None:
    cluster = make_cluster().start()
    node = cluster.node(1)
    (example,) = blocks(REFERENCE / "http.md", "json")
    assert same_shape(json.loads(example), node.status()) == []

    page = (REFERENCE / "http.md").read_text(encoding="utf-8").split("## /metrics")[1]
    page = page.split("\n## ")[0]  # test_zeromq_up.py checks the section of the front
    rows = [row.split("|")[1] for row in page.splitlines() if row.startswith("| `")]
    documented = {name for row in rows for name in re.findall(r"`(\w+)`", row)}
    families = set(re.findall(r"^# TYPE paxledger_(\w+)", node.http("/metrics")[1], re.M))
    assert documented == families, documented ^ families


def headings(page: Path) -> set[str]:
    """The anchors of a page, as they are made from its headings."""
    found = re.findall(r"^#+ (.+)$", page.read_text(encoding="utf-8"), re.M)
    plain = [re.sub(r"[^\w\- ]", "", heading.strip().lower()) for heading in found]
    return {heading.replace(" ", "-") for heading in plain}


@pytest.mark.parametrize("page", PAGES, ids=page_name)
def test_links_lead_somewhere_and_no_placeholder_is_left(page: Path) -> None:
    text = page.read_text(encoding="utf-8")
    prose = re.sub(r"^```.*?^```$", "", text, flags=re.M | re.S)
    for target in re.findall(r"\]\(([^)\s]+)\)", prose):
        if re.match(r"https?:|mailto:", target):
            continue
        path, _, anchor = target.partition("#")
        file = (page.parent / path).resolve() if path else page
        assert file.exists(), f"{page_name(page)} links to {target}"
        if anchor and file.suffix == ".md":
            assert anchor in headings(file), f"{page_name(page)} links to {target}"
    assert not re.search(r"@[A-Z][A-Z_]+@", text), "a placeholder was not filled in"


@pytest.mark.parametrize("page", PAGES, ids=page_name)
def test_programs_and_targets_that_a_page_names_exist(page: Path) -> None:
    text = page.read_text(encoding="utf-8")
    targets = re.findall(r"^([\w-]+):", (ROOT / "Makefile").read_text(encoding="utf-8"), re.M)
    code = re.findall(r"`([^`\n]+)`", text) + [
        line.strip() for block in blocks(page) for line in block.splitlines()
    ]
    for line in code:
        named = re.match(r"make ([\w-]+)", line)
        assert not named or named[1] in targets, f"{page_name(page)}: {line}"
        script = re.match(r"(scripts/[\w.-]+)", line)
        assert not script or (ROOT / script[1]).exists(), f"{page_name(page)}: {line}"
        source = re.fullmatch(r"(bindings|cpp|docs|python|tests)/[\w./*-]+", line)
        assert not source or any(ROOT.glob(line.rstrip("/"))), f"{page_name(page)}: {line}"


def test_the_pages_and_decisions_that_the_sources_name_exist() -> None:
    # The tests of releases read the pages of old commits, and one test invents a page.
    others = [":!tests/releases", ":!tests/python/documentation"]
    pattern = r"docs/([a-z/-]+\.md|decisions/[0-9]{4}[a-z0-9-]*(\.md)?)"
    command = ["git", "-C", str(ROOT), "grep", "-ohE", pattern, "--", *others]
    named = set(subprocess.check_output(command, text=True).split())
    decisions = "".join(page.read_text("utf-8") for page in ROOT.glob("docs/decisions/*.md"))
    numbered = {f"docs/decisions/{n}" for n in re.findall(r"^#+ (\d{4}):", decisions, re.M)}
    assert [name for name in sorted(named - numbered) if not (ROOT / name).exists()] == []


def test_the_pages_that_the_programs_and_files_of_the_last_release_name_still_exist() -> None:
    guides = "backup command-line compose etcd kubernetes machines mirror security"
    named = [f"guide/{name}" for name in guides.split()]
    named += ["reference/configuration"]
    assert [name for name in named if not (ROOT / f"docs/{name}.md").exists()] == []


def test_the_messages_of_the_troubleshooting_page_are_in_the_programs() -> None:
    page = (ROOT / "docs/guide/troubleshooting.md").read_text(encoding="utf-8")
    rows = page.split("\n## Alerts\n")[0].splitlines()
    cells = [row.split("|")[1] for row in rows if row.startswith("| `")]
    messages = re.findall(r"`([^`]+)`", "".join(cells))
    assert messages
    texts = []
    for file in ROOT.glob("cpp/**/*.[ch]pp"):
        joined = re.sub(r'"\n\s*"', "", file.read_text(encoding="utf-8"))
        # Comments are matched too, so that a quotation in one does not count.
        texts.append("".join(re.findall(r'//.*|("(?:\\.|[^"\\\n])*")', joined)))

    def exists(message: str) -> bool:
        pattern = re.compile(".{1,8}".join(map(re.escape, message.split("…"))))
        return any(map(pattern.search, texts))

    assert [message for message in messages if not exists(message)] == []


@pytest.mark.parametrize("module", [paxledger, paxledger.lab, paxledger.sim])
def test_every_public_name_has_a_docstring(module: ModuleType) -> None:
    """Ruff does not see members that a public class inherits from a private module."""
    for name in module.__all__:
        value = getattr(module, name)
        assert inspect.getdoc(value), name
        for member, method in inspect.getmembers(value) if inspect.isclass(value) else []:
            ours = str(getattr(method, "__module__", "")).startswith("paxledger")
            if callable(method) and ours and not member.startswith("_"):
                assert inspect.getdoc(method), f"{name}.{member}"


def test_help_is_there_for_every_command() -> None:
    done = subprocess.run([str(COMMAND), "--help"], capture_output=True, text=True, check=False)
    assert done.returncode == 0
    for name in ("up", "down", "status", "put", "get", "log", "verify", "fault", "bench"):
        assert re.search(rf"^\s+{name}\b", done.stdout, re.M), name
        each = subprocess.run(
            [str(COMMAND), name, "--help"], capture_output=True, text=True, check=False
        )
        assert each.returncode == 0 and each.stdout
