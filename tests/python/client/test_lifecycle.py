"""Forks, signals, the end of the interpreter, and memory: each in a process of its own."""

from __future__ import annotations

import signal
from pathlib import Path

import pytest
from client_fixtures import finish_script, start_script

import paxledger
from cluster import Cluster
from waiting import wait_until

# ---- fork

FORK = """
import asyncio, gc, os, signal, sys, threading, warnings
import paxledger

# What newer Pythons say about fork and threads is right, and what this is about.
warnings.filterwarnings("ignore", category=DeprecationWarning, message=".*fork.*")

endpoints, silent = sys.argv[1:]
db = paxledger.Client(endpoints)
db.futures.put("k", "v").result()
lonely = paxledger.Client(silent, timeout=60)
waited_for = lonely.futures.put("k", "v")
waiting = threading.Event()

def wait():
    waiting.set()
    assert isinstance(waited_for.exception(), paxledger.Error)

thread = threading.Thread(target=wait)
thread.start()
waiting.wait()

child = os.fork()
if child == 0:
    signal.alarm(10)  # should the end of the child hang
    assert db["k"] == db.futures.get("k").result() == next(db.scan()).value == b"v"
    lonely.close()
    assert lonely.closed
    repr(db)
    db.close()
    del waited_for, lonely, thread
    gc.collect()
    # A client that is opened after the fork works.
    with paxledger.Client(endpoints) as own:
        assert own["k"] == b"v"
        own["child"] = "was here"
    sys.exit(7)
_, status = os.waitpid(child, 0)
assert os.waitstatus_to_exitcode(status) == 7, status
assert db["child"] == b"was here"

async def body():
    adb = paxledger.AsyncClient(silent, timeout=60)
    call = asyncio.ensure_future(adb.get("k"))
    served = paxledger.AsyncClient(endpoints)
    await served.get("k")
    child = os.fork()
    if child == 0:
        # In a fork no event loop runs, whatever the stack looks like.
        os._exit(7 if asyncio.run(served.get("k")) == b"v" else 1)
    _, status = os.waitpid(child, 0)
    assert os.waitstatus_to_exitcode(status) == 7, status
    assert not call.done()
    await adb.close()
    await asyncio.wait([call])
    assert isinstance(call.exception(), paxledger.Error)

asyncio.run(body())
lonely._connection.abandon()  # close() would wait for the write, which the child's did not.
thread.join(5)
assert not thread.is_alive()
print("parent ends")
"""


@pytest.mark.quick
def test_a_fork_connects_again_and_both_end_well(
    db: paxledger.Client, silent: str, tmp_path: Path
) -> None:
    process = start_script(tmp_path, FORK, ",".join(db.endpoints), silent)
    assert finish_script(process) == "parent ends\n"


# ---- Ctrl-C

PREPARE = """
import asyncio, sys
import paxledger

db = paxledger.Client(sys.argv[1], timeout=60)

async def forever():
    async with paxledger.AsyncClient(sys.argv[1], timeout=60) as adb:
        try:
            await adb.put("k", "v")
        except asyncio.CancelledError:  # what Ctrl-C is in a coroutine
            print("interrupted")
            raise
"""

INTERRUPTED = """
try:
    print("waiting", flush=True)
    {wait}
except KeyboardInterrupt:
    print("interrupted")
"""

WAITS = {
    "put": 'db.put("k", "v")',
    "future with a timeout": 'db.futures.get("k").result(timeout=50)',
    "asyncio": "asyncio.run(forever())",
}


@pytest.mark.parametrize("wait", WAITS)
def test_ctrl_c_ends_every_wait(silent: str, tmp_path: Path, wait: str) -> None:
    script = PREPARE + INTERRUPTED.format(wait=WAITS[wait])
    process = start_script(tmp_path, script, silent)
    assert process.stdout is not None
    assert process.stdout.readline() == "waiting\n"
    wait_until("the main thread sleeps", lambda: _state(process.pid) == "S")
    process.send_signal(signal.SIGINT)
    assert finish_script(process).split()[0] == "interrupted"


# This has the same effect as a signal that comes just before the main thread falls asleep.
SIGNAL_TO_ANOTHER_THREAD = """
import signal, threading, time

def interrupt():
    sys.stdin.readline()
    time.sleep(0.5)  # The main thread falls asleep meanwhile.
    signal.raise_signal(signal.SIGINT)

threading.Thread(target=interrupt).start()
"""

LONG_WAITS = {
    **WAITS,
    "lock in asyncio": (
        'asyncio.run(paxledger.AsyncClient(sys.argv[1], timeout=60).lock("name").acquire())'
    ),
}


@pytest.mark.parametrize("wait", LONG_WAITS)
def test_ctrl_c_ends_a_wait_whose_sleep_it_does_not_interrupt(
    silent: str, tmp_path: Path, wait: str
) -> None:
    script = PREPARE + SIGNAL_TO_ANOTHER_THREAD + INTERRUPTED.format(wait=LONG_WAITS[wait])
    process = start_script(tmp_path, script, silent)
    assert process.stdout is not None
    assert process.stdout.readline() == "waiting\n"
    # Closing the standard input raises the signal.
    assert finish_script(process).split()[0] == "interrupted"


def _state(process: int) -> str:
    """Of its main thread: S while it waits for something."""
    return Path(f"/proc/{process}/stat").read_text(encoding="utf-8").rpartition(")")[2].split()[0]


def test_the_handler_of_a_signal_runs_while_a_call_waits_and_the_call_goes_on(
    silent: str, tmp_path: Path
) -> None:
    script = """
import signal, sys
import paxledger

seen = []
signal.signal(signal.SIGALRM, lambda *_: seen.append(1))
signal.setitimer(signal.ITIMER_REAL, 0.05, 0.05)
with paxledger.Client(sys.argv[1], timeout=0.6) as db:
    try:
        db.get("k")
    except paxledger.Error as error:
        signal.setitimer(signal.ITIMER_REAL, 0)
        print(type(error).__name__, len(seen))
"""
    ended, seen = finish_script(start_script(tmp_path, script, silent)).split()
    assert ended == "Timeout"
    assert int(seen) >= 4


# ---- too few descriptors

EXHAUSTED = """
import os, resource, sys
import paxledger

hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
most = len(os.listdir("/proc/self/fd")) + int(sys.argv[2])
resource.setrlimit(resource.RLIMIT_NOFILE, (most, hard))
opened = []
try:
    for _ in range(20):
        opened.append(paxledger.Client(sys.argv[1], timeout=0.01))
        try:
            opened[-1].get("k")
        except (paxledger.Timeout, paxledger.NoQuorum):
            pass
except paxledger.ProcessError as failure:
    print(failure)
for each in opened:
    each.close()
"""


@pytest.mark.parametrize("left", [20, 23, 26, 29])
def test_too_few_descriptors_are_an_error_and_not_the_end(
    silent: str, tmp_path: Path, left: int
) -> None:
    process = start_script(tmp_path, EXHAUSTED, silent, str(left))
    assert "oo many open files (see ulimit -n)" in finish_script(process)


# ---- the end of the interpreter

EXITS = {
    "an open client": 'db["k"] = "v"',
    "pending futures": """
futures = [db.futures.put(f"k{n}", "v") for n in range(1000)]
lonely_futures = [lonely.futures.get("k") for n in range(100)]
""",
    "a daemon thread that never gives up": """
def stubborn():
    while True:
        try:
            lonely.get("k")
        except paxledger.Error:
            pass
for _ in range(4):
    begin(stubborn)
""",
    "daemon threads at work": """
def work():
    while True:
        db["k"] = "v"
        db.get("k")
for _ in range(4):
    begin(work)
""",
    "an event loop in a daemon thread": """
async def forever(endpoints, call):
    adb = paxledger.AsyncClient(endpoints)
    while True:
        await asyncio.gather(*(call(adb, f"k{n}") for n in range(32)), return_exceptions=True)
begin(lambda: asyncio.run(forever(sys.argv[1], lambda adb, key: adb.put(key, "v"))))
begin(lambda: asyncio.run(forever(sys.argv[2], lambda adb, key: adb.get(key))))
""",
    "an event loop that has ended with calls under way": """
async def body():
    global adb, calls
    adb = paxledger.AsyncClient(sys.argv[2])
    calls = [asyncio.ensure_future(adb.get("k")) for n in range(100)]
    await asyncio.sleep(0.01)
asyncio.run(body())
""",
    "a cycle with a client in it": """
cycle = [lonely]
cycle.append(cycle)
lonely.cycle = cycle
""",
}

EXIT = """
import asyncio, gc, sys, threading, time
import paxledger

# A daemon thread that ends with an exception while the interpreter goes is no complaint here.
threading.excepthook = lambda _: None
begun = []

def begin(target):
    started = threading.Event()
    def run():
        started.set()
        target()
    threading.Thread(target=run, daemon=True).start()
    started.wait()

db = paxledger.Client(sys.argv[1])
lonely = paxledger.Client(sys.argv[2], timeout=60)
{body}
time.sleep(0.1)
print("end", flush=True)
"""


@pytest.mark.parametrize("case", EXITS)
def test_the_interpreter_ends_well(
    db: paxledger.Client, silent: str, tmp_path: Path, case: str
) -> None:
    script = EXIT.format(body=EXITS[case])
    process = start_script(tmp_path, script, ",".join(db.endpoints), silent)
    assert finish_script(process) == "end\n"


EARLIER_HOOK = """
import atexit, sys, threading

def join():
    is_ending.set()
    thread.join()

atexit.register(join)
import paxledger

def write_last():
    is_ending.wait()
    try:
        db.put("k", "too late")
    except paxledger.ClosedError:
        paxledger.Client(sys.argv[1]).put("k", "last")

db = paxledger.Client(sys.argv[1])
is_ending = threading.Event()
thread = threading.Thread(target=write_last, daemon=True)
thread.start()
"""


def test_an_earlier_exit_hook_can_wait_for_a_thread_that_uses_a_client(
    db: paxledger.Client, tmp_path: Path
) -> None:
    assert finish_script(start_script(tmp_path, EARLIER_HOOK, ",".join(db.endpoints))) == ""
    assert db.get("k") == b"last"


# ---- memory

MEMORY = """
import asyncio, sys
from collections import deque
from concurrent.futures import wait
from pathlib import Path
import paxledger

PAGE = 4096

def resident():
    return int(Path("/proc/self/statm").read_text().split()[1]) * PAGE

def blocking(db, count):
    for n in range(count):
        key = f"k{n % 100}"
        db.put(key, "v" * 64)
        db.get(key)

def futures(db, count):
    window = deque()
    for n in range(count):
        if len(window) >= 256:
            window.popleft().result()
        if n % 10 == 0:
            db.futures.entry("nothing").exception()
        window.append(db.futures.put(f"k{n % 100}", "v" * 64))
    wait(window)

async def tasks(endpoints, count):
    async def work(worker):
        for n in range(count // 256):
            await adb.put(f"k{worker}", "v" * 64)
            if n % 10 == 0:
                asyncio.ensure_future(adb.get(f"k{worker}")).cancel()
    async with paxledger.AsyncClient(endpoints) as adb:
        await asyncio.gather(*(work(worker) for worker in range(256)))

def round_of(db, scale):
    blocking(db, 1000 * scale)
    futures(db, 9000 * scale)
    asyncio.run(tasks(sys.argv[1], 9000 * scale))
    for _ in range(10 * scale):
        with paxledger.Client(sys.argv[1]) as other:
            other.get("k")

with paxledger.Client(sys.argv[1]) as db:
    round_of(db, 1)
    before = resident()
    round_of(db, 10)
    grown = resident() - before
print(grown)
"""


@pytest.mark.long
@pytest.mark.timeout(900)  # two minutes of work, beside other tests
def test_memory_does_not_grow_over_200000_operations(
    serving: Cluster, db: paxledger.Client, tmp_path: Path
) -> None:
    process = start_script(tmp_path, MEMORY, ",".join(serving.endpoints))
    grown = int(finish_script(process, timeout=600))
    # A leak of the smallest object at each operation would be 200,000 * 32 bytes.
    assert grown < 4 << 20, f"{grown} bytes more"
