"""What a witness has cosigned verifies like the original."""

import base64
import struct
import subprocess
import sys

import pytest

from cluster import ROOT
from recovery.test_backup import MAGIC, audit, back_up, zstd

# A key id, a timestamp and an Ed25519 signature, as in c2sp.org/tlog-cosignature.
COSIGNATURE = f"— witness.example/w1 {base64.b64encode(bytes(range(76))).decode()}\n".encode()


@pytest.mark.quick
def test_a_cosigned_trust_file_is_used_without_a_warning(make_cluster):
    cluster = make_cluster(1).start()
    cluster.json("put", "k", "v")
    cluster.json("get", "k", "--verify")
    trust, kept = cluster.data_dir / "client.trust", cluster.root / "kept"
    for file in (kept, trust):
        file.write_bytes(trust.read_bytes() + COSIGNATURE)
    cluster.json("put", "k", "later")
    read = cluster.command("get", "k", "--verify")
    assert read.stdout == "later\n" and "warning" not in read.stderr, read.stderr
    auditor = [sys.executable, "-m", "audit", cluster.data_dir, "--checkpoint", kept]
    subprocess.run(auditor, cwd=ROOT / "python/paxledger", check=True)


def test_a_cosigned_backup_verifies(make_cluster):
    cluster = make_cluster(1).start()
    cluster.json("put", "k", "v")
    file = back_up(cluster)
    keys = file.with_suffix(".pub")
    pages = zstd(file.read_bytes(), "-d").removeprefix(MAGIC)
    # The first page begins with its size and that of its note.
    page, note = struct.unpack_from("<II", pages)
    sizes = struct.pack("<II", page + len(COSIGNATURE), note + len(COSIGNATURE))
    cosigned = MAGIC + sizes + pages[8 : 8 + note] + COSIGNATURE + pages[8 + note :]
    file.write_bytes(zstd(cosigned))
    assert cluster.json("verify", file, "--keys", keys)["keys"] == 1
    assert b"a complete backup of 1 keys" in audit(cosigned, keys)
