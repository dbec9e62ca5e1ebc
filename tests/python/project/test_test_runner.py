"""scripts/test runs steps, records their results, and ends with one summary."""

import re
import shutil
import subprocess

import pytest

from cluster import ROOT

REPORT = """<testsuite>
<testcase classname="a" name="quick" time="0.1"/>
<testcase classname="a" name="slow" time="7"/>
<testcase classname="a" name="absent" time="0"><skipped/></testcase>
</testsuite>"""

# Each step notes that it ran, and fails at its first command if it is named in the file `broken`.
STEPS = """
for name in $(compgen -A function step_); do
  eval "$name() {
    echo ${name#step_} >>build/ran
    test ! -e build/broken/${name#step_}
    case ${name#step_} in unit | quick) cp report.xml \\"\\$reports\\" ;; esac
  }"
done
"""


class Tree:
    def __init__(self, root):
        self.root = root
        script = shutil.copytree(ROOT / "scripts", root / "scripts") / "test"
        script.write_text(script.read_text().replace('\nmain "$@"', f'{STEPS}main "$@"'))
        (root / "report.xml").write_text(REPORT)
        (root / ".gitignore").write_text("build\n")
        (root / "build/broken").mkdir(parents=True)
        self.git("init")
        self.git("add", ".")
        self.commit()

    def git(self, *arguments):
        identity = ["-c", "user.name=test", "-c", "user.email=test@example.org"]
        subprocess.run(["git", *identity, *arguments], cwd=self.root, check=True)

    def commit(self):
        self.git("commit", "--quiet", "--allow-empty", "--message=another")

    def run(self, *arguments, broken=None):
        """Return the exit code, the output, and the steps that ran."""
        (self.root / "build/ran").write_text("")
        shutil.rmtree(self.root / "build/broken")
        (self.root / "build/broken" / (broken or "none")).mkdir(parents=True)
        command = [self.root / "scripts/test", *arguments]
        ended = subprocess.run(command, capture_output=True, text=True, check=False)
        return ended.returncode, ended.stdout, (self.root / "build/ran").read_text().split()


@pytest.fixture
def tree(tmp_path):
    return Tree(tmp_path)


def test_the_help_lists_each_step_with_the_suite_that_runs_it(tree):
    table = tree.run("--help")[1].partition("TITLE\n")[2]
    rows = [line.split()[:2] for line in table.splitlines()]
    functions = re.findall(r"(?m)^step_(\w+)\(\)", (ROOT / "scripts/test").read_text())
    assert sorted(name for name, _ in rows) == sorted(functions)
    assert {suite for _, suite in rows} == {"each", "default", "verify", "thorough", "none"}
    for suite, arguments in ("default", []), ("verify", ["verify"]), ("thorough", ["thorough"]):
        assert tree.run(*arguments)[2] == [name for name, its in rows if its in ("each", suite)]


def test_an_unknown_step_is_refused_before_any_step_runs(tree):
    assert tree.run("python", "unit")[2] == ["python", "unit"]
    assert tree.run("unit", "units") == (2, "", [])


def test_the_last_line_adds_up_all_runners(tree):
    code, output, _ = tree.run()
    assert code == 0
    assert output.endswith("\n4 passed, 0 failed, 2 skipped\n")
    assert re.search(r"Slowest tests:\n +7.0s  a.slow\n", output)


def test_the_summary_says_why_a_test_has_failed(tree):
    failure = '<failure message="assert 1 == 2">check()\ntests/test_a.py:7: in test_a</failure>'
    (tree.root / "report.xml").write_text(REPORT.replace("<skipped/>", failure))
    assert "  a.absent\n      assert 1 == 2 (tests/test_a.py:7)\n" in tree.run()[1]


def test_a_failure_outside_of_any_test_ends_the_run_and_is_counted(tree):
    code, output, ran = tree.run(broken="simulated")
    assert (code, ran) == (1, ["deps", "build", "unit", "simulated"])
    assert output.endswith("\n2 passed, 1 failed, 1 skipped\n")


def test_the_long_tests_continue_after_a_failure_and_resume_at_the_same_commit(tree):
    code, output, everything = tree.run("thorough", broken="drill")
    assert code == 1 and "deploy" in everything[everything.index("drill") :]
    assert re.search(r"(?m)^drill +failed ", output)

    code, output, ran = tree.run("thorough")
    assert (code, ran) == (0, ["deps", "build", "drill"])
    assert re.search(r"(?m)^bare +passed ", output)

    tree.commit()
    assert tree.run("thorough")[2] == everything
    (tree.root / "new.cpp").touch()
    assert tree.run("thorough")[2] == everything


def test_the_long_tests_end_if_the_build_fails(tree):
    code, _, ran = tree.run("thorough", broken="build")
    assert (code, ran) == (1, ["deps", "build"])
