"""The etcd front over TLS: who gets in, and certificates that change while it runs."""

from __future__ import annotations

import base64
import contextlib
import json
import shutil
import socket
import ssl
import subprocess
from pathlib import Path

import grpc
import pytest
from aetcd.rpc import rpc_pb2

from etcd_front import Gateway, encode
from waiting import scaled, wait_until


class Authority:
    """Signs certificates, which are the files NAME.crt and NAME.key of a folder."""

    def __init__(self, folder: Path, name: str, issuer: str = "") -> None:
        self.folder, self.name = folder, name
        self.certificate = folder / f"{name}.crt"
        signer = f"-CA {issuer}.crt -CAkey {issuer}.key" if issuer else ""
        self._new(name, f"-addext keyUsage=keyCertSign,cRLSign {signer}")

    def _openssl(self, arguments: str) -> None:
        command = ["openssl", *arguments.split()]
        subprocess.run(command, cwd=self.folder, check=True, capture_output=True)

    def _new(self, name: str, more: str) -> None:
        self._openssl(
            "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "
            f"-subj /CN={name} -keyout {name}.key -out {name}.crt {more}"
        )

    def issue(self, name: str, more: str = "", names: str = "IP:127.0.0.1") -> tuple[Path, Path]:
        self._new(
            name,
            f"-CA {self.name}.crt -CAkey {self.name}.key -addext basicConstraints=CA:FALSE "
            f"-addext subjectAltName={names} {more}",
        )
        return self.folder / f"{name}.crt", self.folder / f"{name}.key"

    def revoke(self, *names: str) -> Path:
        (self.folder / "index").write_text("")
        (self.folder / "ca.cnf").write_text("[a]\ndatabase=index\ndefault_md=sha256\n")
        ca = f"ca -config ca.cnf -name a -cert {self.name}.crt -keyfile {self.name}.key"
        for name in names:
            self._openssl(f"{ca} -revoke {name}.crt")
        self._openssl(f"{ca} -gencrl -crldays 1 -out revoked.crl")
        return self.folder / "revoked.crl"

    def context(self, identity: tuple[Path, Path] | None = None) -> ssl.SSLContext:
        """For a client that trusts this authority."""
        context = ssl.create_default_context(cafile=self.certificate)
        if identity:
            context.load_cert_chain(*identity)
        return context


@pytest.fixture
def authority(tmp_path):
    return Authority(tmp_path, "authority")


@pytest.fixture
def front(make_cluster, make_front, authority, tmp_path):
    certificate, key = authority.issue("front")
    shutil.copy(authority.certificate, tmp_path / "trusted.crt")
    return make_front(
        make_cluster(1).start(),
        *("--cert-file", certificate, "--key-file", key, "--client-cert-auth"),
        *("--trusted-ca-file", tmp_path / "trusted.crt"),
        tls=authority.context(authority.issue("client")),
    )


def gets_in(front, context):
    try:
        return Gateway(front.port, context).healthy()
    except OSError:
        return False


def shown_name(front):
    with (
        socket.create_connection(("127.0.0.1", front.port), scaled(20)) as plain,
        front.tls.wrap_socket(plain, server_hostname="127.0.0.1") as secure,
    ):
        return secure.getpeercert()["subject"][0][0][1]


@pytest.mark.quick
def test_grpc_and_json_share_the_port_also_for_large_messages(front, authority, tmp_path):
    value = bytes(range(256)) * 5000
    files = (authority.certificate, tmp_path / "client.key", tmp_path / "client.crt")
    credentials = grpc.ssl_channel_credentials(*(file.read_bytes() for file in files))
    options = [("grpc.enable_http_proxy", 0), ("grpc.max_receive_message_length", -1)]
    with grpc.secure_channel(front.address, credentials, options) as channel:
        put = channel.unary_unary("/etcdserverpb.KV/Put", rpc_pb2.PutRequest.SerializeToString)
        for key in b"abcdef":
            put(rpc_pb2.PutRequest(key=bytes([key]), value=value), timeout=scaled(30))
        front.call("kv/put", key=b"g", value=value)
        request = rpc_pb2.RangeRequest(key=b"a", range_end=b"z").SerializeToString()
        answer = channel.unary_unary("/etcdserverpb.KV/Range")(request, timeout=scaled(30))
    assert [kv.value for kv in rpc_pb2.RangeResponse.FromString(answer).kvs] == [value] * 7

    # More than the sockets hold, so that the front's writes block while another client is served.
    with contextlib.closing(front.connect()) as slow:
        slow.request("POST", "/v3/kv/range", encode({"key": b"a", "range_end": b"z"}))
        response = slow.getresponse()
        assert front.healthy()
        assert [base64.b64decode(kv["value"]) for kv in json.load(response)["kvs"]] == [value] * 7


def test_only_clients_of_the_trusted_authority_get_in(front, authority, tmp_path):
    stranger = Authority(tmp_path, "other").issue("stranger")
    assert not gets_in(front, authority.context())
    wait_until("the reason is logged", lambda: "did not return a certificate" in front.log_text())
    assert not gets_in(front, authority.context(stranger))
    assert not gets_in(front, None)
    assert front.healthy()
    with contextlib.closing(front.connect()) as browser:
        browser.request("POST", "/v3/kv/put", "{}", {"Origin": "https://example.org"})
        assert browser.getresponse().status == 403


def test_a_renewed_certificate_is_used_once_it_is_whole(front, authority, tmp_path):
    certificate, key = authority.issue("renewed")
    with front.watch(key=b"a") as watch:
        assert next(watch)["created"]
        (tmp_path / "front.crt").write_bytes(certificate.read_bytes()[:200])
        assert shown_name(front) == "front"
        shutil.copy(certificate, tmp_path / "front.crt")
        assert [shown_name(front), shown_name(front)] == ["front", "front"]
        assert front.log_text().count("keeping the previous TLS files") == 2
        key.replace(tmp_path / "front.key")
        assert shown_name(front) == "renewed"
        front.call("kv/put", key=b"a", value=b"1")
        assert next(watch)["events"][0]["kv"]["value"] == b"1"


def test_a_new_authority_replaces_the_old_one(front, authority, tmp_path):
    successor = Authority(tmp_path, "successor")
    newcomer = authority.context(successor.issue("newcomer"))
    assert not gets_in(front, newcomer)
    shutil.copy(successor.certificate, tmp_path / "trusted.crt")
    assert gets_in(front, newcomer)
    assert not gets_in(front, front.tls)


def test_a_revoked_client_is_refused(front, authority):
    other = authority.context(authority.issue("other"))
    assert front.stop() == 0
    front.arguments += ["--client-crl-file", authority.revoke()]
    front.start()
    authority.revoke("client")
    assert not gets_in(front, front.tls)
    assert gets_in(front, other)


@pytest.mark.parametrize("trusted", ["authority", "authority site team", "site"])
def test_clients_of_a_revoked_authority_are_refused(front, authority, tmp_path, trusted):
    def join(names):
        return "".join((tmp_path / f"{name}.crt").read_text() for name in names.split())

    site = Authority(tmp_path, "site", "authority")
    team = Authority(tmp_path, "team", "site")
    certificate, key = team.issue("member")
    certificate.write_text(join("member team site"))
    assert front.stop() == 0
    (tmp_path / "trusted.crt").write_text(join(trusted))
    lists, of_issuer = tmp_path / "all.crl", team.revoke().read_text()
    lists.write_text(of_issuer)
    front.arguments += ["--client-crl-file", lists]
    front.tls = authority.context((certificate, key))
    front.start()  # the list of the client's issuer is enough
    for signer, revoked in (authority, "site"), (site, "team"), (authority, "client"):
        lists.write_text(of_issuer + signer.revoke(revoked).read_text())
        assert gets_in(front, front.tls) == (revoked == "client")


def test_a_key_of_another_certificate_stops_the_start(front, tmp_path):
    assert front.stop() == 0
    shutil.copy(tmp_path / "client.key", tmp_path / "front.key")
    command = list(map(str, front.arguments))
    ended = subprocess.run(command, capture_output=True, text=True, timeout=scaled(20))
    assert ended.returncode == 2
    assert f"cannot use --key-file {tmp_path / 'front.key'}" in ended.stderr


def test_only_the_extended_key_usage_of_a_client_counts(front, authority):
    for usage, is_admitted in {
        "keyUsage=keyEncipherment": True,
        "nsCertType=server": True,
        "extendedKeyUsage=anyExtendedKeyUsage": True,
        "extendedKeyUsage=serverAuth": False,
    }.items():
        identity = authority.issue("odd", f"-addext {usage}")
        assert gets_in(front, authority.context(identity)) == is_admitted, usage
