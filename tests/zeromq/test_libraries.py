"""The same programs, on each library, work through zmq_proxy and through the front."""

from __future__ import annotations

import contextlib
import socket
from collections.abc import Callable, Iterator
from typing import NamedTuple

import pytest

from accounting.record import Frames, Topic, split_envelope
from cluster_fixtures import SMALL_FILES
from middles import Fronts, Proxy, loopback
from peers import GENERAL_LIBRARIES, LIBRARIES, Peer
from ports import PortBlock
from waiting import scaled, wait_until

LARGE = (b"large", bytes(range(256)) * 1024, b"end")


class Ends(NamedTuple):
    """The addresses for the programs that send, and for those that read."""

    near: str
    far: str


@pytest.fixture
def start_front(make_cluster, tmp_path_factory) -> Iterator[Callable[..., tuple[Fronts, str]]]:
    """Starts one node, and a front with one entry."""
    with contextlib.ExitStack() as stack:

        def start(topic: str, is_ipc: bool = False, **keys: object) -> tuple[Fronts, str]:
            cluster = make_cluster(1, settings=f"{SMALL_FILES}history: keep\n")
            ipc = f"ipc://{tmp_path_factory.mktemp('ipc')}/bus"
            address = ipc if is_ipc else loopback(cluster.take_port())
            fronts = Fronts(cluster, [{"topic": topic, "bind": address, **keys}])
            stack.callback(fronts.close)
            cluster.start()
            fronts.start()
            return fronts, address

        yield start


@pytest.fixture(params=["proxy", "front"])
def open_middle(request, start_front) -> Iterator[Callable[[str], Ends]]:
    """Starts the middle for the pattern of a topic."""
    with contextlib.ExitStack() as stack:

        def start(topic: str) -> Ends:
            if request.param == "front":
                _, address = start_front(topic, **({} if topic == "news" else {"group": "workers"}))
                return Ends(address, address)
            ports = stack.enter_context(contextlib.closing(PortBlock()))
            ends = Ends(loopback(ports.take()), loopback(ports.take()))
            stack.callback(Proxy(topic, f"@{ends.near}", f"@{ends.far}").close)
            return ends

        yield start


def received_by(*readers: Peer) -> list[Frames]:
    return [event.frames for reader in readers for event in reader.record.received()]


def await_connected(sender: Peer, *readers: Peer) -> None:
    """Send until each reader has got something, since PUB drops what comes before that."""

    def all_have_one() -> bool:
        sender.send((b"hello",))
        return all(map(received_by, readers))

    wait_until("the readers are connected", all_have_one, timeout=60, interval=0.2)


def send_samples(sender: Peer, has_empty_frames: bool = True) -> list[Frames]:
    samples = [sender.send_next(has_empty_frames) for _ in range(60)]
    sender.send(LARGE)
    return [*samples, LARGE]


def await_samples(count: int, *readers: Peer) -> list[Frames]:
    def samples() -> list[Frames] | None:
        found = [frames for frames in received_by(*readers) if frames[-1] != b"hello"]
        return found if len(found) >= count else None

    return wait_until(f"{count} messages arrive", samples, timeout=60)


def pairs(*more_of_pyzmq: tuple[str, str], usual: tuple[str, str]) -> list[tuple[str, str, str]]:
    return [
        *((library, *usual) for library in GENERAL_LIBRARIES),
        *(("pyzmq", *types) for types in more_of_pyzmq),
    ]


@pytest.mark.parametrize("library", LIBRARIES)
def test_a_library_speaks_the_version_that_the_guide_names(start_peer, library):
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(scaled(60))
        start_peer(library, "sub", loopback(server.getsockname()[1]))
        connection, _ = server.accept()
        with connection, connection.makefile("rb") as stream:
            connection.sendall(b"\xff" + bytes(8) + b"\x7f\x03\x01NULL" + bytes(48))
            assert tuple(stream.read(12)[10:]) == LIBRARIES[library].zmtp


@pytest.mark.parametrize(("library", "near", "far"), pairs(("xpub", "xsub"), usual=("pub", "sub")))
def test_subscribers_get_what_matches_in_order(open_middle, start_peer, library, near, far):
    ends = open_middle("news")
    publisher = start_peer(library, near, ends.near)
    everything = start_peer(library, far, ends.far)
    greetings = start_peer(library, far, ends.far, prefix=b"hel")
    await_connected(publisher, everything, greetings)

    samples = send_samples(publisher)
    last = (b"help", b"")
    publisher.send(last)
    assert await_samples(len(samples) + 1, everything) == [*samples, last]
    assert await_samples(1, greetings) == [last]


@pytest.mark.parametrize("library", GENERAL_LIBRARIES)
def test_workers_share_a_pipeline(open_middle, start_peer, library):
    ends = open_middle("jobs")
    pusher = start_peer(library, "push", ends.near)
    workers = [start_peer(library, "pull", ends.far) for _ in range(2)]
    await_connected(pusher, *workers)

    samples = send_samples(pusher)
    assert sorted(await_samples(len(samples), *workers)) == sorted(samples)


@pytest.mark.parametrize(("library", "near", "far"), pairs(("dealer", "rep"), usual=("req", "rep")))
def test_each_request_gets_its_reply(open_middle, start_peer, library, near, far):
    ends = open_middle("calls")
    start_peer(library, far, ends.far)
    requester = start_peer(library, near, ends.near)
    await_connected(requester, requester)

    # The REP of go-zeromq takes the last empty frame for the end of the envelope.
    samples = send_samples(requester, has_empty_frames=library != "go")
    replies = await_samples(len(samples), requester)
    if near == "dealer":
        replies = [split_envelope(reply)[1] for reply in replies]
    assert [reply[1:] for reply in replies] == samples


@pytest.mark.parametrize("library", GENERAL_LIBRARIES)
def test_a_named_subscriber_gets_what_was_confirmed_before_it_came(
    start_front, start_peer, library
):
    fronts, address = start_front("news", LIBRARIES[library].has_ipc, subscriber="archive")
    requester = start_peer(library, "req", address)
    samples = send_samples(requester)
    confirmations = await_samples(len(samples), requester)

    topic = Topic("news")
    fronts.read_into(topic)
    assert [each.frames for each in topic.stored] == samples
    assert confirmations == [(b"%d" % each.number,) for each in topic.stored]
    assert await_samples(len(samples), start_peer(library, "sub", address)) == samples


def test_bluesky_dispatches_the_documents_of_a_scan(open_middle, start_peer):
    ends = open_middle("news")
    publisher = start_peer("bluesky", "pub", ends.near)
    dispatcher = start_peer("bluesky", "sub", ends.far)
    names = [b"start", b"descriptor", b"event", b"event", b"stop"]

    def scan() -> list[Frames]:
        before = len(publisher.record.events)
        publisher.send(())
        wait_until("a scan ends", lambda: len(publisher.record.events) == before + len(names), 60)
        return [event.frames for event in publisher.record.sent(before)]

    wait_until("both are connected", lambda: scan() and received_by(dispatcher), 60, interval=0.2)
    documents = scan()
    assert [name for name, _ in documents] == names
    wait_until("they arrive", lambda: received_by(dispatcher)[-len(names) :] == documents, 60)
