"""CURVE between the ZeroMQ front and libzmq."""

import random
from pathlib import Path

import pytest
import zmq
import zmq.auth

from waiting import wait_until
from zeromq_front import numbered, receive, send_all

# The sizes at which a box needs a long header, a further block, or a further step.
FRAMES = [random.Random(size).randbytes(size) for size in (0, 1, 222, 223, 479, 480, 200_000)]


class Keys:
    """The certificates of a front, of a program that it admits, and of a stranger."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.clients = folder / "clients"
        self.clients.mkdir()
        for name in ("front", "program", "stranger"):
            zmq.auth.create_certificates(folder, name)
        self.admit("program")

    def admit(self, name: str) -> None:
        (self.clients / f"{name}.key").write_bytes((self.folder / f"{name}.key").read_bytes())

    def pair(self, name: str) -> tuple[bytes, bytes]:
        return zmq.auth.load_certificate(self.folder / f"{name}.key_secret")

    def public(self, name: str) -> str:
        return self.pair(name)[0].decode()

    def serving(self, **files: object) -> dict[str, str]:
        """The key `curve` of an entry that is the server."""
        files = {"secret": self.folder / "front.key_secret", "clients": self.clients, **files}
        return {key: str(file) for key, file in files.items()}

    def calling(self, socket: str, server: str = "program") -> dict[str, str]:
        """The key `curve` of an entry that is the client."""
        secret, public = self.folder / "front.key_secret", self.folder / f"{server}.key"
        return {"secret": str(secret), "server": str(public), "socket": socket}

    def client(self, name: str = "program", server: str = "front") -> dict[str, bytes]:
        public, secret = self.pair(name)
        server_key = self.pair(server)[0]
        return {"curve_publickey": public, "curve_secretkey": secret, "curve_serverkey": server_key}

    def server(self) -> dict[str, object]:
        return {"curve_secretkey": self.pair("program")[1], "curve_server": True}


@pytest.fixture
def keys(tmp_path):
    return Keys(tmp_path)


def start_with_sockets(bus, keys, way, *programs):
    """Start a front with an entry for each (socket type, keys of the entry). Return the sockets."""
    entries, sockets = [], []
    for kind, entry in programs:
        address = f"tcp://127.0.0.1:{bus.ports.take()}"
        is_server = "server" in way
        made = bus.socket(getattr(zmq, kind), **(keys.server() if is_server else keys.client()))
        binds = "binds" in way
        (made.bind if binds else made.connect)(address)
        curve = keys.calling(kind) if is_server else keys.serving()
        entries.append({**entry, "connect" if binds else "bind": address, "curve": curve})
        sockets.append(made)
    front = bus.front(*entries).start()
    for index, (kind, _) in enumerate(programs):
        front.wait_connections(index, **{kind: 1})
    return sockets


@pytest.mark.parametrize(
    "way", ["client connects", "server binds", "client binds", "server connects"]
)
def test_every_socket_type_works(bus, keys, way):
    name = way.replace(" ", "-")
    feed = {"topic": f"feed-{name}"}
    jobs = {"topic": f"jobs-{name}", "group": "g"}
    calls = {"topic": f"calls-{name}", "group": "g"}
    routed = {"topic": f"routed-{name}", "group": "g"}
    sub, xsub, pub, xpub, push, pull, req, rep, dealer, router = start_with_sockets(
        bus,
        keys,
        way,
        *(("SUB", {**feed, "subscriber": "s"}), ("XSUB", {**feed, "since": "all"})),
        *(("PUB", feed), ("XPUB", feed), ("PUSH", jobs), ("PULL", jobs)),
        *(("REQ", calls), ("REP", calls)),
        *(("DEALER", routed), ("ROUTER", {**routed, "side": "workers"})),
    )
    sub.subscribe(b"")
    xsub.send(b"\1")
    assert xpub.recv() == b"\1"
    xpub.send_multipart(FRAMES)
    assert sub.recv_multipart() == xsub.recv_multipart() == FRAMES

    def has_published():
        pub.send(b"from PUB")
        return sub.poll(100)

    wait_until("PUB has the front's subscription", has_published)
    assert sub.recv() == b"from PUB"

    push.send_multipart(FRAMES)
    assert pull.recv_multipart() == FRAMES

    req.send_multipart(FRAMES[1:])
    rep.send_multipart(rep.recv_multipart()[::-1])
    assert req.recv_multipart() == FRAMES[:0:-1]

    dealer.send_multipart([b"", b"question"])
    *envelope, question = router.recv_multipart()
    router.send_multipart([*envelope, question.upper()])
    assert dealer.recv_multipart() == [b"", b"QUESTION"]


def test_receipts_and_heartbeats_pass_through_the_boxes(bus, keys):
    front = bus.front({"group": "g", "resend": 0, "curve": keys.serving()}).start()
    beats = {"heartbeat_ivl": 10, "heartbeat_timeout": 60_000, **keys.client()}
    worker = bus.connect(zmq.PULL, front.address, **beats)
    messages = numbered(5000, size=100)  # more than a worker gets without a receipt
    messages.insert(2500, random.Random(1).randbytes(3 << 20))  # No PONG may split its parts.
    send_all(bus.connect(zmq.PUSH, front.address, **beats), messages)
    assert sorted(receive(worker, len(messages))) == sorted(messages)


@pytest.mark.long
def test_the_largest_message_passes_and_a_larger_one_is_skipped(bus, keys):
    front = bus.front({"curve": keys.serving()}).start()
    subscriber = bus.subscribe(front, **keys.client())
    sender = bus.connect(zmq.PUSH, front.address, **keys.client())
    largest = b"m" + random.Random(1).randbytes((64 << 20) - 1)
    send_all(sender, [largest + bytes(1 << 20), largest, b"last"])
    assert receive(subscriber, 2) == [largest, b"last"]
    front.wait_entry("it counts", lambda entry: entry["refused_messages"]["too_large"] == 1)


def wait_refusal(front, reason, advice, index=0):
    def is_named(entry):
        return entry["refused_peers"][reason] > 0 and advice in entry["last_refusal"]

    front.wait_entry(f"the refusal has {advice}", is_named, index)


def test_a_wrong_key_or_mechanism_is_named_and_costs_no_other_message(bus, keys):
    mistakes = [
        (keys.client("stranger"), "wrong_key", f"{keys.public('stranger')} is not in"),
        (keys.client(server="stranger"), "wrong_key", f"server key to {keys.public('front')}"),
        ({}, "mechanism", "uses NULL, but the entry takes only CURVE"),
        ({"plain_username": b"name"}, "mechanism", "uses PLAIN, but the entry takes only CURVE"),
    ]
    front = bus.front(*[{"curve": keys.serving()} for _ in mistakes], {}).start()
    subscriber = bus.subscribe(front, **keys.client())
    for index, (options, reason, advice) in enumerate(mistakes):
        bus.connect(zmq.PUSH, front.addresses[index], **options).send(b"refused")
        wait_refusal(front, reason, advice, index)
    bus.connect(zmq.PUSH, front.addresses[-1], **keys.client())
    wait_refusal(front, "mechanism", "give it `curve`", -1)

    bus.connect(zmq.PUSH, front.address, **keys.client()).send(b"admitted")
    assert subscriber.recv() == b"admitted"
    shown = front.log_text() + str(front.status())
    assert keys.pair("front")[1].decode() not in shown


def test_a_front_that_is_the_client_names_what_may_be_wrong(bus, keys):
    mistakes = [
        (keys.calling("PUSH", "stranger"), keys.server(), "wrong_key", keys.public("stranger")),
        (keys.calling("PUB"), keys.server(), "wrong_key", "`curve.socket`"),
        (keys.calling("PUSH"), keys.client(), "wrong_key", "`curve.server`"),
        (keys.calling("PUSH"), {}, "mechanism", "only to a CURVE server"),
    ]
    entries = []
    for curve, options, _, _ in mistakes:
        entries.append({"connect": f"tcp://127.0.0.1:{bus.ports.take()}", "curve": curve})
        bus.socket(zmq.PUSH, **options).bind(entries[-1]["connect"])
    front = bus.front(*entries).start()
    for index, (_, _, reason, advice) in enumerate(mistakes):
        wait_refusal(front, reason, advice, index)


def test_a_reload_admits_a_new_key_and_closes_only_a_revoked_one(bus, keys):
    zmq.auth.create_certificates(keys.folder, "leaver")
    keys.admit("leaver")
    front = bus.front({"curve": keys.serving()}).start()
    subscriber = bus.subscribe(front, reconnect_ivl=-1, **keys.client())
    bus.connect(zmq.PUB, front.address, **keys.client("leaver"))
    bus.connect(zmq.PUSH, front.address, **keys.client("stranger")).send(b"has waited")
    front.wait_connections(SUB=1, PUB=1)
    wait_refusal(front, "wrong_key", keys.public("stranger"))

    keys.admit("stranger")
    (keys.clients / "leaver.key").unlink()
    assert not front.reload()
    front.wait_connections(SUB=1, PUB=0, PUSH=1)
    assert subscriber.recv() == b"has waited"


def test_key_files_load_as_people_save_them(bus, keys):
    secret = keys.folder / "front.key_secret"
    client = keys.client()
    secret.write_text(secret.read_text(), encoding="utf-8-sig", newline="\r\n")
    public = (keys.folder / "program.key").read_text()
    (keys.clients / "program.key").write_text(public.replace('"', ""), encoding="utf-16")
    for other in ("README", "._program.key"):
        (keys.clients / other).write_bytes(b"\0no key")
    joined = keys.folder / "joined"
    joined.write_text(public + (keys.folder / "stranger.key").read_text())

    clients = (keys.clients, joined, "any")
    front = bus.front(*[{"curve": keys.serving(clients=each)} for each in clients]).start()
    for address in front.addresses:
        requester = bus.connect(zmq.REQ, address, **client)
        requester.send(b"hello")
        assert requester.recv().isdigit()


def test_a_bad_key_file_is_named_with_the_cause(bus, keys):
    public, secret = (key.decode() for key in keys.pair("front"))
    (keys.folder / "empty").mkdir()
    for name, text in {
        "bare": secret,
        "cut": f'secret-key = "{secret[:39]}"',
        "mixed": f'public-key = "{keys.public("program")}"\nsecret-key = "{secret}"',
        "twice": f'secret-key = "{secret}"\n' * 2,
        "clients/notes.key": f"the key is {public}",
    }.items():
        (keys.folder / name).write_text(text)

    for key, name, cause in [
        ("secret", "front.key", "has only a public key"),
        ("secret", "missing", "No such file"),
        ("secret", "empty", "is not a file"),
        ("secret", "bare", "has no line `secret-key"),
        ("secret", "cut", "not 40 characters"),
        ("secret", "mixed", "does not belong to its secret key"),
        ("secret", "twice", "several secret keys"),
        ("clients", "empty", "has no file NAME.key"),
        ("clients", "clients", "notes.key has no line `public-key"),
    ]:
        front = bus.front({"curve": keys.serving(**{key: keys.folder / name})})
        assert front.begin().wait_exit() != 0
        said = front.log_text()
        assert f"curve.{key}" in said and str(keys.folder / name) in said and cause in said
        assert secret[:39] not in said
