"""Starts the demo in the background, and returns when the shop is open. `scripts/demo` calls it.

One background process, the supervisor, starts all servers, and they end when it does. Four files
in build/demo tell its state. None holds a process id, so a crash leaves nothing stale behind.

- `lock` is locked for as long as the supervisor lives.
- `keep-running` is removed to stop it. So it also stops if build/ is removed.
- `with-mirror` exists if Kubernetes runs on a real etcd, which Paxledger mirrors.
- `console-link` appears when all is ready.
"""

from __future__ import annotations

import contextlib
import fcntl
import os
import shutil
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path
from typing import IO

from .environment import write_environment
from .kubernetes import PROGRAMS, ApiServer
from .mirror import start_etcd, start_mirror
from .processes import ROOT, reserve_port
from .store import start_console, start_store

FOLDER = ROOT / "build/demo"
LOCK = FOLDER / "lock"
KEEP_RUNNING = FOLDER / "keep-running"
CONSOLE_LINK = FOLDER / "console-link"
WITH_MIRROR = FOLDER / "with-mirror"
LOG = FOLDER / "demo.log"


def open_shop(api: ApiServer) -> None:
    """Create the objects of shop.yaml, and wait until the controllers have worked on them."""

    def kubectl(*arguments: str) -> None:
        options = [f"--kubeconfig={api.kubeconfig}", f"--cache-dir={FOLDER / 'cache'}"]
        command = [str(PROGRAMS / "kubectl"), *options, *arguments]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)

    kubectl("apply", "-f", str(Path(__file__).with_name("shop.yaml")))
    wait = ("wait", "--namespace=shop", "--timeout=2m")
    kubectl(*wait, "--for=jsonpath={.status.phase}=Bound", "persistentvolumeclaim/data")
    kubectl(*wait, "--for=jsonpath={.status.replicas}", "deployments,statefulsets", "--all")


def stop_when_asked() -> None:
    """Interrupt the main thread once `keep-running` is gone, also in the middle of the start."""
    while KEEP_RUNNING.exists():
        time.sleep(0.2)
    os.kill(os.getpid(), signal.SIGTERM)


def supervise() -> None:
    """Run all servers until one ends, or until the demo is stopped."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("demo: it was stopped"))
    threading.Thread(target=stop_when_asked, daemon=True).start()
    with contextlib.ExitStack() as stack:
        stack.callback(CONSOLE_LINK.unlink, missing_ok=True)
        has_mirror = WITH_MIRROR.exists()
        store = start_etcd(FOLDER, stack) if has_mirror else start_store(FOLDER, stack)
        api = ApiServer(FOLDER / "kubernetes", store.etcd_url, port=reserve_port(stack))
        stack.enter_context(api)
        # With an election, the controllers would end after a suspend of the machine.
        controllers = stack.enter_context(api.start_controllers("--leader-elect=false"))
        open_shop(api)
        if has_mirror:
            start_mirror(store, stack)
        write_environment(FOLDER, api.kubeconfig, store.configuration)
        unfinished = CONSOLE_LINK.with_suffix(".new")
        options = ["--into-etcd"] if has_mirror else []
        unfinished.write_text(start_console(store, stack, *options))
        unfinished.rename(CONSOLE_LINK)
        while True:
            for process in (*store.processes, api.process, controllers):
                process.check()
            time.sleep(1)


def remove_last_demo() -> None:
    """Empty the folder. `env` stays, so that no kubectl turns to a real cluster for lack of it."""
    CONSOLE_LINK.unlink(missing_ok=True)
    for path in FOLDER.iterdir():
        if path.is_dir():
            shutil.rmtree(path)
        elif path.name not in ("lock", "env"):
            path.unlink()


def start_supervisor(lock: IO[str]) -> None:
    """Hand the lock to a new supervisor, and wait until it is ready. Ctrl-C stops it."""
    KEEP_RUNNING.touch()
    with LOG.open("w") as log:
        supervisor = subprocess.Popen(
            [sys.executable, "-B", "-m", "kube_demo", "supervise"],
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            pass_fds=[lock.fileno()],
            start_new_session=True,
        )
    try:
        while not CONSOLE_LINK.exists():
            if supervisor.poll() is not None:
                sys.exit(LOG.read_text(errors="replace").rstrip() or "demo: it was killed")
            time.sleep(0.1)
    except KeyboardInterrupt:
        KEEP_RUNNING.unlink(missing_ok=True)
        supervisor.wait()
        # A shell ends its script only if the command has died of the signal.
        signal.signal(signal.SIGINT, signal.SIG_DFL)
        signal.raise_signal(signal.SIGINT)


def start(has_mirror: bool) -> None:
    """Start the demo, or wait for the one that another terminal is starting."""
    FOLDER.mkdir(mode=0o700, parents=True, exist_ok=True)
    with LOCK.open("w") as lock:
        while True:
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                break
            except BlockingIOError:
                time.sleep(0.2)
                if CONSOLE_LINK.exists():
                    return
        remove_last_demo()
        if has_mirror:
            WITH_MIRROR.touch()
        start_supervisor(lock)


if __name__ == "__main__":
    try:
        if sys.argv[1:] == ["supervise"]:
            supervise()
        else:
            start(has_mirror=sys.argv[1:] == ["mirror"])
    except (OSError, RuntimeError, subprocess.CalledProcessError) as error:
        sys.exit(f"demo: {error}")
