"""What must be built or installed before a part can run."""

from __future__ import annotations

import os
import re
import shlex
import subprocess
import sys

from command_line import Run
from results import ROOT

GO_MINOR_MIN = 21  # From version 1.21 on, Go downloads the version of itself that go.mod names.

# The commands run in this order. Each does little if its result is up to date.
COMMANDS = {
    "programs": ["scripts/build release paxledger paxledgerd"],
    "front": ["scripts/build release paxledger-etcd"],
    "module": ["scripts/build release paxledger_core"],
    "echo": ["scripts/build release paxledger_echo"],
    "coordination": ["scripts/build release paxledger_coordination"],
    "zeromq": ["scripts/build release paxledger_zeromq_load paxledger_zeromq_overload"],
    "library": ["scripts/build release paxledger_client_load"],
    "python": ["scripts/build release all", "scripts/install-python"],
    "etcd": ["go build -C bench/etcd -buildvcs=false -o ../../build/bench/ ./..."],
    "etcd-tools": [
        f"go build -C tests/etcd -buildvcs=false -o ../../build/etcd/bin/{tool} "
        f"go.etcd.io/etcd/{tool}/v3"
        for tool in ("etcdctl", "etcdutl")
    ],
    "nats": [
        "go install github.com/nats-io/nats-server/v2@v2.15.3",
        "go build -C bench/jetstream -buildvcs=false -o ../../build/bench/ ./...",
    ],
    "kafka": [
        "scripts/internal/step 'Install packages' scripts/install-deps kafka",
        "mvn --quiet --batch-mode --file bench/kafka/pom.xml dependency:copy-dependencies",
        "javac -cp build/bench/kafka/dependency/* -d build/bench/kafka "
        "bench/kafka/Readers.java bench/kafka/Workers.java",
        "c++ -std=c++20 -O2 -o build/bench/kafka/producer bench/kafka/producer.cpp -lrdkafka",
    ],
    "redis": ["scripts/internal/step 'Install packages' scripts/install-deps celery"],
    "kubernetes": ["scripts/install-kubernetes"],
    "a7a69db": ["scripts/build-release a7a69db python"],
}


def commands_for(run: Run) -> list[str]:
    """Return the commands that the chosen parts need."""
    needs = set(run.benchmark.needs.split())
    for part in run.parts:
        needs.update(part.needs.split())
    if getattr(run.options, "without_a7a69db", False):
        needs.discard("a7a69db")
    return [command for name, commands in COMMANDS.items() if name in needs for command in commands]


def require_go() -> None:
    """Exit if Go is too old to build etcd."""
    version = subprocess.check_output(["go", "env", "GOVERSION"], text=True).strip()
    minor = re.match(r"go1\.(\d+)", version)
    if minor and int(minor[1]) < GO_MINOR_MIN:
        sys.exit(f"bench: Go 1.{GO_MINOR_MIN} is needed, here is {version}; see https://go.dev/dl")


def prepare(run: Run) -> None:
    """Build and install what a run needs. The output goes to stderr, away from the tables."""
    environment = {**os.environ, "GOBIN": str(ROOT / "build/bench")}
    for command in commands_for(run):
        words = shlex.split(command)
        if words[0] == "go":
            require_go()
        if subprocess.run(words, cwd=ROOT, env=environment, stdout=sys.stderr).returncode != 0:
            sys.exit(f"bench: `{command}` has failed")
