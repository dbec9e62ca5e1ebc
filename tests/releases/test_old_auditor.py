"""The names, the unsigned checkpoints and the path of the first release's auditor."""

import shutil
import subprocess
import sys

import pytest

from old_programs import ROOT
from paxledger import audit
from test_samples import HERE, unpack

pytestmark = pytest.mark.filterwarnings("ignore:.* is deprecated; :DeprecationWarning")


@pytest.fixture(scope="module")
def data(tmp_path_factory):
    folder = tmp_path_factory.mktemp("clean")
    unpack(HERE / "6ae62e5/clean.tar.xz", folder)
    return next(folder.rglob("node-1")).parent


def checkpoint(found, height, head):
    return f"paxledger/checkpoint/1 {found.cluster:016x} {height} {head.hex()}"


@pytest.mark.quick
def test_old_functions_audit_an_old_cluster(data):
    audits = [audit.audit_node(node) for node in audit.find_nodes(data)]
    first, head = audits[0], audits[0].head
    assert len(audits) == 3 and audit.compare_nodes(audits) == []
    assert first.octets > first.blocks * audit.FRAME_HEADER.size and head.timestamp > 10**15
    assert audit.crc32c(octets=b"123456789") == 0xE3069283
    assert audit.check_checkpoint(audits, text=checkpoint(first, head.height, head.hash)) is None
    for text, complaint in [
        (checkpoint(first, 1, head.hash), "at height 1, expected"),
        (checkpoint(first, 0, head.hash), "wrong genesis"),
        (checkpoint(first, 10**6, head.hash), "no node has an intact block"),
        (f"paxledger/checkpoint/1 {1:016x} 1 {head.hash.hex()}", "is of cluster"),
        ("nonsense", "no checkpoint"),
    ]:
        assert complaint in audit.check_checkpoint(audits, text)


def test_the_old_script_takes_a_checkpoint_as_text(data):
    found = audit.audit_node(data / "node-1")
    for height, code in ((found.head.height, 0), (1, 1)):
        text = checkpoint(found, height, found.head.hash)
        script = [sys.executable, "-B", "-S", ROOT / "python/paxledger/audit.py"]
        done = subprocess.run([*script, data, "--checkpoint", text], capture_output=True, text=True)
        assert (done.returncode, done.stdout.count(": intact")) == (code, 3), done.stderr
        assert "use python3 -m paxledger.audit" in done.stderr and "use --head" in done.stderr


def test_a_copy_of_the_auditor_has_the_old_names_and_warns_once(tmp_path):
    shutil.copytree(ROOT / "python/paxledger/audit", tmp_path / "audit")
    source = "from audit import merkle_node\nimport audit\nprint(len(audit.merkle_node(b'', b'')))"
    command = [sys.executable, "-E", "-S", "-W", "always", "-c", source]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
    assert done.stdout == "32\n" and done.stderr.count("DeprecationWarning") == 1
    assert done.stderr.startswith("<string>:1: DeprecationWarning: audit.merkle_node is deprecated")
