"""The processes, signals and terminal of a command under `lock` and `elect`."""

import contextlib
import os
import select
import signal
import subprocess
from pathlib import Path

import pytest

from commands.test_coordination_commands import (
    SHORT,
    end,
    is_running,
    leases,
    one,
    start,
    wait_queue,
)
from typed_input import environment, shell
from waiting import wait_until

__all__ = ["one", "start"]

LOCK = "paxledger lock l --ttl 10m --"
# Three steps that print their ids and ignore SIGTERM: in the group, in another, and a daemon.
STEPS = """
step='trap "" TERM; echo $$; exec sleep 60 >&- 2>&-'
sh -c "$step" & timeout 60 sh -c "$step" & setsid -f sh -c "$step"
until [ -e finish ]; do sleep 0.05; done
"""
# Once the file `slept` exists, the machine seems to have been suspended for an hour.
SUSPEND = """
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
  const int result = syscall(SYS_clock_gettime, clock, time);
  if (clock == CLOCK_BOOTTIME && access("slept", F_OK) == 0) time->tv_sec += 3600;
  return result;
}
"""


def children(pid):
    return list(map(int, Path(f"/proc/{pid}/task/{pid}/children").read_text().split()))


@pytest.mark.parametrize("fault", ["killed", "job killed", "supervisor killed", "terminated"])
@pytest.mark.quick
def test_no_step_runs_when_the_next_holder_starts(one, start, fault):
    holder = start(one, "lock", "l", "--ttl", SHORT, "--", "sh", "-c", STEPS)
    steps = [int(holder.stdout.readline()) for _ in range(3)]
    check = "; ".join(f"[ -e /proc/{pid} ] && echo {pid}" for pid in steps)
    successor = start(one, "lock", "l", "--", "sh", "-c", f"{check}; true")
    wait_queue(one, 2)
    victim = {"job killed": -holder.pid, "supervisor killed": children(holder.pid)[0]}
    os.kill(victim.get(fault, holder.pid), signal.SIGKILL if "killed" in fault else signal.SIGTERM)
    assert end(successor) == (0, "")


@pytest.mark.quick
def test_only_daemons_outlive_a_command_that_has_finished(one, start):
    holder = start(one, "lock", "l", "--", "sh", "-c", STEPS)
    steps = [int(holder.stdout.readline()) for _ in range(3)]
    (daemon,) = (pid for pid in steps if os.getsid(pid) == pid)
    (one.root / "finish").touch()
    assert end(holder) == (0, "")
    assert list(filter(is_running, steps)) == [daemon]
    os.kill(daemon, signal.SIGKILL)


def test_a_child_from_before_exec_is_not_taken_for_a_step(one):
    line = f"sleep 60 >&- 2>&- & echo $!; exec {LOCK} sh -c 'kill -9 $PPID; sleep 60'"
    earlier = int(shell(one.root, line, 128 + signal.SIGKILL).stdout)
    assert is_running(earlier)
    os.kill(earlier, signal.SIGKILL)


def test_the_supervisor_counts_the_time_of_a_suspend(one, start):
    library = one.root / "suspend.so"
    compiler = ["c++", "-shared", "-fPIC", "-x", "c++", "-", "-o", library]
    subprocess.run(compiler, input=SUSPEND, text=True, check=True)
    sanitizer = f"ASAN_OPTIONS={os.environ.get('ASAN_OPTIONS', '')}:verify_asan_link_order=0"
    command = "lock", "l", "--ttl", "10m", "--", "sh", "-c", "echo $$; exec sleep 600"
    holder = start(one, *command, env=[f"LD_PRELOAD={library}", sanitizer])
    pid = int(holder.stdout.readline())
    holder.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, holder.pid, os.WSTOPPED)
    (one.root / "slept").touch()
    wait_until("the command is stopped", lambda: not is_running(pid))


def test_a_signal_that_ends_the_holder_frees_the_lock(one, start):
    command = "--", "sh", "-c", "ulimit -c 0; echo; exec sleep 60"
    for number in (signal.SIGHUP, signal.SIGQUIT, signal.SIGUSR1):
        for arguments in (("lock", "--ttl=10m", "l", *command), ("elect", "--ttl=10m", "l", "me")):
            holder = start(one, *arguments)
            holder.stdout.readline()
            assert end(holder, number) == (128 + number, "")
            wait_queue(one, 0)


def test_ignored_signals_do_not_end_the_wait(one, start):
    holder = start(one, "lock", "l", "--ttl", "10m")
    holder.stdout.readline()
    waiter = start(one, "lock", "l", "--", "echo", "ran", env=["--ignore-signal=INT,HUP"])
    wait_queue(one, 2)
    waiter.send_signal(signal.SIGINT)
    waiter.send_signal(signal.SIGHUP)
    assert end(holder, signal.SIGTERM) == (0, "")
    assert end(waiter) == (0, "ran\n")


def test_the_command_inherits_the_actions_of_signals(one):
    for actions in ("--default-signal", "--ignore-signal=PIPE,INT,HUP"):
        plain, locked = (
            shell(one.root, f"env {actions} {lock} env --list-signal-handling true").stderr
            for lock in ("", LOCK)
        )
        assert locked == plain


class Terminal:
    """A program that leads the session of a new terminal."""

    def __init__(self, folder, *command):
        self.master, slave = os.openpty()
        self.text = ""
        self.leader = subprocess.Popen(
            ["setsid", "--ctty", "env", "--default-signal", *command],
            cwd=folder,
            env={**environment(folder), "PS1": "prompt> "},
            stdin=slave,
            stdout=slave,
            stderr=slave,
        )
        os.close(slave)

    def type(self, keys, until):
        """Returns what has appeared before `until`."""

        def appears():
            if select.select([self.master], [], [], 0)[0]:
                self.text += os.read(self.master, 4096).decode()
            return until in self.text

        os.write(self.master, keys.encode())
        wait_until(f"the terminal shows {until}", appears)
        before, _, self.text = self.text.partition(until)
        return before

    def close(self):
        os.close(self.master)
        try:
            wait_until("the hangup ends it", lambda: self.leader.poll() is not None)
        finally:
            self.leader.kill()


@pytest.fixture
def terminal(one):
    (one.root / "ask").write_text(
        "echo $$ >ask.pid; echo READY; read answer </dev/tty; echo got $answer\n"
    )
    bash = "bash", "--norc", "--noediting", "+o", "history", "-i"
    with contextlib.closing(Terminal(one.root, *bash)) as terminal:
        terminal.type("", "prompt>")
        yield terminal


def test_prompts_and_pagers_can_read_the_terminal(terminal):
    for line in (f"{LOCK} sh ask", f"echo | {LOCK} sh ask", f"{LOCK} yes | (read y; sh ask)"):
        terminal.type(line + "\n", "READY")
        assert "got 4711" in terminal.type("4711\n", "prompt>")


def test_ctrl_z_suspends_the_job_for_as_long_as_the_lock_lasts(one, terminal):
    terminal.type(f"{LOCK} sh ask\n", "READY")
    terminal.type("\x1a", "prompt>")
    # The shell waits only for its own child. Until `ask` has stopped too, it would read the "fg".
    state = Path(f"/proc/{int((one.root / 'ask.pid').read_text())}/status")
    wait_until("the command is suspended", lambda: "T (stopped)" in state.read_text())
    terminal.type("fg\n", "sh ask")
    assert "got 4711" in terminal.type("4711\n", "prompt>")

    terminal.type(f"paxledger elect l me --ttl {SHORT} -- sh ask\n", "READY")
    terminal.type("\x1a", "prompt>")
    wait_queue(one, 0)
    terminal.type("fg\n", "the command was stopped")


def test_ctrl_c_ends_the_calling_script(one, start, terminal):
    for wrapper in ("", "setsid"):  # the terminal does not reach the second
        (one.root / "steps").write_text(f"{LOCK} {wrapper} sh idle\necho next step\n")
        (one.root / "idle").write_text("echo READY; exec sleep 600\n")
        terminal.type("bash steps\n", "READY")
        assert "next step" not in terminal.type("\x03", "prompt>")
        wait_queue(one, 0)

    start(one, "lock", "l", "--ttl", "10m").stdout.readline()
    terminal.type("bash steps\n", "steps")
    wait_queue(one, 2)
    assert "next step" not in terminal.type("\x03", "prompt>")
    wait_queue(one, 1)


def test_ctrl_c_reaches_the_command_once(one, terminal):
    (one.root / "count").write_text(
        "trap 'echo caught' INT; trap exit TERM; echo READY; while :; do read line; done\n"
    )
    terminal.type(f"{LOCK} sh count\n", "READY")
    terminal.type("\x03", "caught")
    os.kill(children(terminal.leader.pid)[0], signal.SIGTERM)  # passed on after any SIGINT
    assert "caught" not in terminal.type("", "prompt>")


def test_a_hangup_reaches_the_command_without_a_shell(one):
    command = *LOCK.split(), "sh", "-c", "echo READY; exec sleep 600"
    with contextlib.closing(Terminal(one.root, *command)) as terminal:
        terminal.type("", "READY")
        assert len(leases(one)) == 1
    wait_queue(one, 0)
