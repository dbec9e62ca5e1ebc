"""Controls a guest that was kept, for the options of scripts/test-deploy."""

from __future__ import annotations

import signal
import subprocess
import sys

from harness.guest import Guest
from harness.network import Network


def main(option: str, *words: str) -> int | str:
    network = Network()
    if option == "--down":
        network.remove()
        return 0
    if not network.is_running("qemu"):
        return "test-deploy: no guest is running; run a test with --keep first"
    if option == "--pause":
        network.send("qemu", signal.SIGSTOP)
        return 0
    network.send("qemu", signal.SIGCONT)
    shell = Guest(network) if option == "--guest" else network
    return subprocess.call(shell.wrap(["bash", "-c", " ".join(words)]), cwd=network.folder)


sys.exit(main(*sys.argv[1:]))
