"""The chart refuses the values that a node or a ZeroMQ front would refuse, and accepts the others.

Each case goes to the chart and to the programs' parser, so their rules cannot drift apart.
"""

from __future__ import annotations

import json
import re
import subprocess
from pathlib import Path
from typing import Any

import pytest
import yaml

from chart import CHART, objects_in, template
from cluster import DAEMON

Values = dict[str, Any]

NODES = """cluster: ledger
nodes: [{id: 1, peer: 127.0.0.1:7201, client: 127.0.0.1:7101, http: 127.0.0.1:7301}]
"""
MIRROR = {"from": ["https://etcd"]}
# The timing that lets each of its keys reach both bounds.
ROOM = {"heartbeat": "1ms", "election_timeout": "1h", "resend": "10min", "batch_wait": "0ms"}


def parser_refusal(settings: str, folder: Path) -> str:
    """Return why the parser refuses these lines of cluster.yaml, or "" if it accepts them."""
    file = folder / "cluster.yaml"
    file.write_text(NODES + settings)
    # The file has no such node, so the program ends before it opens a port.
    command = [DAEMON, "--config", file, "--node", "2"]
    errors = subprocess.run(command, capture_output=True, text=True, check=False).stderr
    return "" if "found no node 2" in errors else errors


def as_cluster_file(values: Values) -> str:
    """Return the lines of cluster.yaml that the values stand for."""
    settings = {"history": "7d", **values.get("settings", {})}
    if "mirror" in values:
        names = {"passwordFile": "password_file"}
        mirror = {names.get(key, key): value for key, value in values["mirror"].items()}
        mirror.pop("secret", None)
        settings["mirror"] = mirror | settings.get("mirror", {})
    if "zeromq" in values:
        settings["zeromq_http"] = "0.0.0.0:7190"
        settings["zeromq"] = [{**each, "insecure": True} for each in values["zeromq"]["entries"]]
        for entry in settings["zeromq"]:
            if "port" in entry:
                entry["bind"] = f"tcp://0.0.0.0:{entry.pop('port')}"
    return yaml.safe_dump(settings)


def check(values: Values, folder: Path, *, refused_as: str | None) -> None:
    file = folder / "values.json"
    file.write_text(json.dumps(values))
    done = template("--values", file)
    if refused_as:
        assert parser_refusal(as_cluster_file(values), folder), values
        assert done.returncode != 0 and refused_as in done.stderr, (values, done.stderr)
        assert "hunter2" not in done.stderr
        return
    assert done.returncode == 0, done.stderr
    objects = objects_in(done.stdout)
    pod = objects["StatefulSet", "ledger"]["spec"]["template"]["spec"]
    (container,) = pod["initContainers"]
    if "zeromq" in values:
        front = objects["Deployment", "ledger-zeromq"]["spec"]["template"]["spec"]
        (container,) = front["containers"]
    assert not parser_refusal(container["env"][-1]["value"], folder)


def settings(**keys: object) -> Values:
    return {"settings": keys}


def mirror(*urls: str, **keys: object) -> Values:
    return {"mirror": {"from": list(urls), "secret": "etcd", **keys}}


def entries(*each: Values) -> Values:
    described = [{"topic": "scans", **entry} for entry in each]
    return {"settings": {"history": "7d"}, "zeromq": {"entries": described}}


@pytest.mark.parametrize(
    "values",
    [
        *(settings(history=text) for text in ("keep", "1h30min", "1 week 2 days", "30m1s", "0s")),
        *(settings(history=text) for text in ("1.5 GiB", "100Gi", "5mb", "1Tb", "4096B")),
        settings(scrub="90m", cluster_version=4294967295, prefer_leader=[1]),
        settings(timing={"heartbeat": "0.1s", "election_timeout": "300ms", "resend": "1 minute"}),
        settings(timing={"batch_wait": "75ms"}, limits={"data_bytes": 10_000_000_000}),
        mirror("http://etcd", "https://Etcd_1.example.org.:2379/", "http://10.0.0.07:1"),
        mirror("https://[fd00::1]:65535", "https://fd00::2", "https://[fe80::1%eth0]", cacert="ca"),
        mirror("http://etcd", user="reader", passwordFile="word"),
        mirror("http://etcd") | settings(mirror={"since": 12_000_000, "prune_early": True}),
        mirror("http://etcd") | settings(mirror={"since": "recent", "prune_early": False}),
        entries({"port": 5577, "since": "all"}, {"port": 5578, "since": "1h30m"}),
        entries({"port": 5577, "topic": "é" * 512}, {"connect": "tcp://app:5577"}),
        entries({"port": 5577, "group": "g", "side": "workers", "worker_timeout": "2h"}),
        entries({"connect": "tcp://app:7101"}, {"connect": "tcp://[fd00::1]:7190"}),
    ],
)
def test_both_accept(values: Values, tmp_path: Path) -> None:
    check(values, tmp_path, refused_as=None)


@pytest.mark.parametrize(
    ("values", "named"),
    [
        *(
            (settings(history=text), "settings.history")
            for text in ("1h30m", "1h 30 m ", "30min1h", "1d1day", "99999w", "9999999TB")
        ),
        (settings(scrub="999ms"), "settings.scrub"),
        (settings(cluster_version=4), "cluster_version"),
        (settings(cluster_version=4294967296), "cluster_version"),
        (settings(timing={"heartbeat": "134ms"}), "election_timeout (400ms)"),
        (settings(timing={"election_timeout": "149ms"}), "heartbeat (50ms)"),
        (settings(timing={"batch_wait": "76ms"}), "resend (150ms)"),
        (settings(limits={"batch_bytes": 4095}), "settings.limits.batch_bytes"),
        (settings(limits={"block_file": "1MB"}), "settings.limits.block_file"),
        (mirror("http://etcd", cacert="ca"), "not encrypted"),
        (mirror("https://a", "http://b", cert="crt", key="key"), "not encrypted"),
        (mirror("https://root:hunter2@etcd"), "mirror.passwordFile"),
        (mirror("https://etcd", user="root:hunter2", passwordFile="word"), "mirror.user"),
        (mirror(*(f"https://etcd-{number}" for number in range(200))), "2048"),
        *(
            (mirror(f"https://{host}"), "mirror.from")
            for host in ("etcd:0", "etcd:65536", "etcd:", "etcd:http", ":2379", "etcd?a", "a..b")
        ),
        *(
            (mirror(f"https://{host}"), "mirror.from")
            for host in ("-etcd", "10.1", "10.0.0.256", "10.0.0.010", "[etcd]", "a" * 64)
        ),
        (entries({"port": 5577, "since": "0s"}), "since"),
        (entries({"port": 5577, "since": "1s1h"}), "since"),
        (entries({"port": 5577, "side": "workers"}), "needs group"),
        (entries({"port": 5577, "topic": "é" * 513}), "1026 bytes"),
        (entries({"port": 5577, "group": "é" * 513}), "1026 bytes"),
        *((entries({"port": port}), "is taken") for port in (7101, 7190, 7201, 7301)),
        (entries({"port": 5577}, {"port": 5577}), "is taken"),
        (entries({"port": 5577}, {"connect": "tcp://localhost:5577"}), "is taken"),
        (entries({"connect": "tcp://app:1"}, {"connect": "tcp://APP:1"}), "is taken"),
        *(
            (entries({"connect": f"tcp://{address}"}), "connect")
            for address in ("app:0", "app:70000", "0.0.0.0:1", "[::]:1", "fd00::1:1", "me@app:1")
        ),
    ],
)
def test_both_refuse(values: Values, named: str, tmp_path: Path) -> None:
    check(values, tmp_path, refused_as=named)


def bounds() -> list[tuple[str, str, str, str]]:
    """Return the section, the key and the two bounds of each row in the chart's table."""
    text = (CHART / "templates/_settings.tpl").read_text()
    rows = re.findall(r'\(list "(\w+)" "(\w+)" "(\w+)" "(\w+)"\)', text)
    assert len(rows) == 15
    return rows


@pytest.mark.parametrize(("section", "key", "least", "most"), bounds())
def test_both_have_the_same_bounds(
    section: str, key: str, least: str, most: str, tmp_path: Path
) -> None:
    for bound, factor in ((least, 0.999), (most, 1.001)):
        number, unit = re.findall(r"\d+|\D+", bound)
        beyond = [f"{int(number) * factor:f}{unit}"] if int(number) > 0 else []
        for value in (bound, *beyond):
            values = {"settings": {"timing": dict(ROOM)}, "mirror": MIRROR}
            values["settings"].setdefault(section, {})[key] = value
            check(values, tmp_path, refused_as=None if value == bound else f"{section}.{key}")
