"""A cluster of real processes for tests and benchmarks: starts, breaks, mends and inspects them.

The daemon and the command line come from build/bin, or from PAXLEDGER_BIN_DIR, so that builds with
sanitizers are tested by the same tests.
"""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import re
import shutil
import signal
import subprocess
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

from plain_client import OK, Keys, PlainClient, Reply
from ports import PortBlock
from supervised import kill_supervisors
from waiting import TIME_SCALE, scaled, wait_until

ROOT = Path(__file__).resolve().parents[2]
BIN_DIR = Path(os.environ.get("PAXLEDGER_BIN_DIR", ROOT / "build/bin")).resolve()
DAEMON = BIN_DIR / "paxledgerd"
COMMAND = BIN_DIR / "paxledger"

_SANITIZER = re.compile(
    r"ERROR: (Address|Leak)Sanitizer|WARNING: ThreadSanitizer|: runtime error: |invariant broken"
)
NO_QUORUM = 4
Status = dict[str, Any]


def http_request(
    port: int, path: str, body: str | None = None, timeout: float = 3.0
) -> tuple[int, str]:
    """The status and the body of an answer on loopback. A request with a body is a POST."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=scaled(timeout))
    with contextlib.closing(connection):
        try:
            connection.request("GET" if body is None else "POST", path, body)
            response = connection.getresponse()
            return response.status, response.read().decode()
        except http.client.HTTPException as failure:
            raise ConnectionError(f"{path} at port {port}: {failure!r}") from failure


class Server:
    """A process that writes to a log file: a node, or a server that a benchmark compares."""

    def __init__(self, name: str, log_file: Path) -> None:
        self.name = name
        self.log_file = log_file
        self.process: subprocess.Popen[bytes] | None = None

    def launch(self, command: Sequence[str], environment: Mapping[str, str] | None = None) -> None:
        """Starts the process; does not wait for it. It never outlives this program."""
        assert not self.running, f"{self.name} runs"
        with self.log_file.open("ab") as log:
            self.process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", *command],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=subprocess.STDOUT,
                env=environment,
            )

    @property
    def running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    @property
    def pid(self) -> int:
        assert self.process is not None
        return self.process.pid

    def _signal(self, number: int) -> None:
        assert self.running, f"{self.name} does not run"
        os.kill(self.pid, number)

    def kill(self) -> None:
        """kill -9."""
        self._signal(signal.SIGKILL)
        self.wait_exit()

    def stop(self) -> int:
        """Asks it to stop, and gives the exit code."""
        self._signal(signal.SIGTERM)
        return self.wait_exit()

    def pause(self) -> None:
        self._signal(signal.SIGSTOP)

    def resume(self) -> None:
        self._signal(signal.SIGCONT)

    def wait_exit(self, timeout: float = 20.0) -> int:
        """The exit code; negative for a signal."""
        assert self.process is not None
        try:
            code = self.process.wait(scaled(timeout))
        except subprocess.TimeoutExpired:
            raise AssertionError(f"{self.name} does not end within {timeout:g} s") from None
        self.process = None
        return code


class Node(Server):
    """One node: its files, its process, its doors. Owned by a Cluster."""

    def __init__(self, identity: int, cluster: Cluster, ports: PortBlock) -> None:
        super().__init__(f"node {identity}", cluster.root / f"node-{identity}.log")
        self.id = identity
        self._cluster = cluster
        self.peer_port = ports.take()
        self.client_port = ports.take()
        self.http_port = ports.take()
        self.endpoint = f"tcp://127.0.0.1:{self.client_port}"
        self.directory = cluster.data_dir / f"node-{identity}"
        self.daemon = DAEMON

    # --- the process

    def start(self, *flags: str, wrapper: Sequence[str] = ()) -> Node:
        """Starts the daemon; does not wait for it. `wrapper` is a command that executes it."""
        command = [
            *wrapper,
            *(str(self.daemon), "--config", str(self._cluster.config), "--node", str(self.id)),
            *flags,
        ]
        # A node whose disk fails ends at once and joins no thread, which is not a bug.
        # Nor can leaks be looked for under strace.
        leaks = ":detect_leaks=0" if wrapper else ""
        environment = {
            **os.environ,
            "TSAN_OPTIONS": os.environ.get("TSAN_OPTIONS", "") + ":report_thread_leaks=0",
            "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + leaks,
        }
        self.launch(command, environment)
        return self

    def wipe(self) -> None:
        """The disk is lost."""
        assert not self.running
        shutil.rmtree(self.directory)

    # --- what it says

    def log_text(self) -> str:
        """What it wrote, whether these tests or `paxledger up` have started it."""
        texts = [
            file.read_text(encoding="utf-8", errors="replace")
            for file in (self.log_file, self._cluster.data_dir / self.log_file.name)
            if file.exists()
        ]
        return "".join(texts)

    def http(self, path: str) -> tuple[int, str]:
        return http_request(self.http_port, path)

    def status(self) -> Status:
        code, body = self.http("/status")
        assert code == 200, f"/status of node {self.id}: {code} {body}"
        status: Status = json.loads(body)
        return status

    def loop_seconds(self) -> float:
        """Processor time of the event loop, which other programs do not change."""
        fields = Path(f"/proc/{self.pid}/task/{self.pid}/stat").read_text().split()
        return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")

    def version(self, which: str) -> int:
        """One of the `versions` of its status; programs that report none have the first."""
        return int(self.status().get("versions", {}).get(which, 1))

    def wait_ready(self, timeout: float = 20.0) -> None:
        """Waits until /readyz says ok.

        Ready is a node that hears a leader now: one that the machine held up for longer than an
        election timeout is not, until it has read what came meanwhile.
        """
        wait_until(
            f"node {self.id} is ready", lambda: self.http("/readyz") == (200, "ok\n"), timeout
        )

    def metric(self, name: str, **labels: str) -> float:
        """The sum of the samples of this name whose labels include the given ones."""
        code, body = self.http("/metrics")
        assert code == 200
        total = 0.0
        for line in body.splitlines():
            match = re.fullmatch(r"(\w+)(?:\{(.*)\})? (\S+)", line)
            if match is None or match[1] != f"paxledger_{name}":
                continue
            found = dict(re.findall(r'(\w+)="([^"]*)"', match[2] or ""))
            if labels.items() <= found.items():
                total += float(match[3])
        return total

    def remove_pruned_files(self) -> None:
        """Finishes a pruning that a stop has cut short. With `keep`, the blocks would return."""
        (first,) = self.files("blocks/*.first")
        for file in self.files("blocks/*.blocks"):
            if file.stem < first.stem:
                file.unlink()

    def wait_status(
        self, promise: str, condition: Callable[[Status], object], timeout: float = 20.0
    ) -> Status:
        def look() -> Status | None:
            if self.process is not None and self.process.poll() is not None:
                raise RuntimeError(
                    f"node {self.id} ended with {self.process.returncode}, but: {promise}"
                )
            status = self.status()
            if condition(status):
                return status
            keys = ("role", "leader", "height", "head", "non_voting", "repairing", "damage")
            raise AssertionError({key: status.get(key) for key in keys})

        return wait_until(f"node {self.id}: {promise}", look, timeout)

    def client(self, **options: Any) -> PlainClient:
        """A client that knows this node alone."""
        return self._cluster.adopt(
            PlainClient([self.endpoint], **{"keys": self._cluster.keys, **options})
        )

    def files(self, pattern: str) -> list[Path]:
        return sorted(self.directory.glob(pattern))


class Cluster:
    """Nodes 1 … size of one cluster.yaml in a folder of their own."""

    def __init__(
        self,
        root: Path,
        size: int = 3,
        *,
        name: str = "e2e",
        fault_injection: bool = True,
        settings: str = "",
        with_keys: bool = False,
    ) -> None:
        root.mkdir(parents=True, exist_ok=True)
        self.root = root
        self.name = name
        self.data_dir = root / "data"
        self.config = root / "cluster.yaml"
        self._ports = PortBlock()
        self._clients: list[PlainClient] = []
        self.nodes = [Node(identity, self, self._ports) for identity in range(1, size + 1)]
        self._settings = (fault_injection, settings)
        self.keys = self._make_keys() if with_keys else None
        self.config.write_text(self.yaml(fault_injection, settings), encoding="utf-8")

    def _make_keys(self) -> Keys:
        """Gives each node a secret key, and this program that of node 1."""
        servers = {}
        for node in self.nodes:
            file = f"{node.directory}.key"
            run = subprocess.run([COMMAND, "keygen", file], capture_output=True, check=True)
            servers[node.endpoint] = run.stdout.strip()
        return Keys(Path(f"{self.nodes[0].directory}.key").read_bytes().strip(), servers)

    def add_user(self, name: str, *options: str) -> Path:
        """Adds a user, and returns the file with the credentials."""
        added = self.command("user", "add", name, *options)
        assert added.returncode == 0, added.stderr
        file = self.root / f"{name}.credentials"
        file.touch(0o600)
        file.write_text(added.stdout, encoding="utf-8")
        return file

    def add_node(self) -> Node:
        """Adds a node to cluster.yaml. Others know it after their next start."""
        self.nodes.append(Node(len(self.nodes) + 1, self, self._ports))
        self.config.write_text(self.yaml(*self._settings), encoding="utf-8")
        return self.nodes[-1]

    def take_port(self) -> int:
        """A free port for another server of this cluster, such as a front."""
        return self._ports.take()

    def yaml(self, fault_injection: bool, settings: str) -> str:
        def key(node: Node) -> str:
            return f', key: "{self.keys.servers[node.endpoint].decode()}"' if self.keys else ""

        nodes = "".join(
            f'  - {{id: {node.id}, peer: "tcp://127.0.0.1:{node.peer_port}", '
            f'client: "tcp://127.0.0.1:{node.client_port}", http: "127.0.0.1:{node.http_port}"'
            f"{key(node)}}}\n"
            for node in self.nodes
        )
        flag = "fault_injection: true\n" if fault_injection else ""
        if TIME_SCALE != 1 and "timing:" not in settings:
            # Nodes that a sanitizer slows down must not take each other for dead.
            settings += f"timing: {{election_timeout: {round(400 * TIME_SCALE)}ms}}\n"
        return f"cluster: {self.name}\ndata_dir: data\nnodes:\n{nodes}{flag}{settings}"

    def node(self, identity: int) -> Node:
        return self.nodes[identity - 1]

    def others(self, *nodes: Node) -> list[Node]:
        return [node for node in self.nodes if node not in nodes]

    @property
    def endpoints(self) -> list[str]:
        return [node.endpoint for node in self.nodes]

    # --- processes

    def start(self) -> Cluster:
        """Starts all nodes, with an empty history where there is none, and waits."""
        for node in self.nodes:
            node.start(*([] if node.directory.exists() else ["--initialise"]))
        self.wait_serving()
        # A node of 0.6.0 would otherwise raise the version at any moment of a test.
        allowed = min(node.version("allowed") for node in self.nodes)
        for node in self.nodes:
            wait_until("the version rises", lambda node=node: node.version("cluster") >= allowed)
        return self

    def kill(self, nodes: Iterable[Node] | None = None) -> None:
        """Kill all nodes at once, with SIGKILL."""
        chosen = list(self.nodes if nodes is None else nodes)
        for node in chosen:
            os.kill(node.pid, signal.SIGKILL)
        for node in chosen:
            node.wait_exit()

    def stop(self) -> None:
        """Stops all that run, and demands that each ends as it should."""
        running = [node for node in self.nodes if node.running]
        for node in running:
            os.kill(node.pid, signal.SIGCONT)
            os.kill(node.pid, signal.SIGTERM)
        codes = {node.id: node.wait_exit() for node in running}
        assert set(codes.values()) <= {0}, f"exit codes of stopped nodes: {codes}"

    def daemons(self) -> dict[int, int]:
        """The pids of the running nodes that `paxledger up` has started."""
        found = {}
        for node in self.nodes:
            with contextlib.suppress(OSError, IndexError):
                pid = int((self.data_dir / f"node-{node.id}.pid").read_text().split()[0])
                if b"paxledgerd" in Path(f"/proc/{pid}/cmdline").read_bytes():
                    found[node.id] = pid
        return found

    # --- clients

    def adopt(self, client: PlainClient) -> PlainClient:
        self._clients.append(client)
        return client

    def client(self, first: Node | None = None, **options: Any) -> PlainClient:
        """A client that knows all nodes, and asks `first` first."""
        order = ([first] if first else []) + (self.others(first) if first else self.nodes)
        return self.adopt(
            PlainClient([node.endpoint for node in order], **{"keys": self.keys, **options})
        )

    def command(
        self,
        *arguments: object,
        timeout: float = 60.0,
        input_text: str = "",
        environment: dict[str, str] | None = None,
    ) -> subprocess.CompletedProcess[str]:
        """Runs the command line for this cluster."""
        return subprocess.run(
            [str(COMMAND), *map(str, arguments), "-f", str(self.config)],
            capture_output=True,
            text=True,
            timeout=scaled(timeout),
            input=input_text,
            env={**os.environ, **(environment or {})},
            check=False,
        )

    def json(self, *arguments: object, code: int = 0) -> Any:
        run = self.command(*arguments, "-o", "json")
        assert run.returncode == code, f"{arguments}: {run.returncode}\n{run.stdout}\n{run.stderr}"
        return json.loads(run.stdout)

    def verdict(self) -> Any:
        """What `status` says, whether the cluster takes writes or not."""
        run = self.command("status", "-o", "json")
        said = json.loads(run.stdout)
        assert said["takes_writes"] or run.returncode == NO_QUORUM, run
        return said

    # --- conditions

    def wait_serving(self, nodes: Iterable[Node] | None = None, timeout: float = 20.0) -> None:
        """Waits until a linearizable read through each of the nodes succeeds."""
        for node in list(self.nodes if nodes is None else nodes):
            client = node.client()

            def answers(node: Node = node, client: PlainClient = client) -> Reply | None:
                if node.process is not None and node.process.poll() is not None:
                    raise RuntimeError(f"node {node.id} ended with {node.process.returncode}")
                reply = client.get(b"?", deadline=0.5)
                assert reply.code in (OK, 1), reply
                return reply

            wait_until(f"node {node.id} serves", answers, timeout)
            client.close()

    def leader(self, nodes: Iterable[Node] | None = None, timeout: float = 15.0) -> Node:
        """The node that says that it leads, and on which all given nodes agree."""
        chosen = list(self.nodes if nodes is None else nodes)

        def agreed() -> Node | None:
            said = {node.status()["leader"] for node in chosen}
            if len(said) != 1 or said == {0}:
                return None
            leader = self.node(said.pop())
            return leader if leader.status()["role"] == "leader" else None

        return wait_until("all agree on a leader", agreed, timeout)

    def wait_same_heads(
        self, nodes: Iterable[Node] | None = None, timeout: float = 30.0
    ) -> tuple[int, str]:
        """Waits until all have the same height and hash, and none is behind or in repair."""
        chosen = list(self.nodes if nodes is None else nodes)

        def same() -> tuple[int, str] | None:
            all_said = [node.status() for node in chosen]
            heads = {(said["height"], said["head"]) for said in all_said}
            busy = [said["node"] for said in all_said if said["repairing"] or said["non_voting"]]
            heights = {said["node"]: said["height"] for said in all_said}
            assert len(heads) == 1 and not busy, f"heights {heights}, in repair {busy}"
            return heads.pop()

        return wait_until("all heads are equal", same, timeout)

    def verify(self) -> list[dict[str, Any]]:
        """What `verify` finds on each running node; demands that nothing is wrong."""
        reports = []
        for node in self.nodes:
            if node.running:
                node.wait_status(
                    "has filled its holes",
                    lambda status: all(
                        hole["state"] not in ("filling", "waiting")
                        for hole in status.get("holes", [])
                    ),
                    60,
                )
                report = json.loads(node.client().admin("verify").value)
                assert report["ok"], f"node {node.id}: {report}"
                reports.append(report)
        return reports

    def fault(self, node: Node, **order: Any) -> Reply:
        """An order of link faults to one node, e.g. peer=2, block=True."""
        return node.client().admin("fault", json.dumps(order))

    def isolate(self, node: Node) -> None:
        """Cuts every link of the node, in both directions, at its own side."""
        for other in self.others(node):
            reply = self.fault(node, peer=other.id, block=True, block_incoming=True)
            assert reply.code == OK, reply

    def heal(self) -> None:
        for node in self.nodes:
            if node.running:
                reply = self.fault(node, heal=True)
                assert reply.code == OK, reply

    # --- the end

    def log_tails(self, lines: int = 25) -> list[tuple[str, str]]:
        return [
            (f"node {node.id}", "\n".join(node.log_text().splitlines()[-lines:]))
            for node in self.nodes
        ]

    def close(self, check: bool = True) -> None:
        """Ends every process. With `check`, nothing may have gone wrong unnoticed."""
        for client in self._clients:
            client.close()
        ended = {
            node.id: node.process.returncode
            for node in self.nodes
            if node.process is not None and node.process.poll() is not None
        }
        try:
            if check:
                assert not ended, f"nodes that ended by themselves, with their exit codes: {ended}"
                self.stop()
                if self.daemons():
                    down = self.command("down", "--accept-data-loss")
                    assert down.returncode == 0, down.stderr
                for node in self.nodes:
                    found = _SANITIZER.search(node.log_text())
                    assert not found, f"node {node.id} wrote: {found.group()}" if found else ""
        finally:
            for node in self.nodes:
                if node.running:
                    node.kill()
            kill_supervisors(self.data_dir)
            for pid in self.daemons().values():
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            self._ports.close()


def strace(node: Node, fault: str, log: Path, file: str = "") -> list[str]:
    """A wrapper that makes system calls of the daemon fail or wait; see strace(1), -e inject.

    Only those on one `file` of its directory, if given.
    """
    only = ["-P", str(node.directory / file)] if file else []
    return ["strace", "-D", "-f", "-qq", "-o", str(log), *only, "-e", f"inject={fault}"]


def wait_log(node: Node, pattern: str, timeout: float = 15.0) -> re.Match[str]:
    """Waits until the node has written something that matches."""
    return wait_until(
        f"node {node.id} writes /{pattern}/", lambda: re.search(pattern, node.log_text()), timeout
    )
