"""scripts/bench keeps all its options, and builds and measures only what it is asked for."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from cluster import ROOT

sys.path.insert(0, str(ROOT / "bench"))
import command_line  # noqa: E402
import runner  # noqa: E402
from benchmarks import BENCHMARKS  # noqa: E402
from prerequisites import COMMANDS, commands_for  # noqa: E402
from results import Figure  # noqa: E402

COMMON = "--rounds 5 --seconds 4 --writes 1000000"
# Benchmarks with their parts, and their options with the defaults.
# The comparison with etcd had no flag.
OFFERED = {
    "": ("", "--rounds 5 --seconds 4 --failovers 10 --restarts 3 --keys 1000000 --key-rounds 1"),
    "--features": ("etcd release history python", COMMON),
    "--coordination": ("etcd idle expiry memory", COMMON),
    "--etcd-front": (
        "load kubernetes",
        "--rounds 5 --seconds 4 --connections 16 --updates 5000 --writers 16 --programs build/bin",
    ),
    "--clients": (
        "processes python connections blocking idle upkeep",
        "--workloads put,get --rounds 5 --seconds 4 --warm-up 2 --keys 500 --processes 32 "
        "--connections 64,256,16x4 --idle-clients 5000 --idle-processes 10 --idle-seconds 20 "
        "--upkeep-seconds 600 --upkeep-keys 1000000 --history 1GB",
    ),
    "--faults": ("mtu majority lead", "--rounds 5 --seconds 14 --value-bytes 256"),
    "--kubernetes": ("", "--rounds 5 --seconds 30 --objects 20000,200000 --folder build"),
    "--etcd-move": ("restore authentication", "--rounds 5 --nodes 3 --bytes 1000000000"),
    "--mirror": ("following promotion", "--rounds 5 --seconds 4 --outage 20 --bytes 1000000000"),
    "--bus": ("nats idle backlog memory", COMMON),
    "--zeromq": (
        "flood requests subscribers backlog stalled",
        "--rounds 5 --messages 200000 --requests 2000 --readers 100 --backlog 1000000",
    ),
    "--celery": ("speed crash memory", COMMON),
    "--curves": (
        "outstanding value-bytes keys nodes percent-of-gets connections",
        "--seconds 4 --keys-max 1000000",
    ),
    "--retention": ("", "--history 100 --data 150 --rate 10 --prunings 10 --programs build/bin"),
    "--checks": ("", "--seeds 10 --first-seed 1 --duration 10"),
}
# The other options and operands, and what each means.
OTHERS = {
    "--quick": {"rounds": 1, "seconds": 1, "keys": 100_000, "failovers": 1, "restarts": 1},
    "build/bin build/before 85e0529": {"systems": ["build/bin", "build/before", "85e0529"]},
    "--rounds 0 --failovers 0 --restarts 0 --key-rounds 0": {"rounds": 0, "key_rounds": 0},
    "--features --without-a7a69db --seconds 0.5": {"without_a7a69db": True, "seconds": 0.5},
    "--coordination --load events --load renewals etcd": {"load": ["events", "renewals"]},
    "--clients --systems build/bin,85e0529,echo": {"systems": ["build/bin", "85e0529", "echo"]},
    "--clients idle --rate 9 upkeep --allow-unoptimised": {"rate": 9, "allow_unoptimised": True},
    "--kubernetes build/before etcd": {"systems": ["build/before", "etcd"]},
    "--etcd-move --snapshot etcd.db": {"snapshot": Path("etcd.db")},
    "--checks lost-update": {"pairs": ["lost-update"]},
    "--build 88e8cea": {"commits": ["88e8cea"]},
    "--build 85e0529 88e8cea": {"commits": ["85e0529", "88e8cea"]},
}


def parsed(line):
    _, (run,) = command_line.parse(line.split())
    return run


def script(*arguments):
    return subprocess.check_output([ROOT / "scripts/bench", *arguments], text=True)


@pytest.mark.parametrize("flag", OFFERED)
def test_every_part_and_option_keeps_its_name_and_its_default(flag):
    parts, defaults = OFFERED[flag]
    assert parsed(f"{flag} {defaults}").options == parsed(flag or "--compare").options
    for part in parts.split():
        assert [each.name for each in parsed(f"{flag} {part}").parts] == [part]


@pytest.mark.parametrize("line", OTHERS)
def test_the_other_options_keep_their_meaning(line):
    options = vars(parsed(line).options)
    assert {name: options[name] for name in OTHERS[line]} == OTHERS[line]


def test_the_table_names_functions_and_prerequisites_that_exist():
    for benchmark in BENCHMARKS.values():
        assert callable(runner.function_named(benchmark.driver))
        for part in benchmark.parts:
            assert callable(runner.function_named(part.function))
            assert set(f"{benchmark.needs} {part.needs}".split()) <= COMMANDS.keys()


def test_every_load_of_the_coordination_can_be_chosen():
    loads = runner.function_named("coordination.AGAINST_ETCD")
    assert parsed("--coordination --load " + " --load ".join(loads)).options.load == list(loads)


def test_the_default_run_has_five_short_rounds_and_builds_no_old_release():
    run = parsed("")
    assert [part.name for part in run.parts] == ["puts", "processes", "front"]
    assert (run.options.rounds, run.options.seconds, run.options.against) == (5, 2, None)
    assert commands_for(run) == COMMANDS["programs"] + COMMANDS["front"] + COMMANDS["etcd"]
    assert parsed("--write --no-build").command == "scripts/bench"


def test_a_part_gets_only_its_own_prerequisites():
    assert "scripts/install-kubernetes" in commands_for(parsed("--etcd-front"))
    assert "scripts/install-kubernetes" not in commands_for(parsed("--etcd-front load"))
    assert "a7a69db" in str(commands_for(parsed("--features")))
    assert "a7a69db" not in str(commands_for(parsed("--features --without-a7a69db")))


def test_against_names_a_commit_by_its_hash_for_the_benchmarks_that_take_turns():
    head = subprocess.check_output(["git", "rev-parse", "HEAD"], cwd=ROOT, text=True)
    _, runs = command_line.parse(["--all", "--against", "HEAD"])
    against = {run.benchmark.name: run.options.against for run in runs}
    assert against.keys() == BENCHMARKS.keys() - {"build"}
    assert head.startswith(against["speed"])
    assert against["retention"] is None


def test_an_option_overrides_its_tiny_value():
    options = parsed("--tiny --mirror --keys 7").options
    assert (options.rounds, options.revisions, options.keys) == (1, 1000, 7)


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("--features nothing", "unknown part 'nothing'"),
        ("--buss", "unknown option '--buss'; `scripts/bench --list`"),
        ("--bus --rounds 0", "above 0"),
        ("--large --folder no/such/folder", "there is no folder 'no/such/folder'"),
        ("--large --value-bytes 3000000", "at most 2,097,152 bytes"),
        ("--large --value-bytes 0", "above 0"),
        ("--values --value-bytes 4096,3000000", "at most 2,097,152 bytes"),
        ("--faults --value-bytes 3000000", "at most 2,097,152 bytes"),
        ("--clients --seconds 301", "at most 300"),
        ("--clients --connections 300", "at most 256"),
        ("--etcd-front --updates 5 --writers 6", "--updates must be at least"),
        ("--build", "give one commit"),
        ("--all --features", "--all takes no benchmark"),
        ("--published --features", "--published takes no benchmark"),
        ("--published --all", "not allowed with"),
        ("--published --tiny", "fixed sizes"),
        ("--against no-such-commit", "has no commit"),
        ("--retention --against HEAD", "cannot take --against"),
        ("--leader first-node --against HEAD", "only `silent` can take --against"),
        ("--write --tiny", "trial run"),
        ("--write --speed --allow-unoptimised", "trial run"),
        ("--write --quick", "at least 5 rounds"),
        ("--write --retention --programs elsewhere", "only figures of build/bin"),
    ],
)
def test_a_wrong_command_line_is_refused_before_anything_is_built(line, message, capsys):
    with pytest.raises(SystemExit, match="2"):
        parsed(line)
    assert message in capsys.readouterr().err


def test_all_continues_after_a_failure_and_then_fails(monkeypatch):
    measured = []

    def measure(run):
        measured.append(run.benchmark.name)
        if run.benchmark.name == "bus":
            raise RuntimeError("NATS does not start")
        if run.benchmark.name == "retention":
            sys.exit("above the bound")

    monkeypatch.setattr("runner.measure", measure)
    with pytest.raises(SystemExit, match=r"failed:\n.* --bus\n.* --retention$"):
        runner.main(["--all", "--no-build"])
    assert measured[-1] == "checks"


def test_a_run_that_fails_prints_its_figures_and_writes_none(monkeypatch, capsys, tmp_path):
    def within_bound(folder, options):
        yield Figure("first", 1)
        raise RuntimeError("the second has failed")

    monkeypatch.setattr("retention.within_bound", within_bound)
    monkeypatch.setattr("doc_writer.write", lambda *_: pytest.fail("it writes"))
    monkeypatch.setattr("results.FOLDER", tmp_path)
    monkeypatch.setattr("runner.ROOT", tmp_path)
    with pytest.raises(RuntimeError):
        runner.main(["--retention", "--write", "--no-build"])
    assert "| first | 1.00 |" in capsys.readouterr().out


def test_the_script_lists_every_part_and_explains_every_option():
    listed = script("--list").split()
    assert {f"--{name}" for name in BENCHMARKS} <= set(listed)
    assert {part for parts, _ in OFFERED.values() for part in parts.split()} <= set(listed)
    assert "--idle-clients" in script("--clients", "--help")
    general = vars(command_line.general_parser().parse_args([]))
    assert {f"--{name}".replace("_", "-") for name in general} <= set(script("--help").split())
