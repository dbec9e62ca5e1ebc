"""Writes data directories as the release 6ae62e5 did, with histories that no sample has."""

import struct

from paxledger import audit

NAME = "old"
CLUSTER = audit.cluster_id(NAME)
SEGMENT_BYTES = 16 * 1024
SECOND = 1_000_000


def command(kind, session, sequence=0, key=b"", value=b"", acknowledged=0, argument=0):
    lengths = struct.pack("<BBHI", 1, kind, len(key), len(value))
    return lengths + struct.pack("<QQQQ", session, sequence, acknowledged, argument) + key + value


def begin(session, ms=60_000):
    return command(1, session, argument=ms)


def close(session):
    return command(2, session, 9999)


def put(session, sequence, key, value=b"v", **more):
    return command(3, session, sequence, key, value, **more)


def sized(parts):
    return b"".join(struct.pack("<I", len(part)) + part for part in parts)


def with_crc(data):
    return data + struct.pack("<I", audit.crc32c(data))


def block_file(blocks, head=None, first=1):
    """Each block is its time and its commands. Returns the file and the last hash."""
    head = head or audit.genesis(CLUSTER)
    data = with_crc(struct.pack("<4sHHQQ32s", b"PXLK", 1, 0, CLUSTER, first, head))
    for height, (time, commands) in enumerate(blocks, first):
        root = audit.merkle_root([audit.merkle_leaf(each) for each in commands])
        header = struct.pack("<HBBIQQQ", 1, 0, 0, len(commands), height, time, 0) + head + root
        block, head = header + sized(commands), audit.tagged_sha256("paxledger/block/1", header)
        data += with_crc(struct.pack("<4sIQI", b"PXLF", len(block), height, audit.crc32c(block)))
        data += block
    return data, head


def accept(ballot, slot, commands, time=0):
    batch = struct.pack("<BBHIQQ", 1, 0, 0, len(commands), time, 0) + sized(commands)
    return struct.pack("<BQIQ", 2, *ballot, slot) + batch


def generation(node, number):
    return struct.pack("<BII", 3, node, number)


def abstain(through, *, is_open=False):
    return struct.pack("<BQB", 4, through, is_open)


def frame(kind, sequence, payload):
    header = struct.pack("<4sB3xIQI", b"PXLB", kind, len(payload), sequence, audit.crc32c(payload))
    data = with_crc(header) + payload
    return b"".join(
        data[at : at + 511].ljust(511, b"\0") + b"\xa5" for at in range(0, len(data), 511)
    )


def write_segment(root, node, records, first=1, begins=1, trimmed=0, sealed=False):
    """A frame for each record. Returns the sequence of the next segment."""
    header = struct.pack(
        "<HBBIQQQQQ", 1, 1, 0, node, CLUSTER, SEGMENT_BYTES, begins, *[trimmed] * 2
    )
    frames = [frame(2, at, sized([each])) for at, each in enumerate(records, first + 1)]
    following = first + 1 + len(records)
    seal = frame(4, following, struct.pack("<Q", first)) if sealed else bytes(512)
    data = b"".join([frame(1, first, header), *frames]).ljust(SEGMENT_BYTES - 512, b"\0") + seal
    (root / f"log/{first:020d}.log").write_bytes(data)
    return following


def write_identity(root, text):
    (root / "identity").write_text(f"{text}crc32c {audit.crc32c(text.encode()):08x}\n")


def write_node(path, node, blocks, records=(), **segment):
    root = path / f"data/node-{node}"
    for part in ("log", "blocks"):
        (root / part).mkdir(parents=True)
    write_identity(
        root,
        f"paxledger-data-directory 1\ncluster-id {CLUSTER:016x}\ncluster-name {NAME}\n"
        f"node {node}\nstate ready\n",
    )
    (root / f"blocks/{1:020d}.blocks").write_bytes(block_file(blocks)[0])
    write_segment(root, node, records, **segment)
    return root


def write_configuration(path, nodes):
    lines = [f"cluster: {NAME}", "data_dir: data", "limits: {log_segment: 4MiB}"]
    lines += ["nodes:"]
    lines += [
        f'  - {{id: {n}, peer: "tcp://127.0.0.1:720{n}", client: "tcp://127.0.0.1:710{n}", '
        f'http: "127.0.0.1:730{n}"}}'
        for n in range(1, nodes + 1)
    ]
    (path / "cluster.yaml").write_text("\n".join(lines) + "\n")
