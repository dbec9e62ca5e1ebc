"""A holder whose machine was suspended."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path

import pytest
from client_fixtures import finish_script
from coordination_fixtures import SOON, program

import paxledger

# As in a suspension, the time since the boot moves on, and the monotonic clock does not.
CLOCK = """
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
#include <atomic>
static std::atomic<int> suspended;
extern "C" void suspend(int seconds) { suspended += seconds; }
extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
  const int result = syscall(SYS_clock_gettime, clock, time);
  if (clock == CLOCK_BOOTTIME) time->tv_sec += suspended;
  return result;
}
"""
HOLDER = f"""
import contextlib, ctypes, threading
suspend = ctypes.CDLL(None).suspend
with contextlib.suppress(paxledger.LockLost), db.lock("job", 600) as lock, db.lease(6000) as lease:
    suspend(600)
    assert not lock.held and lock.remaining == 0 and lease.held
    assert db.lock("job").acquire({SOON})
    threading.Timer(0.1, suspend, [6000]).start()
    assert lease.wait_lost()
db.close()
"""


@pytest.mark.quick
def test_the_time_counts_against_its_leases(
    db: paxledger.Client, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    library, preloaded = tmp_path / "clock.so", os.environ.get("LD_PRELOAD", "")
    monkeypatch.delenv("LD_PRELOAD", raising=False)
    compiler = [
        os.environ.get("CXX", "c++"),
        "-shared",
        "-fPIC",
        "-x",
        "c++",
        "-",
        "-o",
        str(library),
    ]
    subprocess.run(compiler, input=CLOCK, text=True, check=True)
    monkeypatch.setenv("LD_PRELOAD", f"{preloaded} {library}".strip())
    with program(db, tmp_path, HOLDER) as holder:
        finish_script(holder)
