"""The etcd front as a process of the tests, and calls in the JSON form of etcd's API.

def test_something(cluster, make_front):
    front = make_front(cluster, "--watch-progress-notify-interval", "1s")
    front.call("kv/put", key=b"a", value=b"1")
    assert front.call("kv/range", key=b"a")["kvs"][0]["value"] == b"1"
"""

from __future__ import annotations

import base64
import contextlib
import copy
import http.client
import json
import os
import re
import signal
import ssl
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from cluster import _SANITIZER, BIN_DIR, COMMAND, Cluster
from cluster_fixtures import CLUSTERS, FAILED, MakeCluster
from ports import PortBlock
from waiting import scaled, wait_until

FRONT = BIN_DIR / "paxledger-etcd"

Message = dict[str, Any]
_BYTES_FIELDS = {"key", "keys", "value", "range_end", "blob"}


def require_front() -> None:
    """Skips the test where the toolchain of conda-forge has left the front out."""
    if os.environ.get("PAXLEDGER_TOOLCHAIN") and not FRONT.exists():
        pytest.skip("the etcd front is not built: the toolchain lacks http-parser")


class EtcdError(Exception):
    """An error answer: gRPC's code, the text, and the HTTP status."""

    def __init__(self, code: int, message: str, status: int) -> None:
        super().__init__(f"{message} (code {code}, HTTP {status})")
        self.code, self.message, self.status = code, message, status


def encode(message: Message) -> str:
    """A request as JSON, with bytes in base64."""
    return json.dumps(message, default=lambda data: base64.b64encode(data).decode())


def decode(value: Any, field: str = "") -> Any:
    """An answer with bytes for keys and values, and integers for 64-bit numbers."""
    if isinstance(value, dict):
        return {name: decode(item, name) for name, item in value.items()}
    if isinstance(value, list):
        return [decode(item, field) for item in value]
    if field in _BYTES_FIELDS:
        return base64.b64decode(value)
    return int(value) if isinstance(value, str) and re.fullmatch(r"-?\d+", value) else value


class Gateway:
    """Calls a loopback port in the JSON form. The server is a front, or etcd."""

    def __init__(self, port: int, tls: ssl.SSLContext | None = None) -> None:
        self.port, self.tls = port, tls
        self.headers: dict[str, str] = {}
        self.call_timeout = 20.0
        self.address = f"127.0.0.1:{port}"
        self.url = f"{'https' if tls else 'http'}://{self.address}"

    def connect(self, timeout: float = 20.0) -> http.client.HTTPConnection:
        if self.tls:
            return http.client.HTTPSConnection(
                "127.0.0.1", self.port, timeout=scaled(timeout), context=self.tls
            )
        return http.client.HTTPConnection("127.0.0.1", self.port, timeout=scaled(timeout))

    def http(self, path: str, body: str | None = None, timeout: float = 20.0) -> tuple[int, str]:
        """The status and the body of the answer to a GET, or with a body to a POST."""
        with contextlib.closing(self.connect(timeout)) as connection:
            try:
                connection.request("GET" if body is None else "POST", path, body, self.headers)
                response = connection.getresponse()
                return response.status, response.read().decode()
            except http.client.HTTPException as failure:
                raise ConnectionError(f"{self.url}{path}: {failure!r}") from failure

    def call(self, method: str, **request: Any) -> Message:
        """The decoded answer to POST /v3/`method`. Raises EtcdError."""
        status, body = self.http(f"/v3/{method}", encode(request), self.call_timeout)
        assert body.startswith("{"), f"{method}: HTTP {status}: {body}"
        answer = json.loads(body)
        if status != 200:
            error = answer if "code" in answer else answer["error"]
            raise EtcdError(error["code"], error["message"], status)
        return decode(answer)

    @contextlib.contextmanager
    def stream(self, method: str, **request: Any) -> Iterator[Iterator[Message]]:
        """The decoded answers of a streaming call. Raises EtcdError if there is none."""
        with contextlib.closing(self.connect(self.call_timeout)) as connection:
            connection.request("POST", f"/v3/{method}", encode(request), self.headers)
            with connection.getresponse() as response:
                if response.status != 200:
                    error = json.loads(response.read())["error"]
                    raise EtcdError(error["code"], error["message"], response.status)
                yield (decode(json.loads(line)["result"]) for line in response)

    def watch(self, **create_request: Any) -> contextlib.AbstractContextManager[Iterator[Message]]:
        """The decoded answers of one watch, from `created` on."""
        return self.stream("watch", create_request=create_request)

    def refusal(self, method: str, **request: Any) -> str:
        """The text of the error that a call must end with."""
        with pytest.raises(EtcdError) as raised:
            self.call(method, **request)
        return raised.value.message.removeprefix("etcdserver: ")

    def with_token(self, token: str) -> Gateway:
        other = copy.copy(self)
        other.headers = {"authorization": token}
        return other

    def log_in(self, name: str, password: str = "secret") -> Gateway:
        return self.with_token(
            self.call("auth/authenticate", name=name, password=password)["token"]
        )

    def add_user(self, name: str, prefix: bytes = b"") -> None:
        """With the password "secret", and a role of its name for this prefix, which ends in `/`."""
        self.call("auth/user/add", name=name, password="secret")
        self.call("auth/role/add", name=name)
        self.call("auth/user/grant", user=name, role=name)
        if prefix:
            rights = {"permType": "READWRITE", "key": prefix, "range_end": prefix[:-1] + b"0"}
            self.call("auth/role/grant", name=name, perm=rights)

    def enable_auth(self) -> Gateway:
        """Returns the calls of the new user root."""
        self.add_user("root")
        self.call("auth/enable")
        return self.log_in("root")

    def healthy(self) -> bool:
        status, body = self.http("/health", timeout=3)
        return status == 200 and json.loads(body)["health"] == "true"


class Server(Gateway):
    """A process that serves etcd's API on `port`, and writes to `log_file`."""

    def __init__(self, port: int, log_file: Path, tls: ssl.SSLContext | None = None) -> None:
        super().__init__(port, tls)
        self.name = log_file.stem
        self.log_file = log_file
        self.arguments: list[object] = []
        self.process: subprocess.Popen[bytes] | None = None

    def start(self, wait: bool = True) -> None:
        """Starts it, also again after `kill` or `stop`."""
        assert not self.running, f"{self.name} runs"
        with self.log_file.open("ab") as log:
            self.process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", *map(str, self.arguments)],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=subprocess.STDOUT,
            )
        if wait:
            self.wait_healthy()

    def wait_healthy(self) -> None:
        def healthy() -> bool:
            if not self.running:
                raise RuntimeError(f"{self.name} has ended:\n{self.log_text()}")
            return self.healthy()

        wait_until(f"{self.name} is healthy", healthy, 30)

    @property
    def running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    @property
    def pid(self) -> int:
        assert self.process is not None
        return self.process.pid

    def _signal(self, number: int) -> None:
        assert self.process and self.running, f"{self.name} does not run:\n{self.log_text()}"
        self.process.send_signal(number)

    def _end(self, number: int) -> int:
        self._signal(number)
        assert self.process is not None
        code = self.process.wait(scaled(20))
        self.process = None
        return code

    def kill(self) -> None:
        self._end(signal.SIGKILL)

    def stop(self) -> int:
        """Asks it to stop, and gives the exit code."""
        self.resume()
        return self._end(signal.SIGTERM)

    def pause(self) -> None:
        self._signal(signal.SIGSTOP)

    def resume(self) -> None:
        self._signal(signal.SIGCONT)

    def log_text(self) -> str:
        return self.log_file.read_text(encoding="utf-8", errors="replace")

    def log_tails(self, lines: int = 25) -> list[tuple[str, str]]:
        return [("log", "\n".join(self.log_text().splitlines()[-lines:]))]


class Front(Server):
    """`paxledger etcd` on a free port, not started yet.

    It acts as the user of `credentials`, if given. `tls` is how these tests connect to it.
    """

    def __init__(
        self,
        cluster: Cluster,
        *flags: object,
        credentials: Path | None = None,
        tls: ssl.SSLContext | None = None,
    ) -> None:
        self._ports = PortBlock()
        port = self._ports.take()
        super().__init__(port, cluster.root / f"front-{port}.log", tls)
        self.log_file.touch()
        file = credentials or cluster.config
        self.arguments = [COMMAND, "etcd", "-f", file, "--listen", self.address, *flags]

    def close(self, check: bool = True) -> None:
        """Ends the process. With `check`, nothing may have gone wrong unnoticed."""
        try:
            if check and self.process is not None:
                code = self.stop()
                assert code == 0, f"{self.name} ended with {code}:\n{self.log_text()}"
            found = _SANITIZER.search(self.log_text())
            assert not (check and found), f"{self.name} wrote:\n{self.log_text()}"
        finally:
            if self.running:
                self.kill()
            self._ports.close()


MakeFront = Callable[..., Front]


@pytest.fixture
def make_front(request: pytest.FixtureRequest, make_cluster: MakeCluster) -> Iterator[MakeFront]:
    """Starts fronts, with the arguments of Front; with `wait=False`, does not wait for /health."""
    require_front()
    with contextlib.ExitStack() as fronts:

        def make(cluster: Cluster, *flags: object, wait: bool = True, **options: Any) -> Front:
            front = Front(cluster, *flags, **options)
            fronts.callback(lambda: front.close(check=not request.node.stash.get(FAILED, False)))
            # In the list of make_cluster, for the logs of a failed test, until that closes its own.
            request.node.stash[CLUSTERS].append(front)
            fronts.callback(request.node.stash[CLUSTERS].remove, front)
            front.start(wait)
            return front

        yield make


@pytest.fixture
def front(make_cluster: MakeCluster, make_front: MakeFront) -> Front:
    """A front of an empty cluster of one node."""
    patience = ["--timeout", f"{scaled(7):.0f}s"] if scaled(7) > 7 else []
    return make_front(make_cluster(1).start(), *patience)
