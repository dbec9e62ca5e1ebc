"""Listeners on loopback that have no key serve their own user, root and `local_users`."""

import contextlib
import http.client
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest

import paxledger
from cluster import COMMAND, DAEMON
from etcd_front import Gateway, encode, require_front
from local_users import NOBODY, as_user, fetch_as, needs_root, run_as
from namespaces import require_namespaces
from paxledger.lab.gate import Gate
from waiting import scaled, wait_until
from zeromq_probe import publish

USAGE, REFUSED, NODE_CONFIGURATION = 2, 6, 78
DAQ = 1004
REFUSAL = "the user nobody (65534) of this machine is not admitted"
READ_KEY = encode({"key": b"password"})

# It keeps running, so that its socket stays open until the test ends it.
PUSH = """
import sys, zmq
sender = zmq.Context().socket(zmq.PUSH)
getattr(sender, sys.argv[1])(sys.argv[2])
sender.send(b"order")
sys.stdin.read()
"""

# A filter of seccomp lets socket(AF_NETLINK, …, NETLINK_SOCK_DIAG) fail with EPROTONOSUPPORT.
WITHOUT_SOCK_DIAG = """
import ctypes, os, platform, struct, sys
number = {"x86_64": 41, "aarch64": 198}[platform.machine()]
rules = [(0x20, 0, 0, 0), (0x15, 0, 5, number), (0x20, 0, 0, 16), (0x15, 0, 3, 16),
         (0x20, 0, 0, 32), (0x15, 0, 1, 4), (0x06, 0, 0, 0x5005D), (0x06, 0, 0, 0x7FFF0000)]
code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *rule) for rule in rules))
prctl = ctypes.CDLL(None).prctl
assert prctl(38, 1, 0, 0, 0) == 0
assert prctl(22, 2, struct.pack("HP", len(rules), ctypes.addressof(code))) == 0
os.execv(sys.argv[1], sys.argv[1:])
"""


@contextlib.contextmanager
def pushing_as(user, verb, address):
    command = [*as_user(user), sys.executable, "-c", PUSH, verb, address]
    with subprocess.Popen(command, stdin=subprocess.PIPE) as sender:
        try:
            yield
        finally:
            sender.kill()


def get_as(user, node, *options):
    return run_as(user, COMMAND, "get", "password", "--endpoint", node.endpoint, *options)


def status_for_host(port, path, host, **headers):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, scaled(20))) as caller:
        caller.request("GET", path, headers={"Host": host, **headers})
        return caller.getresponse().status


def failed_start(cluster, *wrapper):
    """Return the message of a node that must refuse its configuration."""
    command = [*wrapper, DAEMON, "--config", cluster.config, "--node", "1", "--initialise"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=scaled(60))
    assert done.returncode == NODE_CONFIGURATION, done.stderr
    return done.stdout + done.stderr


@needs_root
@pytest.mark.quick
def test_a_node_tells_a_stranger_why_it_refuses_and_status_names_that_user(make_cluster):
    cluster = make_cluster(1, settings=f"local_users: [{DAQ}]\n").start()
    node = cluster.node(1)
    cluster.json("put", "password", "correct horse")
    assert "refused" not in cluster.command("status").stdout
    assert get_as(DAQ, node).stdout == "correct horse\n"

    refused = get_as(NOBODY, node, "--timeout", f"{scaled(2):.0f}s")
    assert (refused.returncode, refused.stdout) == (REFUSED, "")
    assert "does not admit the user 65534" in refused.stderr and "local_users" in refused.stderr
    assert node.status()["refused_users"] == ["nobody (65534)"]
    status = cluster.command("status")
    assert status.returncode == 0 and "the local user nobody (65534)" in status.stdout


@needs_root
@pytest.mark.parametrize("setting", ["all", "nobody", "[daemon, nobody]"])
def test_the_setting_takes_names_and_all(make_cluster, setting):
    cluster = make_cluster(1, settings=f"local_users: {setting}\n").start()
    cluster.json("put", "password", "correct horse")
    assert get_as(NOBODY, cluster.node(1)).stdout == "correct horse\n"


@needs_root
def test_python_passes_the_setting_to_a_new_cluster():
    with paxledger.Cluster(nodes=1, local_users=["nobody"]) as cluster:
        cluster.client().put("password", "correct horse")
        read = [COMMAND, "get", "password", "--endpoint", cluster.status()[0].endpoint]
        assert run_as(NOBODY, *read).stdout == "correct horse\n"
        with pytest.raises(paxledger.BadRequest, match="local_users is for new clusters"):
            paxledger.Cluster(cluster.file, local_users="all")


@needs_root
def test_a_node_of_an_ordinary_user_serves_that_user_and_root(make_cluster):
    cluster = make_cluster(1)
    cluster.root.chmod(0o777)
    node = cluster.node(1).start("--initialise", wrapper=as_user(DAQ))
    cluster.wait_serving()
    assert fetch_as(DAQ, f"127.0.0.1:{node.http_port}", "/status")[0] == 200
    assert fetch_as(NOBODY, f"127.0.0.1:{node.http_port}", "/status")[0] == 403


@needs_root
def test_nodes_neither_accept_nor_call_a_peer_of_another_user(make_cluster):
    cluster = make_cluster(2)
    cluster.root.chmod(0o777)
    cluster.data_dir.mkdir()
    cluster.data_dir.chmod(0o777)
    ours, theirs = cluster.nodes
    theirs.start("--initialise", wrapper=as_user(NOBODY))
    wait_until("it listens", theirs.status)
    ours.start("--initialise")
    wait_until("the call is given up", lambda: f"node 2: {REFUSAL}" in ours.log_text())
    wait_until("the caller is refused", lambda: "not admit the user 65534" in theirs.log_text())
    assert not ours.status()["peers"][0]["heard"] and not theirs.status()["peers"][0]["heard"]


@needs_root
@pytest.mark.parametrize("with_keys", [False, True])
def test_a_stranger_gets_only_the_probes_of_a_node(make_cluster, with_keys):
    node = make_cluster(1, with_keys=with_keys).start().node(1)
    node.wait_ready()
    address = f"127.0.0.1:{node.http_port}"
    for path in ("/livez", "/readyz"):
        assert fetch_as(NOBODY, address, path) == (200, "ok\n")
    for path in ("/status", "/metrics"):
        status, text = fetch_as(NOBODY, address, path)
        assert status == 403 and REFUSAL in text


def test_pages_without_a_token_refuse_the_names_of_other_hosts(own_bus, make_cluster, make_front):
    cluster = make_cluster(1, settings="history: keep\n").start()
    metrics_port = cluster.take_port()
    make_front(cluster, "--listen-metrics-urls", f"http://127.0.0.1:{metrics_port}")
    front = own_bus.front(cluster=cluster).start()
    for port in (cluster.node(1).http_port, front.port, metrics_port):
        assert status_for_host(port, "/metrics", "rebound.example") == 403
        assert status_for_host(port, "/status", "rebound.example") == 403
        assert status_for_host(port, "/livez", "rebound.example") == 200
        for host in ("localhost:17301", "[::1]:17301", "10.0.0.1"):
            assert status_for_host(port, "/metrics", host) == 200


@needs_root
def test_a_token_admits_any_user_under_any_host_name(make_cluster):
    cluster = make_cluster(1).start()
    node, token = cluster.node(1), "0123456789abcdef"
    node.stop()
    (cluster.data_dir / "http.token").touch(0o600)
    (cluster.data_dir / "http.token").write_text(token)
    node.start().wait_ready()
    scrape = ["curl", "-fsS", "--noproxy", "*", f"127.0.0.1:{node.http_port}/metrics"]
    headers = ["-H", f"Authorization: Bearer {token}", "-H", "Host: ledger-1.svc"]
    assert "paxledger_" in run_as(NOBODY, *scrape, *headers).stdout


@needs_root
def test_a_request_of_a_closed_connection_does_not_count_as_one_of_root(front):
    send_and_close = """
import socket, sys
with socket.create_connection(("127.0.0.1", int(sys.argv[1]))) as caller:
    caller.sendall(sys.argv[2].encode())
"""
    body = encode({"key": b"password", "value": b"stolen"})
    head = f"POST /v3/kv/put HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n"
    front.pause()
    sent = run_as(NOBODY, sys.executable, "-c", send_and_close, front.port, head + body)
    front.resume()
    assert sent.returncode == 0
    wait_until("it is refused", lambda: "connection is unknown" in front.log_text())
    assert "kvs" not in front.call("kv/range", key=b"password")


@needs_root
@pytest.mark.parametrize("host", ["127.0.0.1", "[::1]"])
def test_the_etcd_front_of_a_secured_cluster_serves_no_stranger(make_cluster, make_front, host):
    cluster = make_cluster(1, with_keys=True).start()
    credentials = cluster.add_user("etcd", "--role", "write")
    address = f"{host}:{cluster.take_port()}"
    front = make_front(cluster, credentials=credentials)
    front.stop()
    front.arguments[-2:] = ["--listen-client-urls", f"{front.url},http://{address}"]
    front.arguments += ["--local-users", DAQ]
    front.start()
    status, text = fetch_as(NOBODY, address, "/v3/kv/range", READ_KEY)
    assert status == 403 and REFUSAL in text and "--local-users" in text
    assert fetch_as(NOBODY, address, "/metrics")[0] == 403
    for path in ("/health?serializable=true", "/livez", "/readyz"):
        assert fetch_as(NOBODY, address, path)[0] == 200
    assert fetch_as(DAQ, address, "/v3/kv/range", READ_KEY)[0] == 200


def test_a_socket_of_ipv6_is_recognized_at_an_address_of_ipv4(shared_cluster):
    with socket.socket(socket.AF_INET6) as caller:
        caller.connect(("::ffff:127.0.0.1", shared_cluster.node(1).http_port))
        caller.sendall(b"GET /status HTTP/1.0\r\n\r\n")
        assert caller.makefile("rb").readline().split()[1] == b"200"


@needs_root
@pytest.mark.parametrize("way", ["bind", "connect", "abstract"])
def test_the_zeromq_front_takes_no_message_of_a_stranger(bus, way):
    port = bus.ports.take()
    address = f"ipc://@paxledger-{port}" if way == "abstract" else f"tcp://127.0.0.1:{port}"
    ours, theirs = ("connect", "bind") if way == "connect" else ("bind", "connect")
    front = bus.front({ours: address}).start("--local-users", str(DAQ))
    with pushing_as(NOBODY, theirs, address):
        entry = front.wait_entry("it is refused", lambda got: got["refused_peers"]["local_user"])
        assert REFUSAL in entry["last_refusal"] and entry["stored"] == 0
    with pushing_as(DAQ, theirs, address):
        front.wait_stored(1)
    assert fetch_as(NOBODY, f"127.0.0.1:{front.port}", "/status")[0] == 403
    assert fetch_as(NOBODY, f"127.0.0.1:{front.port}", "/livez")[0] == 200
    asks = ["--endpoint", bus.cluster.node(1).endpoint, "--zeromq", f"127.0.0.1:{front.port}"]
    assert REFUSAL in run_as(NOBODY, COMMAND, "status", *asks).stdout


@needs_root
def test_an_insecure_entry_serves_everybody_through_loopback_too(bus):
    port = bus.ports.take()
    front = bus.front({"bind": f"tcp://*:{port}", "insecure": True}).start()
    with pushing_as(NOBODY, "connect", f"tcp://127.0.0.1:{port}"):
        front.wait_stored(1)


@needs_root
def test_status_tells_a_stranger_why_the_nodes_refuse():
    # Unlike `run_as`, this stranger has no capability, and cannot look into data/.
    stranger = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups"]
    with tempfile.TemporaryDirectory(dir="/tmp") as name:
        (folder := Path(name)).chmod(0o755)
        (file := folder / "cluster.yaml").write_text("nodes: 1\n")
        program = shutil.copy(COMMAND, folder)
        with paxledger.Cluster(file):
            for public in folder.glob("cluster.yaml*"):
                public.chmod(0o644)
            words = [*stranger, program, "status", "-f", file]
            done = subprocess.run(words, capture_output=True, text=True, timeout=scaled(60))
    assert "`local_users`" in done.stdout, done
    assert "no node runs" not in done.stdout and "paxledger up" not in done.stderr


@needs_root
def test_restart_brings_an_edit_to_both_fronts(make_cluster):
    require_front()
    cluster = make_cluster(1)
    etcd, bus = Gateway(cluster.take_port()), f"tcp://127.0.0.1:{cluster.take_port()}"
    text = cluster.config.read_text().replace("{id: 1,", f"{{id: 1, etcd: '{etcd.address}',")
    text += f"history: keep\nzeromq: [{{topic: orders, bind: '{bus}'}}]\n"
    cluster.config.write_text(text)
    cluster.json("up")
    try:
        assert publish(bus, b"of the owner")
        assert fetch_as(DAQ, etcd.address, "/livez")[0] == 200
        assert fetch_as(NOBODY, etcd.address, "/v3/kv/range", READ_KEY)[0] == 403
        assert "the local user nobody (65534);" in cluster.command("status").stdout
        with pushing_as(NOBODY, "connect", bus):
            wait_until("status names it", lambda: REFUSAL in cluster.command("status").stdout)
            cluster.config.write_text(text + "local_users: [nobody]\n")
            cluster.json("restart")

            def stored():
                status = json.loads(cluster.command("status", "-o", "json").stdout)
                return status["zeromq"][0]["entries"][0]["stored"]

            wait_until("the message has waited, and is stored", stored)
        assert fetch_as(NOBODY, etcd.address, "/v3/kv/range", READ_KEY)[0] == 200
    finally:
        cluster.command("down", "--accept-data-loss")


@needs_root
def test_the_console_serves_a_stranger_only_with_its_token(make_cluster, open_console):
    cluster = make_cluster(1, with_keys=True).start()
    console = open_console(cluster, "--local-users", str(DAQ))
    address = f"127.0.0.1:{console.port}"
    activity = json.dumps({"action": "activity", "span_ms": 60_000})
    for request in (["/"], ["/events"], ["/command", activity], [f"/?token={'0' * 32}"]):
        status, text = fetch_as(NOBODY, address, *request)
        assert status == 403 and REFUSAL in text
    assert fetch_as(DAQ, address, "/command", activity)[0] == 200
    assert fetch_as(NOBODY, address, f"/command?token={console.token}", activity)[0] == 200
    assert fetch_as(NOBODY, address, "/console.js")[0] == 200
    assert fetch_as(NOBODY, f"127.0.0.1:{open_console(None).port}", "/")[0] == 403


def test_the_console_of_a_secured_cluster_needs_its_token(make_cluster, open_console):
    cluster = make_cluster(1, with_keys=True).start()
    cluster.json("put", "a", "1")
    console = open_console(cluster)
    token, console.token = console.token, ""
    for action in ("get", "put", "delete"):
        assert "the link with the token" in console.order(action, key="61", value="32")["error"]
    console.token = token
    assert console.order("get", key="61")["value"] == "31"


@pytest.mark.parametrize("setting", ["[all, daq]", "{daq: 1}", "[[daq]]", "'daq, 1004'", "[-1]"])
def test_an_invalid_setting_is_refused(make_cluster, setting):
    done = make_cluster(1, settings=f"local_users: {setting}\n").command("up")
    assert done.returncode == USAGE and "local_users" in done.stderr


def test_a_node_does_not_start_for_a_user_who_does_not_exist(make_cluster):
    cluster = make_cluster(1, settings="local_users: [no-such-user]\n")
    assert '"no-such-user", but this machine has no such user' in failed_start(cluster)


def test_restart_stops_no_node_for_a_user_who_does_not_exist(make_cluster):
    cluster = make_cluster(1)
    text = cluster.config.read_text()
    cluster.json("up")
    try:
        pid = cluster.node(1).status()["pid"]
        cluster.config.write_text(text + "local_users: [no-such-user]\n")
        assert "this machine has no such user" in cluster.command("restart").stderr
        assert cluster.node(1).status()["pid"] == pid
    finally:
        cluster.command("down")


@pytest.mark.parametrize("user", [DAQ, NOBODY])
def test_a_node_does_not_start_for_a_user_whom_its_namespace_hides(make_cluster, user):
    require_namespaces()
    cluster = make_cluster(1, settings=f"local_users: [{user}]\n")
    assert "PrivateUsers=no" in failed_start(cluster, "unshare", "--map-root-user")


def test_a_kernel_that_tells_no_users_needs_all(make_cluster):
    wrapper = [sys.executable, "-c", WITHOUT_SOCK_DIAG]
    assert "`local_users: all`" in failed_start(make_cluster(1), *wrapper)
    cluster = make_cluster(1, settings="local_users: all\n")
    cluster.node(1).start("--initialise", wrapper=wrapper)
    cluster.wait_serving()


TEMPORARY_CLUSTER = """
import contextlib, sys, paxledger
from paxledger.lab.gate import Gate
with paxledger.Cluster(nodes=1, local_users=sys.argv[1:]) as cluster:
    cluster.client().put("k", "v")
    if not sys.argv[1:]:
        with contextlib.closing(Gate()) as gate:
            with paxledger.Client(gate.route(cluster.node(1).endpoint)) as db:
                assert db.get("k") == b"v"
"""


def test_on_such_a_kernel_a_temporary_cluster_takes_all_as_an_argument_or_a_variable():
    def run(*users, **variables):
        command = [sys.executable, "-c", WITHOUT_SOCK_DIAG, sys.executable, "-c", TEMPORARY_CLUSTER]
        environment = {**os.environ, **variables}
        return subprocess.run([*command, *users], env=environment, capture_output=True, text=True)

    assert "this kernel does not tell which user connects" in run().stderr
    for done in (run("all"), run(PAXLEDGER_LOCAL_USERS="all")):
        assert done.returncode == 0, done.stderr


@needs_root
def test_the_relay_of_an_experiment_lets_no_stranger_through(make_cluster):
    cluster = make_cluster(1).start()
    cluster.json("put", "password", "correct horse")
    with contextlib.closing(Gate()) as gate:
        get = (COMMAND, "get", "password", "--endpoint", gate.route(cluster.node(1).endpoint))
        assert run_as(0, *get).stdout == "correct horse\n"
        refused = run_as(NOBODY, *get, "--timeout", "500ms")
    assert refused.returncode != 0 and refused.stdout == ""
