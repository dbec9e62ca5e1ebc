"""The front starts from etcd's own options, variables and file, and drops no protection of them."""

import contextlib
import json
import re
import ssl
import subprocess

import grpc
import pytest
import yaml

from cluster import ROOT
from etcd_front import FRONT, Gateway, require_front
from fronts.test_etcd_operation import channel, restart, spare  # noqa: F401
from fronts.test_etcd_tls import Authority, gets_in
from fronts.test_etcd_up import USAGE
from waiting import scaled

FILE = """\
# The first member.
name: 'one'
wal-dir:
listen-client-urls: http://127.0.0.1:12379, http://127.0.0.1:22379
max-txn-ops: 500
experimental-watch-progress-notify-interval: 5000000000
log-outputs: [stderr]
proxy: 'off'
socket-options: {reuse-port: true}
client-transport-security: &tls
  cert-file:
  client-cert-auth: false
peer-transport-security:
  <<: *tls
  auto-tls: true
  allowed-cn: [one, two]
"""


def run(*arguments, **variables):
    command = [FRONT, *arguments]
    return subprocess.run(
        command, env=variables, capture_output=True, text=True, timeout=scaled(20)
    )


def check(*arguments, **variables):
    """The verdict and the note that --check prints for each option, variable or key."""
    done = run("--check", *arguments, **variables)
    rows = re.findall(r"^(obeyed|harmless|refused) +(?:\S+:\d+: )?(\S+)  +(.*)", done.stdout, re.M)
    is_refused = (arguments or variables) and any(row[0] == "refused" for row in rows)
    assert done.returncode == (USAGE if is_refused else 0), done.stderr
    return {label: (verdict, note) for verdict, label, note in rows}


def recorded_options():
    """The options in the help of etcd 3.5 to 3.7."""
    return set(re.findall(r"^--\S+", (ROOT / "tests/vectors/etcd_options.txt").read_text(), re.M))


@pytest.fixture(autouse=True)
def in_an_empty_folder(tmp_path, monkeypatch):
    require_front()
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def file(tmp_path):
    return tmp_path / "etcd.yaml"


@pytest.mark.quick
def test_the_table_has_the_options_of_etcd_and_the_reference_names_those_that_matter():
    table = check()
    of_old_releases = {"--debug", "--log-output", "--log-package-levels"}
    assert set(table) == recorded_options() | {"--client-cert-allowed-cn"} | of_old_releases
    named = set(re.findall(r"`(--[\w-]+)", (ROOT / "docs/reference/etcd.md").read_text()))
    assert {name for name, (verdict, _) in table.items() if verdict != "harmless"} <= named


def test_it_serves_with_all_harmless_options(front):
    harmless = [f"{name}=1" for name, (verdict, _) in check().items() if verdict == "harmless"]
    harmless += ["--enable-v2=false", "--auto-tls=0", "--auth-token=simple", "--cors=*"]
    harmless += ["--quota-backend-bytes=0", "--auto-compaction-retention=0"]
    restart(front, "--listen", front.address, *harmless)
    assert front.call("kv/put", key=b"k")["header"]["revision"] == 2
    assert front.log_text().count("ignores --") == len(harmless) > 100


def test_arguments_are_read_as_etcd_reads_them():
    words = "-max-txn-ops 9 --wal-dir= --snapshot-count -1 --pre-vote --name=a --name=b"
    found = check(*words.split(), "--data-dir", "--bcrypt-cost=5", ETCD_NAME="c")
    obeyed = {label: note for label, (verdict, note) in found.items() if verdict == "obeyed"}
    assert obeyed == {"-max-txn-ops": "9", "--bcrypt-cost": "5"}
    assert found["ETCD_NAME"] == found["--name"] == ("harmless", "the last --name overrides it")


@pytest.mark.parametrize(
    ("words", "said"),
    [
        ("--auto-tls", "give --cert-file"),
        ("--enable-v2", "lacks the v2 API"),
        ("--auto-compaction-retention=1h", "set `history`"),
        ("--quota-backend-bytes=8589934592", "set `limits.data_bytes`"),
        ("--max-txn-ops=20000", "from 2 to 16384"),
        ("--require-auht", 'did you mean "require-auth"'),
        ("--trusted-ca-file=", "must not be empty"),
        ("--client-cert-auth=", "must not be empty"),
        ("--client-cert-auth=ture", "true or false"),
        ("--host-whitelist=,", "at least one item"),
        ("--cipher-suites=TLS_RSA_WITH_AES_128_CBC_SHA", "a suite with ECDHE"),
        ("--listen=127.0.0.1:1 --listen-client-urls=http://127.0.0.1:2", "excludes --listen"),
        ("--config-file=missing.yaml", "cannot read missing.yaml"),
        ("--config-file=.", "cannot read ."),
    ],
)
def test_the_check_and_the_start_refuse_the_same(words, said):
    [(label, (verdict, note))] = check(*words.split()).items()
    assert verdict == "refused" and said in note
    started = run(*words.split())
    assert started.returncode == USAGE and f"{label}: {note}" in started.stderr


@pytest.mark.parametrize(
    ("words", "said"),
    [
        ("--listen-client-urls=http://0.0.0.0:1", "without client certificates"),
        ("--listen-client-http-urls=http://0.0.0.0:1", "without client certificates"),
        ("--cert-file=a.crt --key-file=a.key", "cannot use --cert-file a.crt"),
        ("--client-cert-allowed-hostname=a", "needs --trusted-ca-file"),
        ("--tls-min-version=TLS1.3 --tls-max-version=TLS1.2", "not lower"),
    ],
)
def test_the_check_also_judges_the_options_together(words, said):
    done = run("--check", *words.split())
    assert done.returncode == USAGE and said in done.stderr


def test_only_protective_variables_stop_a_start():
    protective = "ROOT_PASSWORD ROOT_PASSWORD_FILE REQUIRE_AUTH AUTO_TLS AUTH_TOKEN PROXY".split()
    protective += "QUOTA_BACKEND_BYTES AUTO_COMPACTION_RETENTION".split()
    protective += "CLIENT_CERT_AUHT CRET_FILE KEYFILE TRUSTED_CA ROOT_PASWORD CONFIG".split()
    others = "PORT SERVICE_HOST PORT_2379_TCP VERSION ENABLE_V2 DISCOVERY_PASSWORD".split()
    others += "TLS_SERVICE_HOST ENDPOINTS UNSUPPORTED_ARCH".split()
    variables = {f"ETCD_{name}": "hunter2" for name in protective + others}
    found, started = check(**variables), run(**variables)
    assert started.returncode == USAGE and "hunter2" not in f"{found} {started.stderr}"
    for name in protective + others:
        assert found[f"ETCD_{name}"][0] == ("harmless" if name in others else "refused")
        assert (f"ignores ETCD_{name}:" in started.stderr) == (name in others)
    assert check("--require-auth", ETCD_ROOT_PASSWORD="x")["ETCD_ROOT_PASSWORD"][0] == "harmless"


@pytest.mark.parametrize(
    "content",
    [
        pytest.param(FILE.encode(), id="plain"),
        pytest.param(FILE.replace("\n", " \r\n").encode("utf-8-sig"), id="notepad"),
        pytest.param(FILE.encode("utf-16"), id="powershell"),
        pytest.param(f"---\n{FILE}---\n".encode(), id="markers"),
        pytest.param(json.dumps(yaml.safe_load(FILE), indent="\t").encode(), id="json"),
    ],
)
def test_the_file_is_read_as_people_save_it(file, content):
    file.write_bytes(content)
    found = check(ETCD_CONFIG_FILE=file.name)
    assert {label: note for label, (verdict, note) in found.items() if verdict != "harmless"} == {
        "ETCD_CONFIG_FILE": file.name,
        "name": "one",
        "listen-client-urls": "http://127.0.0.1:12379, http://127.0.0.1:22379",
        "max-txn-ops": "500",
        "experimental-watch-progress-notify-interval": "5000000000",
        "client-transport-security.client-cert-auth": "false",
    }


@pytest.mark.parametrize(
    ("content", "said"),
    [
        ("name: a\nclient-transport-securty: {}", ':2:1: .* mean "client-transport-security"'),
        ("client-transport-security: {trusted-ca: a}", 'unknown key "trusted-ca"'),
        ("client-transport-security:\nclient-cert-auth: true", ":2:1: .* outside of a section"),
        ("client-transport-security: {auto-tls: true}", ":1: .*auto-tls: .* no certificate"),
        ("client-transport-security: {allowed-cn: ['']}", "at least one item"),
        ("wal-dir:\n  client-transport-security: {}", "check the indentation"),
        ("wal-dir: 'a\nclient-transport-security: {}", "no valid YAML"),
        ("{name: a},", "such as a comma"),
        ("name: a\nname: b", ":2:1: .* second time"),
        ("name: a\n---\ntls-min-version: TLS1.3", "second document"),
        ("config-file: etcd.yaml", "cannot name another"),
        ("watch-progress-notify-interval: 5", "nanoseconds"),
        ("ETCD_ROOT_PASSWORD=hunter2", "no mapping"),
        ("name: a\n\0\0\0", "zero byte"),
        ("# nothing", "no settings"),
    ],
)
def test_a_wrong_file_stops_the_start_and_is_named(file, content, said):
    file.write_text(content + "\n")
    started = run("--config-file", file.name)
    assert started.returncode == USAGE and re.search(f"etcd.yaml.*{said}", started.stderr)
    assert "hunter2" not in started.stderr


def test_the_keys_of_an_old_sample_file_are_harmless(file):
    logs = "debug: true\nlog-package-levels: etcdmain=DEBUG\nlog-output: stderr\n"
    file.write_text(logs + "peer-transport-security:\n  ca-file:\n")
    found = check(f"--config-file={file}")
    del found["--config-file"]
    assert [verdict for verdict, _ in found.values()] == ["harmless"] * 3


def test_a_check_lists_all_unknown_keys(file):
    section = "client-transport-security: {ca-file: ca.pem, cert-fil: a}\n"
    file.write_text(f"nme: a\n{section}password: hunter2\nmax-txn-ops: 9\n")
    found = check(f"--config-file={file}")
    refused = [label for label, (verdict, _) in found.items() if verdict == "refused"]
    assert refused == ["nme", "ca-file", "cert-fil", "password"]
    assert "trusted-ca-file" in found["ca-file"][1] and "hunter2" not in str(found)
    assert found["max-txn-ops"] == ("obeyed", "9")


def test_neither_the_file_nor_an_option_silently_wins(file):
    file.write_text(FILE)
    found = check(f"--config-file={file}", "--client-cert-auth", "--bcrypt-cost=5", ETCD_NAME="one")
    assert found["name"] == ("obeyed", "one") and found["--bcrypt-cost"] == ("obeyed", "5")
    verdict, note = found["client-transport-security.client-cert-auth"]
    assert verdict == "refused" and "--client-cert-auth has another value" in note


@pytest.mark.quick
def test_the_restrictions_of_the_file_keep_clients_out(front, file, tmp_path, monkeypatch):
    authority = Authority(tmp_path, "authority")
    authority.issue("front")
    front.tls = authority.context(authority.issue("alice", names="DNS:*.shop.test"))
    bob = authority.context(authority.issue("bob"))
    named_so = authority.context(authority.issue("a.shop.test"))
    old = authority.context((tmp_path / "alice.crt", tmp_path / "alice.key"))
    old.maximum_version = ssl.TLSVersion.TLSv1_2
    monkeypatch.setenv("ETCD_CONFIG_FILE", str(file))

    def start_with(more):
        file.write_text(
            f"listen-client-urls: https://{front.address}\n"
            "client-transport-security:\n  cert-file: front.crt\n  key-file: front.key\n"
            f"  trusted-ca-file: authority.crt\n  client-cert-auth: true\n{more}"
        )
        restart(front)
        assert not gets_in(front, None) and not gets_in(front, authority.context())
        return [gets_in(front, each) for each in (bob, named_so, old)]

    assert start_with("") == [True, True, True]
    assert start_with("  allowed-cn: [bob, alice]") == [True, False, True]
    assert start_with("  allowed-hostname: [a.shop.test]") == [False, False, True]
    assert start_with("  allowed-hostname: [b.shop.test, 127.0.0.1]") == [True, True, True]
    assert start_with("tls-min-version: TLS1.3") == [True, True, False]
    old.set_ciphers("ECDHE+AESGCM")
    suites = "[TLS_RSA_WITH_AES_128_CBC_SHA, TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305]"
    assert start_with(f"tls-max-version: TLS1.2\ncipher-suites: {suites}") == [True, True, False]
    with contextlib.closing(front.connect()) as connection:
        connection.connect()
        assert connection.sock.cipher()[:2] == ("ECDHE-ECDSA-CHACHA20-POLY1305", "TLSv1.2")


def test_json_is_served_only_where_the_options_allow_it(front, spare):  # noqa: F811
    def status(server, host="127.0.0.1"):
        caller = Gateway(server.port)
        caller.headers = {"Host": f"{host}:{server.port}"}
        return caller.http("/v3/kv/range", '{"key": "aw=="}')[0]

    def read_by_grpc(server):
        with channel(server) as link:
            return link.unary_unary("/etcdserverpb.KV/Range")(b"\n\1k")

    restart(front, "--listen", front.address, "--enable-grpc-gateway=false")
    assert status(front) == 404 and read_by_grpc(front)

    restart(front, "--listen", front.address, "--insecure", "--host-whitelist=127.0.0.1,DB1")
    assert [status(front, host) for host in ("db1", "db2", "localhost")] == [200, 403, 403]

    other = spare()
    restart(front, "--listen-client-urls", other.url, "--listen-client-http-urls", front.url)
    assert (status(front), status(other)) == (200, 404) and read_by_grpc(other)
    with pytest.raises(grpc.RpcError, match="serves no gRPC"):
        read_by_grpc(front)
