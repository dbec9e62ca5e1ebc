"""How the tools reach an etcd: its certificates, its addresses, and the variables of etcdctl.

A front plays the part of etcd.
"""

from __future__ import annotations

import contextlib
import http.client
import select
import socket
import ssl
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from cluster import COMMAND
from cluster_fixtures import MakeCluster
from etcd_front import Front, MakeFront
from mirrors import Mirror
from namespaces import require_namespaces
from waiting import wait_until

USAGE, REFUSED = 2, 6
AUTHORITY = ("basicConstraints=critical,CA:TRUE", "keyUsage=keyCertSign")
LEAF = ("basicConstraints=critical,CA:FALSE", "subjectAltName=IP:127.0.0.1")


@pytest.fixture
def mirror(tmp_path: Path) -> Iterator[Mirror]:
    with Mirror(tmp_path / "mirror") as made:
        yield made


def certify(folder: Path, name: str, issuer: str, *extensions: str) -> Path:
    """As Go does it if all subjects are equal: nothing says which key has signed."""
    line = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -config /dev/null"
    line += f" -subj /CN=kubernetes -keyout {name}.key -out {name}.crt"
    line += f" -CA {issuer}.crt -CAkey {issuer}.key" if issuer else ""
    line += "".join(f" -addext {each}" for each in (*extensions, "authorityKeyIdentifier=none"))
    subprocess.run(line.split(), cwd=folder, check=True, capture_output=True)
    return folder / f"{name}.crt"


def joined(file: Path, *parts: Path) -> Path:
    file.write_text("".join(part.read_text() for part in parts))
    return file


@pytest.fixture
def secure_front(make_cluster: MakeCluster, make_front: MakeFront, tmp_path: Path) -> Front:
    """Its certificate, that of its clients and both authorities have one subject."""
    root = certify(tmp_path, "root", "", *AUTHORITY)
    middle = certify(tmp_path, "middle", "root", *AUTHORITY)
    chain = joined(tmp_path / "chain.crt", certify(tmp_path, "server", "middle", *LEAF), middle)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE  # Python has OpenSSL's problem too.
    tls.load_cert_chain(certify(tmp_path, "client", "root", *LEAF), tmp_path / "client.key")
    return make_front(
        make_cluster(1).start(),
        *("--cert-file", chain, "--key-file", tmp_path / "server.key"),
        *("--trusted-ca-file", root, "--client-cert-auth"),
        tls=tls,
    )


def test_the_signature_decides_if_all_certificates_have_one_subject(
    secure_front: Front, mirror: Mirror, tmp_path: Path
) -> None:
    def start(authority: Path, client: str, host: str = "127.0.0.1", code: int = USAGE) -> str:
        return mirror.run(
            *("mirror", "start", "--no-start", "--from", f"https://{host}:{secure_front.port}"),
            *("--etcd-cacert", authority, "--etcd-cert", tmp_path / f"{client}.crt"),
            *("--etcd-key", tmp_path / f"{client}.key"),
            code=code,
        )

    root, other = tmp_path / "root.crt", certify(tmp_path, "other", "", *AUTHORITY)
    assert "is not trusted" in start(other, "client")
    assert "hostname mismatch" in start(root, "client", "localhost")
    for issuer in ("", "other", "client"):
        certify(tmp_path, "stranger", issuer, *LEAF)
        assert "refuses the client certificate" in start(root, "stranger")
    start(joined(tmp_path / "both.crt", other, root), "client", code=0)


def test_the_certificates_of_etcdctl_count_unless_any_is_named(
    secure_front: Front, mirror: Mirror, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    start = ("mirror", "start", "--no-start", "--from", f"https://{secure_front.address}")
    monkeypatch.setenv("ETCDCTL_CACERT", "../root.crt")
    monkeypatch.setenv("ETCDCTL_CERT", "../client.crt")
    assert "ETCDCTL_KEY" in mirror.run(*start, code=USAGE)
    monkeypatch.setenv("ETCDCTL_KEY", "../client.key")
    assert "wants a client" in mirror.run(*start, "--etcd-cacert", "../root.crt", code=USAGE)
    mirror.run(*start)
    assert f'key: "{tmp_path / "client.key"}"' in mirror.config.read_text()
    mirror.run(*start)


def test_the_user_of_etcdctl_is_kept_for_a_service(
    front: Front, mirror: Mirror, monkeypatch: pytest.MonkeyPatch
) -> None:
    root = front.enable_auth()
    start = ("mirror", "start", "--no-start", "--from", front.url)
    with monkeypatch.context() as shell:
        shell.setenv("ETCDCTL_CACERT", "not for http")
        shell.setenv("ETCDCTL_USER", "root:typo")
        assert "authentication failed" in mirror.run(*start, code=REFUSED)
        shell.setenv("ETCDCTL_PASSWORD", "secret")
        assert "unset ETCDCTL_PASSWORD" in mirror.run(*start, code=USAGE)
        assert not list(mirror.folder.iterdir())
        shell.setenv("ETCDCTL_USER", "root")
        mirror.prepare(front.url)
    assert (mirror.folder / "etcd-password").stat().st_mode & 0o777 == 0o600
    assert '"secret"' not in mirror.config.read_text()
    mirror.run("up")
    mirror.wait_for(root.call("kv/put", key=b"k")["header"]["revision"])


def with_hosts(file: Path, text: str) -> list[object]:
    """The start of a command line for which `text` is /etc/hosts."""
    require_namespaces()
    file.write_text(text)
    script = 'mount --bind "$0" /etc/hosts && exec "$@"'
    return ["unshare", "--map-root-user", "--mount", "sh", "-c", script, file]


def test_a_name_with_a_final_dot_matches_the_certificate(
    make_cluster: MakeCluster, make_front: MakeFront, mirror: Mirror, tmp_path: Path
) -> None:
    line = with_hosts(tmp_path / "hosts", "127.0.0.1 etcd.test.\n")
    root = certify(tmp_path, "root", "", *AUTHORITY)
    server = certify(tmp_path, "server", "root", LEAF[0], "subjectAltName=DNS:etcd.test")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
    files = ("--cert-file", server, "--key-file", tmp_path / "server.key")
    front = make_front(make_cluster(1).start(), *files, tls=tls)
    line += [COMMAND, "mirror", "start", "--no-start", "--etcd-cacert", root]
    line += ["--from", f"https://etcd.test.:{front.port}"]
    subprocess.run(line, cwd=mirror.folder, check=True)


def is_healthy(host: str, port: int) -> bool:
    with contextlib.closing(http.client.HTTPConnection(host, port, timeout=10)) as connection:
        connection.request("GET", "/health")
        return connection.getresponse().status == 200


@pytest.mark.parametrize("machine", ["is off", "hangs up"])
def test_another_address_of_a_name_serves(
    make_cluster: MakeCluster, mirror: Mirror, tmp_path: Path, machine: str
) -> None:
    line = with_hosts(tmp_path / "hosts", "127.0.0.1 etcd.test\n127.0.0.9 etcd.test\n")
    with contextlib.ExitStack() as stack:
        front = stack.enter_context(contextlib.closing(Front(make_cluster(1).start())))
        front.arguments[-1] = f"127.0.0.9:{front.port}"
        front.start(wait=False)
        wait_until("the front serves", lambda: is_healthy("127.0.0.9", front.port))
        # The resolver puts this address first.
        first = stack.enter_context(socket.create_server(("127.0.0.1", front.port), backlog=0))
        if machine == "is off":  # A port whose queue is full ignores further attempts.
            stack.enter_context(socket.create_connection(first.getsockname()))
        line += [
            COMMAND,
            "mirror",
            "start",
            "--no-start",
            "--from",
            f"http://etcd.test:{front.port}",
        ]
        start = stack.enter_context(subprocess.Popen(line, cwd=mirror.folder))
        stack.callback(start.kill)

        def has_ended() -> bool:
            if machine == "hangs up" and select.select([first], [], [], 0)[0]:
                first.accept()[0].close()
            return start.poll() is not None

        wait_until("the command has ended", has_ended, 60)
        assert start.returncode == 0
