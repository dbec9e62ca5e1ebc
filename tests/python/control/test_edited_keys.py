"""No edit of cluster.yaml is ignored: a table with one edit for each key that the parser knows."""

from __future__ import annotations

import contextlib
import copy
import json
import re
import subprocess
import warnings
from pathlib import Path

import pytest

import paxledger
from cluster import COMMAND
from etcd_front import Gateway, require_front
from paxledger import _core
from ports import PortBlock

RESTART = "`paxledger restart`"
KEY = "rq:rM>}U?@Lns47E1%kR.o@n%FcmmsL/@{H8]yf7"
FREE = object()  # This stands for a free address.
GROUP = {"zeromq.group": "workers"}
LISTS = ("nodes", "zeromq")  # An edit concerns the first item.
TLS = {"etcd.cert_file": "tls.crt", "etcd.key_file": "tls.key"}
HTTPS = {"mirror.from": ["https://127.0.0.1:1"]}
CLIENT_KEY = {"mirror.cert": "client.crt", "mirror.key": "client.key", **HTTPS}
USER = {"mirror.user": "root", "mirror.password_file": "password"}


def row(value, advice=RESTART, on="plain", also=None, named=None):
    """An edit: the new value, the advice, the cluster, and further edits that make it valid."""
    return {"value": value, "advice": advice, "on": on, "also": also or {}, "named": named}


ROWS = {
    "cluster": row("other", "set it back"),
    "data_dir": row("elsewhere", "move that folder"),
    "history": row("30d"),
    "scrub": row("off"),
    "archive_dir": row("./$archive"),
    "nodes": row(FREE, "`paxledger up`"),
    "nodes.id": row(7, "first remove, then add"),
    "nodes.peer": row(FREE),
    "nodes.client": row(FREE),
    "nodes.http": row(FREE),
    "nodes.etcd": row(FREE),
    "nodes.key": row(KEY, "`paxledger member renew-key`", on="secured"),
    "nodes_version": row(3, "remove it"),
    "listen": row("127.0.0.1", on="secured"),
    "local_users": row([1004]),
    "cluster_version": row(5),
    "fault_injection": row(False, also={"sites": None}),
    "secret": row(KEY, "remove it"),
    "prefer_leader": row([1]),
    "sites": row({"west": {"nodes": [1]}}),
    "sites.nodes": row([2], on="pair", also={"sites.west.nodes": [1]}, named="sites"),
    "sites.round_trip": row({"west": "4ms"}, on="pair", named="sites"),
    "ledger.work_bits": row(3),
    "timing.heartbeat": row("40ms"),
    "timing.election_timeout": row("450ms"),
    "timing.resend": row("100ms"),
    "timing.batch_wait": row("0ms"),
    "limits.data_bytes": row("50MB"),
    "limits.batch_bytes": row("64KiB"),
    "limits.batch_commands": row(100),
    "limits.window_slots": row(8),
    "limits.window_bytes": row("4MiB"),
    "limits.queue_commands": row(1000),
    "limits.queue_bytes": row("8MiB"),
    "limits.pending_requests": row(1000),
    "limits.client_outstanding": row(100),
    "limits.catch_up_bytes": row("64KiB"),
    "limits.checkpoint_bytes": row("1MiB"),
    "limits.log_segment": row("8MiB"),
    "limits.block_file": row("2MiB"),
    "limits.message_bytes": row("60MB"),
    "limits.disk_reserve": row("1GiB"),
    "etcd.credentials": row("other.credentials", on="secured"),
    "etcd.cert_file": row("tls.crt", also=TLS),
    "etcd.key_file": row("tls.key", also=TLS),
    "etcd.trusted_ca_file": row("ca.crt", also=TLS),
    "etcd.insecure": row(True),
    "etcd.options": row(["--max-txn-ops=1000"]),
    "mirror.from": row(["http://127.0.0.1:1"], on="mirror"),
    "mirror.cacert": row("ca.crt", on="mirror", also=HTTPS),
    "mirror.cert": row("client.crt", on="mirror", also=CLIENT_KEY),
    "mirror.key": row("client.key", on="mirror", also=CLIENT_KEY),
    "mirror.user": row("root", on="mirror", also=USER),
    "mirror.password_file": row("password", on="mirror", also=USER),
    "mirror.verify": row("1h", on="mirror"),
    "mirror.since": row("recent", "in an empty folder", on="mirror"),
    "mirror.reserve": row("2MiB", on="mirror"),
    "mirror.prune_early": row(True, on="mirror"),
    "zeromq.topic": row("other", on="bus", named="zeromq"),
    "zeromq.bind": row("ipc://@paxledger-other", on="bus", named="zeromq"),
    "zeromq.connect": row("ipc://@paxledger-other", on="bus", named="zeromq"),
    "zeromq.group": row("workers", on="bus", named="zeromq"),
    "zeromq.subscriber": row("archive", on="bus", named="zeromq"),
    "zeromq.since": row("10min", on="bus", named="zeromq"),
    "zeromq.resend": row(5, on="bus", also=GROUP, named="zeromq"),
    "zeromq.insecure": row(True, on="bus", named="zeromq"),
    "zeromq.side": row("workers", on="bus", also=GROUP, named="zeromq"),
    "zeromq.worker_timeout": row("1min", on="bus", also=GROUP, named="zeromq"),
    "zeromq.curve": row(
        {"secret": "front.key_secret", "clients": "keys"}, on="bus", named="zeromq"
    ),
    "zeromq_journal.dir": row("journal", on="bus", named="zeromq_journal"),
    "zeromq_journal.size": row("1GiB", on="bus", named="zeromq_journal"),
    "zeromq_http": row(FREE, on="bus"),
}


def keys_of_the_parser(file: Path) -> set[str]:
    """Ask the parser itself: its message about an unknown key lists the known ones."""

    def known(settings):
        file.write_text(json.dumps({"cluster": "c", "nodes": 1, **settings}))
        try:
            _core.read_configuration(file)
        except paxledger.ConfigurationError as error:
            if found := re.search(r'unknown key "q{40}".* one of ([a-z_, ]+)', str(error)):
                return found[1].split(", ")
        return []

    unknown = {"q" * 40: 1}
    keys = set()
    for key in known(unknown):
        shapes = (unknown, [unknown], {"name": unknown})
        inner = {f"{key}.{each}" for shape in shapes for each in known({key: shape})}
        keys |= inner or {key}
    return keys


def test_each_key_has_a_row(tmp_path):
    assert keys_of_the_parser(tmp_path / "cluster.yaml") | {"nodes", "sites"} == ROWS.keys()


class Running:
    """A cluster that `paxledger up` has started."""

    def __init__(self, folder, ports, size=1, **settings):
        folder.mkdir()
        self.file, self.ports = folder / "cluster.yaml", ports
        self.settings = {"cluster": folder.name, **settings}
        self.settings["nodes"] = [self.new_node(id) for id in range(1, size + 1)]

    def address(self):
        return f"127.0.0.1:{self.ports.take()}"

    def new_node(self, id):
        return {"id": id, **{kind: self.address() for kind in ("peer", "client", "http")}}

    def write(self, edits):
        settings = copy.deepcopy(self.settings)
        for key, value in edits.items():
            *sections, last = key.split(".")
            place = settings
            for name in sections:
                place = place[name][0] if name in LISTS else place.setdefault(name, {})
            if key == "zeromq.connect":
                del place["bind"]
            if key == "nodes":
                place[last].append(self.new_node(2))
            elif sections == ["sites"]:
                place["east"][last] = value
            else:
                place[last] = self.address() if value is FREE else value
        settings = {key: value for key, value in settings.items() if value is not None}
        self.file.touch(0o600)
        self.file.write_text(json.dumps(settings))

    def run(self, *words):
        command = [COMMAND, "-f", self.file, *words]
        done = subprocess.run(command, capture_output=True, text=True, timeout=120)
        assert done.returncode == 0, done.stderr
        return done.stdout + done.stderr

    def pids(self):
        return {file.stem: file.read_text() for file in self.file.parent.glob("data/*.pid")}

    def messages(self):
        """What a program in Python hears when it opens and starts the cluster."""
        with warnings.catch_warnings(record=True) as warned:
            warnings.simplefilter("always")
            try:
                with paxledger.Cluster(self.file):
                    return [str(each.message) for each in warned]
            except paxledger.Error as error:
                return [str(error), *(str(each.message) for each in warned)]


@pytest.fixture(scope="module")
def clusters(tmp_path_factory):
    require_front()
    root = tmp_path_factory.mktemp("keys")
    with contextlib.ExitStack() as stack:

        def make(name, size=1, **settings):
            ports = stack.enter_context(contextlib.closing(PortBlock()))
            made[name] = cluster = Running(root / name, ports, size, **settings)
            stack.callback(lambda: (cluster.write({}), cluster.run("down")))
            return cluster

        made = {}
        plain = make("plain", fault_injection=True)
        plain.settings["nodes"][0]["etcd"] = front = plain.address()
        source = {"from": [f"http://{front}"], "reserve": "1MiB"}
        mirror = make("mirror", history="7d", mirror=source)
        sites = {"east": {"nodes": [1], "round_trip": {"west": "2ms"}}, "west": {"nodes": [2]}}
        make("pair", 2, fault_injection=True, sites=sites)
        bus = make("bus", history="7d")
        bus.settings["zeromq"] = [{"topic": "scans", "bind": f"tcp://{bus.address()}"}]
        secured = make("secured")
        for cluster in (mirror, secured):
            keygen = [COMMAND, "keygen", cluster.file.parent / "data/node-1.key"]
            cluster.settings["nodes"][0]["key"] = subprocess.check_output(keygen, text=True).strip()
        for cluster in made.values():
            cluster.write({})
            cluster.run("up", "--new")
        credentials = root / "secured/data/etcd.credentials"
        credentials.touch(0o600)
        user = [COMMAND, "-f", secured.file, "user", "add", "etcd", "--role", "write"]
        credentials.write_bytes(subprocess.check_output(user, stderr=subprocess.DEVNULL))
        secured.settings["nodes"][0]["etcd"] = secured.address()
        secured.write({})
        secured.run("up")
        yield made


@pytest.mark.parametrize("key", ROWS)
def test_an_edit_that_does_not_count_yet_is_named_with_advice(clusters, key):
    edit = ROWS[key]
    cluster = clusters[edit["on"]]
    before = cluster.pids()
    cluster.write({**edit["also"], key: edit["value"]})
    try:
        said = cluster.messages()
    finally:
        cluster.write({})
    named = f"`{edit['named'] or key}`"
    assert any(named in text and edit["advice"] in text for text in said), said
    assert cluster.pids() == before and cluster.messages() == []


def test_another_spelling_is_no_edit(clusters):
    plain = clusters["plain"]
    plain.write({"timing.election_timeout": "0.4s", "history": "keep", "data_dir": "./data/"})
    assert plain.messages() == []
    plain.write({})


@pytest.mark.long
@pytest.mark.parametrize("name", ["mirror", "pair", "plain"])
def test_restart_applies_the_edits_as_its_advice_says(clusters, name):
    """It leaves out the edits that need files or another etcd."""
    cluster = clusters[name]
    rows = {key: edit for key, edit in ROWS.items() if edit["on"] == name and not edit["also"]}
    edits = {key: edit["value"] for key, edit in rows.items() if edit["advice"] == RESTART}
    edits.pop("mirror.from", None)
    before = cluster.pids()
    cluster.write(edits)
    cluster.settings = json.loads(cluster.file.read_text())
    cluster.run("restart")
    after = cluster.pids()
    assert after.keys() == before.keys() and not after.items() & before.items()
    assert cluster.messages() == []
    if name == "plain":
        node = cluster.settings["nodes"][0]
        Gateway(int(node["etcd"].split(":")[1])).call("kv/put", key=b"k", value=b"v")
        with paxledger.Client(node["client"]) as db:
            assert db.get("k") == b"v"
        (status,) = json.loads(cluster.run("status", "-o", "json"))["nodes"]
        assert status["preferred"] and status["data_bytes_max"] == 50_000_000
