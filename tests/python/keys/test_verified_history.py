"""Answers about the past that a majority signed, and histories that somebody has forged."""

import io
import struct

import pytest

import paxledger
from paxledger import audit
from waiting import scaled, wait_until

SNAPSHOTS = "limits: {block_file: 1MiB, checkpoint_bytes: 256KiB}\n"
CORRUPT = 7


def number(stream):
    byte = stream.read(1)[0]
    return byte if byte < 128 else byte - 128 + (number(stream) << 7)


def segment_pages(data):
    """The offset and size of each page (docs/spec/history-format.md)."""
    at, size = struct.unpack_from("<QQ", data, 56)
    directory = io.BytesIO(data[at : at + size])
    key_pages = number(directory)
    while directory.tell() < size:
        yield number(directory), number(directory)
        directory.read(number(directory) if key_pages > 0 else 40)
        key_pages -= 1


def base_pages(data):
    at, (end,) = 0, struct.unpack_from("<Q", data, len(data) - 12)
    directory = io.BytesIO(data[end:])
    while at < end:
        yield at, (size := number(directory))
        directory.read(number(directory))
        at += size + 4


def forge(node, old, new, pattern="*.history", pages=segment_pages):
    """Replace bytes in the history of a node, with the right checksums."""
    node.stop()
    changed = 0
    for path in node.files(f"history/{pattern}"):
        data = bytearray(path.read_bytes())
        for at, size in pages(data):
            changed += old in (page := bytes(data[at : at + size]))
            page = page.replace(old, new)
            data[at : at + size + 4] = page + struct.pack("<I", audit.crc32c(page))
        path.write_bytes(data)
    assert changed
    node.start().wait_ready()


def fill_until(db, cluster, field):
    height = max(node.status()["height"] for node in cluster.nodes)

    def has_passed():
        db.put("filler", bytes(50_000))
        return all(node.status()[field] > height for node in cluster.nodes)

    wait_until(f"{field} rises", has_passed, 90)


def microseconds(time, days_back=0):
    return struct.pack("<Q", round(time.timestamp() * 1e6) - days_back * 86_400 * 10**6)


def verdicts(cluster):
    return [chain["verdict"] for chain in cluster.json("verify", code=CORRUPT)["chains"]]


@pytest.mark.quick
def test_a_proof_is_checked_offline_and_no_byte_of_it_can_change(db, serving, tmp_path, capsys):
    since = db.put("salary", "100")
    db.put("salary", "9000")
    proof, keys = tmp_path / "proof", tmp_path / "cluster.pub"
    keys.write_text(db.member_keys())
    history = list(db.history("salary", after=since - 1, verify=True, proof=proof))
    assert [(each.value, each.height) for each in history] == [(b"9000", None), (b"100", None)]
    shown = serving.json("verify", proof, "--keys", keys)
    assert [each["after"] for each in shown["changes"]] == ["9000", "100"]
    assert shown["signers"] == [1, 2, 3]

    (difference,) = db.diff("sal", since=history[1].time, verify=True, proof=proof)
    assert (difference.before, difference.after) == (b"100", b"9000")
    assert audit.main([str(proof), "--keys", str(keys)]) == 0
    assert "b'salary': b'100' -> b'9000'" in capsys.readouterr().out

    data, trusted = proof.read_bytes(), audit.ClusterKeys.parse(keys.read_text())
    start = 23 + int.from_bytes(data[19:23], "little")  # a majority remains after one signature
    edited = [data[:at] + bytes([data[at] ^ 1]) + data[at + 1 :] for at in range(start, len(data))]
    edited += [data[:at] for at in range(19, len(data))]
    for each in edited:
        with pytest.raises(audit.Damage):
            audit.verify_answer(each, trusted)
    for each in edited[::40]:
        proof.write_bytes(each)
        assert serving.command("verify", proof, "--keys", keys).returncode == CORRUPT


def test_a_node_with_a_forged_history_is_outvoted_and_named(make_cluster, caplog):
    cluster = make_cluster(settings=SNAPSHOTS).start()
    with paxledger.Client(cluster.config, timeout=scaled(20)) as db:
        db.put("salary", "9000")
        (truth,) = db.history("salary")
        fill_until(db, cluster, "snapshot")
        forge(cluster.node(1), microseconds(truth.time), microseconds(truth.time, -400))
        assert next(db.history("salary", node=1)).time != truth.time
        assert next(db.history("salary", verify=True)).time == truth.time
        assert "node 1 signed another answer" in caplog.text
        shown = cluster.command("history", "salary", "--verify")
        assert "warning: node 1 signed" in shown.stderr and shown.returncode == 0
        assert verdicts(cluster) == ["damaged", "intact", "intact"]

        cluster.node(2).stop()
        with pytest.raises(paxledger.VerificationError, match="disagree.*node"):
            list(db.history("salary", verify=True))
        cluster.node(2).start().wait_ready()
        forge(cluster.node(2), microseconds(truth.time), microseconds(truth.time, -400))
    assert verdicts(cluster) == ["damaged", "damaged", "intact"], "the blocks decide"


def test_a_pruned_history_is_compared_between_the_nodes(make_cluster):
    cluster = make_cluster(settings=SNAPSHOTS + "history: 4MiB\n").start()
    with paxledger.Client(cluster.config, timeout=scaled(20)) as db:
        db.put_many({"current": "kept value", "replaced": "good value"})
        fill_until(db, cluster, "first_block")
        since = db.put("replaced", "bad") - 1
        with pytest.raises(paxledger.Pruned, match="too few nodes keep"):
            list(db.history("replaced", verify=True))
        assert next(db.diff("replaced", since=since, verify=True)).before == b"good value"

        def is_settled():
            if any(len(node.files("blocks/*.blocks")) > 4 for node in cluster.nodes):
                return False  # Another pruning is due.
            bases = [node.files("history/*.base*") for node in cluster.nodes]
            firsts = [node.status()["first_block"] for node in cluster.nodes]
            names = [[f"{first - 1:020}.base"] for first in firsts]
            return [[each.name for each in files] for files in bases] == names

        wait_until("each base is that of the first block", is_settled)
    assert cluster.json("verify")["ok"]
    forge(cluster.node(1), b"good value", b"evil value", "*.base", base_pages)
    assert verdicts(cluster) == ["damaged", "intact", "intact"]
    forge(cluster.node(1), b"evil value", b"good value", "*.base", base_pages)
    forge(cluster.node(3), b"kept value", b"evil value", "*.base", base_pages)
    assert verdicts(cluster) == ["intact", "intact", "damaged"]
