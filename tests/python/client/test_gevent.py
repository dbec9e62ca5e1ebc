"""The blocking client in greenlets. Each wait ends only if another greenlet gets to run."""

import pytest
from client_fixtures import finish_script, start_script

PROGRAM = """
from gevent import monkey
monkey.patch_all()
import ctypes, os, sys, threading, gevent, paxledger

db = paxledger.Client(sys.argv[1], timeout=60)

def waits_for(wait, event):
    waiting = gevent.spawn(wait)
    gevent.sleep(0.01)
    event()
    return waiting.get()

watch = db.watch("k")
assert waits_for(watch.next, lambda: db.put("k", "v")).value == b"v"
assert watch.next(0.01) is None
with gevent.Timeout(0.01, False):
    watch.next()

first, second = db.lock("lock"), db.lock("lock")
first.acquire()
killed = gevent.spawn(db.lock("lock").acquire)
gevent.sleep(0.01)
killed.kill()
waits_for(second.acquire, first.release)

jobs = db.topic("jobs")
with db.inbox() as inbox:
    inbox.add(jobs.subscribe("readers"))
    assert waits_for(inbox.fetch, lambda: jobs.publish("a"))

jobs.publish("b")
both = threading.Barrier(2)
jobs.work(lambda _: both.wait(), "workers", concurrency=2, idle=0.1)
assert jobs.groups()["workers"].waiting == 0

order = []
def put(number):
    order.append("begins")
    db.put(f"many/{number}", "v")
    order.append("ends")
gevent.joinall([gevent.spawn(put, number) for number in range(200)], raise_error=True)
assert order[:2] == ["begins"] * 2 and len(list(db.scan("many/"))) == 200
assert db.futures.get("k").result() == b"v"

def put_in_a_fork():
    if (child := os.fork()) == 0:
        db.put("k", "of the child")
        os._exit(0)
    assert os.waitpid(child, 0)[1] == 0
assert waits_for(watch.next, put_in_a_fork).value == b"of the child"

# uWSGI forks like this, without Python's hooks.
if (child := ctypes.PyDLL(None).fork()) == 0:
    db.put("k", "of a server in C")
    os._exit(0)
assert watch.next(30).value == b"of a server in C"

db.close()
print("done")
"""


@pytest.mark.quick
def test_calls_and_waits_yield_to_other_greenlets(db, tmp_path):
    flags = ("-W", "ignore::DeprecationWarning")  # of os.fork
    with start_script(tmp_path, PROGRAM, ",".join(db.endpoints), flags=flags) as process:
        assert finish_script(process, 60) == "done\n"


INTERRUPTED = """
from gevent import monkey
monkey.patch_all()
import signal, sys, gevent, paxledger

def interrupt():
    monkey.get_original("time", "sleep")(0.5)  # The hub falls asleep meanwhile.
    signal.raise_signal(signal.SIGINT)

gevent.get_hub().exception_stream = None
db = paxledger.Client(sys.argv[1], timeout=3600)
try:
    gevent.spawn(monkey.get_original("_thread", "start_new_thread"), interrupt, ())
    db.put("k", "v")
except KeyboardInterrupt:
    print("interrupted")
gevent.wait()  # It returns only if no timer is left.
"""


def test_ctrl_c_ends_a_wait_although_another_thread_receives_it(silent, tmp_path):
    with start_script(tmp_path, INTERRUPTED, silent, flags=()) as process:
        assert finish_script(process) == "interrupted\n"
