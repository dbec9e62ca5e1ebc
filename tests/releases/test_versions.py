"""Every stored format names its version, and no tool calls another version damaged."""

import contextlib
import json
import math
import subprocess

import pytest
from pyarrow import parquet

import format1
from folder import Folder
from paxledger import audit, lab, sim
from test_samples import HERE, unpack

USAGE, CORRUPT, OTHER = 2, 7, 8


@pytest.fixture
def folder(tmp_path):
    with contextlib.closing(Folder(tmp_path)) as made:
        yield made


def sample(folder, name):
    """Returns the path of its main file."""
    unpack(HERE / f"{name}.tar.xz", folder.path)
    folder.use_free_ports()
    expected = json.loads((folder.path / "expected.json").read_text(encoding="utf-8"))
    return folder.path / expected.get("file", "data")


def replace(path, old, new):
    assert old in path.read_bytes()
    path.write_bytes(path.read_bytes().replace(old, new, 1))


def check_refused(folder, code, *arguments):
    done = folder.run(*arguments)
    said = done.stdout + done.stderr
    assert done.returncode == code and "release that wrote it" in said, done
    assert "damaged" not in said.replace(str(folder.path), "") and "invalid" not in said


def check_not_audited(capsys, *arguments):
    capsys.readouterr()
    assert audit.main([str(each) for each in arguments]) == 2
    said = capsys.readouterr()
    assert "release that wrote it" in said.err and not said.out


@pytest.mark.quick
def test_a_newer_directory(folder, capsys):
    root = sample(folder, "a7a69db/clean") / "node-1"
    format1.write_identity(root, "paxledger-data-directory 9\nwhatever comes then\n")
    check_refused(folder, OTHER, "verify", "--data-dir", root)
    check_not_audited(capsys, root)
    assert folder.json("upgrade") == {"upgraded": False}


@pytest.mark.quick
def test_exports_have_version_4_and_trust_files_stay_readable_for_older_programs(folder, capsys):
    data = sample(folder, "a7a69db/clean")
    folder.json("up")
    folder.json("export", "export")
    assert folder.json("verify", "export")["ok"]
    replace(folder.path / "export", b'{"paxledger_chain":4,', b'{"paxledger_chain":5,')
    check_refused(folder, USAGE, "verify", "export")

    folder.json("get", "counter", "--verify")
    trust = data / "client.trust"
    keys, body, signatures = trust.read_text().split("\n\n")  # a7a69db allows no other line
    assert (
        keys.splitlines()[0]
        == body.splitlines()[0]
        == f"paxledger/{audit.cluster_id('clean'):016x}"
    )
    assert all(line.startswith("— node-") for line in signatures.splitlines())
    trust.write_text("paxledger/trust/1\n" + trust.read_text())
    folder.json("get", "counter", "--verify")
    folder.json("down")
    assert audit.main([str(data), "--checkpoint", str(trust)]) == 0
    trust.write_text("paxledger/trust/2\nwhatever comes then\n")
    check_refused(folder, USAGE, "get", "counter", "--verify")
    check_not_audited(capsys, data, "--checkpoint", trust)


@pytest.mark.parametrize(
    ("old", "new"),
    [(b'"put ', b'"del '), (b'"time":"2', b'"time":"3'), (b'"octets":"010', b'"octets":"011')],
)
def test_a_change_in_an_old_export_is_found(folder, old, new):
    file = sample(folder, "6ae62e5/export")
    replace(file, old, new)
    assert folder.run("verify", file).returncode == CORRUPT


def test_an_export_of_a7a69db_cannot_pass_for_an_older_one(folder):
    file = sample(folder, "a7a69db/export")
    replace(file, b'"last_block"', b'"no_block"')
    assert folder.run("verify", file).returncode == CORRUPT


def test_a_newer_receipt_and_backup(folder, capsys):
    file, keys = sample(folder, "a7a69db/receipt"), folder.path / "cluster.pub"
    replace(file, b"receipt/1\n", b"receipt/4\n")
    check_refused(folder, USAGE, "verify", file, "--keys", keys)
    check_not_audited(capsys, file, "--keys", keys)
    file.write_bytes(b"paxledger/backup/3\nwhatever comes then")
    check_not_audited(capsys, file, "--keys", keys)
    subprocess.run(["zstd", "-q", file, "-o", folder.path / "backup"], check=True)
    check_refused(folder, USAGE, "verify", "backup")


def test_cases_of_every_version(folder):
    file = sample(folder, "6ae62e5/sim-case")
    case = json.loads(file.read_text())
    case["script"] = [{"at_ns": 1, "kind": "tamper", "node": 1}, {"kind": "kill", "node": 2}]
    case["safety_phase_ms"] = 300
    file.write_text(json.dumps(case))
    done = folder.run("sim", "--case", file, "--save", "saved")
    assert done.returncode == 0 and "without blocks that are altered" in done.stderr
    saved = json.loads((folder.path / "saved").read_text())
    with pytest.warns(UserWarning, match="the case is of an older release"):
        assert sim.World(plan=case).plan == sim.World(plan=saved).plan
    assert saved["paxledger_case"] == 2 and saved["script"] == [{"kind": "kill", "node": 2}]
    assert saved["random_faults"] and saved["faults"]["sequences_in_ten"] == 2
    assert saved["work"]["timeout_ms_max"] == 200
    file.write_text(json.dumps({**saved, "paxledger_case": 3}))
    check_refused(folder, USAGE, "sim", "--case", file)


def test_a_case_with_programs_below_version_5_runs_at_5_with_a_warning(folder):
    install = {"at_ns": 1, "kind": "install", "node": 1}
    case = {"program_version": 2, "safety_phase_ms": 300, "script": [{**install, "amount": 3}]}
    (folder.path / "case").write_text(json.dumps(case))
    done = folder.run("sim", "--case", "case")
    assert done.returncode == 0 and "runs them at version 5" in done.stderr
    with pytest.warns(UserWarning, match="runs them at version 5"):
        plan = sim.World(plan=case).plan
    assert (plan["program_version"], plan["script"][0]["amount"]) == (5, 5)


@pytest.mark.parametrize("name", ["lab-result", "lab-result-jsonl"])
def test_an_old_result_keeps_its_meaning(folder, name):
    result = lab.Result.load(sample(folder, f"6ae62e5/{name}"))
    fault = result.faults.iloc[0]
    assert fault[["start", "end", "kind", "planned"]].tolist() == [0.9, 1.5, "kill", 0.9]
    assert result.gaps()["gap"].tolist() == [pytest.approx(0.5)]
    assert result.heights["height"].tolist() == [7] and result.duration == 2
    result.plot()
    result.save(folder.path / "again")
    assert str(lab.Result.load(folder.path / "again")) == str(result)


def test_old_results_with_failed_actions_empty_tables_and_missing_rows(folder):
    file = sample(folder, "6ae62e5/lab-result-jsonl")
    metadata, first, second, fault, _, height = map(json.loads, file.read_text().splitlines())
    rows = [
        {**metadata, "rows": {"operations": 2, "faults": 3, "leaders": 0, "heights": 1}},
        {**first, "outcome": "not_found"},
        {**second, "outcome": "not_begun"},
        {**fault, "action": "fail_node", "cleared": None, "nodes": "1 2"},
        {**fault, "end": 1.0, "nodes": "", "error": "no leader", "breaks": False, "cleared": None},
        {**fault, "end": 1.5, "action": "heal", "breaks": False, "cleared": None},
        {**height, "height": None, "role": "unreachable"},
    ]
    file.write_text("".join(json.dumps(row) + "\n" for row in rows))
    result = lab.Result.load(file)
    assert result.operations["outcome"].tolist() == ["ok", "not_sent"]
    assert result.faults["kind"].tolist() == ["kill", "failed", "heal"]
    assert result.faults["end"].fillna(-1).tolist() == [-1, 1.0, 1.5]
    result.plot()
    file.write_text("".join(json.dumps(row) + "\n" for row in rows[:-1]))
    with pytest.raises(ValueError, match="0 rows of heights, expected 1"):
        lab.Result.load(file)


def test_a_result_has_a_version_and_metadata_that_is_json(folder):
    result = lab.Result.load(sample(folder, "a7a69db/lab-result"))
    result.metadata["schedule"] = [{"until": math.inf}]
    result.save(folder.path / "new")
    assert lab.Result.load(folder.path / "new").metadata == result.metadata
    file = folder.path / "new/operations.parquet"
    table = parquet.read_table(file)
    stored = table.schema.metadata
    assert json.loads(stored[b"paxledger"], parse_constant=pytest.fail)["schedule"] == [
        {"until": None}
    ]
    assert stored[b"paxledger.version"] == b"2"
    parquet.write_table(table.replace_schema_metadata({**stored, b"paxledger.version": b"3"}), file)
    with pytest.raises(ValueError, match="version 3"):
        lab.Result.load(folder.path / "new")
