"""watch, lease, lock, elect, leader, publish, subscribe, work and topic."""

import json
import signal
import subprocess
from pathlib import Path

import pytest

from cluster import COMMAND
from typed_input import environment, shell
from waiting import scaled, wait_until

NOT_FOUND, USAGE, COMPARE_FAILED, TIMEOUT, REFUSED = 1, 2, 3, 5, 6
SHORT = f"{round(scaled(3000))}ms"


@pytest.fixture
def one(make_cluster):
    return make_cluster(1).start()


@pytest.fixture
def start():
    """Starts commands in the background, and kills them at the end. `env` is for env(1)."""
    started = []

    def start(cluster, *arguments, env=()):
        process = subprocess.Popen(
            ["env", "--default-signal", *env, COMMAND, *map(str, arguments)],
            cwd=cluster.root,
            env=environment(cluster.root),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            start_new_session=True,
        )
        started.append(process)
        return process

    yield start
    for process in started:
        with process:
            process.kill()


def end(process, number=None):
    """Its exit code, and what it has still printed."""
    if number is not None:
        process.send_signal(number)
    code = process.wait(scaled(20))
    return code, process.stdout.read() + process.stderr.read()


def lines(cluster, line):
    return shell(cluster.root, line).stdout.splitlines()


def wait_queue(cluster, length):
    wait_until(f"{length} are in the queue", lambda: len(leases(cluster)) == length)


def leases(cluster):
    return cluster.json("lease", "list")["leases"]


@pytest.mark.quick
def test_watch_prints_each_change_as_it_happens_until_ctrl_c(one, start):
    one.json("put", "c/a", "1")
    watch = start(one, "watch", "c/", "--initial", "--previous")
    assert watch.stdout.readline() == '1 put c/a "1"\n'
    one.json("put", "other", "")
    one.json("put", "c/a", "2", "--ttl", "100ms")
    assert watch.stdout.readline() == '3 put c/a "2" was "1"\n'
    assert watch.stdout.readline() == '4 expire c/a was "2"\n'
    assert end(watch, signal.SIGINT) == (0, "")

    put, expired = map(
        json.loads, lines(one, "paxledger watch --key c/a --after 1 --limit 2 -o json")
    )
    assert (put["revision"], put["value"], put["version"], "lease" in put) == (3, "2", 2, True)
    assert expired == {"revision": 4, "key": "c/a", "deleted": True, "expired": True}
    assert lines(one, "paxledger history c/a")[1].endswith("(expired)")
    assert lines(one, "{ paxledger watch --after 0 || true; } | head -1") == ['1 put c/a "1"']


def test_a_lease_by_hand(one):
    (lease,) = lines(one, "paxledger lease grant 10m")
    one.json("put", "k", "v", "--lease", lease)
    one.json("lease", "renew", lease)
    assert one.json("get", "k")["lease"] == int(lease)
    (listed,) = leases(one)
    assert (listed["lease"], listed["ttl_ms"], listed["keys"]) == (
        int(lease),
        600_000,
        [{"key": "k"}],
    )
    assert lines(one, "paxledger lease list")[1].split()[::4] == [lease, "k"]
    one.json("lease", "revoke", lease)
    assert lines(one, "paxledger lease list") == ["no leases"]
    for line in ("put k v --lease", "lease renew", "lease revoke"):
        said = shell(one.root, f"paxledger {line} {lease}", NOT_FOUND).stderr
        assert f"lease {lease} does not exist" in said
    one.json("get", "k", code=NOT_FOUND)


def test_bad_input_is_refused_and_leaves_nothing_behind(one):
    for line, code, said in (
        ("put k v --ttl 0s", USAGE, "expected 100ms to 365d"),
        ("put k v --ttl 3650d", USAGE, "expected 100ms to 365d"),
        ("lease grant 0s", USAGE, "expected 100ms to 365d"),
        ("lock l --ttl 3650d -- true", USAGE, "expected 100ms to 365d"),
        ("put k v --ttl 1s --lease 1", USAGE, "excludes"),
        ("put k v --guard l", USAGE, "expected the key of a lock"),
        ("watch --after 99", REFUSED, "revision 99 is in the future"),
        ("watch --after 0 --initial", USAGE, "excludes"),
        ("lock 'a#b' -- true", REFUSED, "invalid name of a lock"),
        ("subscribe t --group 'a#b'", REFUSED, "invalid name of a group"),
        ("lock l -- ./missing", 127, "cannot run ./missing"),
        ("leader l", NOT_FOUND, "nobody holds l"),
    ):
        assert said in shell(one.root, f"paxledger {line}", code).stderr, line
    assert leases(one) == one.json("scan")["items"] == []


def test_lock_runs_a_command_with_a_guard_and_returns_its_exit_code(one):
    script = (
        'paxledger put k 1 --guard "$PAXLEDGER_LOCK" >&2; '
        'echo "$PAXLEDGER_LOCK" "$PAXLEDGER_LOCK_TOKEN"; exit 42'
    )
    (key, first), (_, second) = (
        shell(one.root, f"paxledger lock l -- sh -c '{script}'", 42).stdout.split() for _ in "12"
    )
    assert int(first) < int(second) and leases(one) == []
    for line in ("put k 2", "delete k", "delete --prefix k"):
        said = shell(one.root, f"paxledger {line} --guard '{key}'", COMPARE_FAILED).stderr
        assert "the lock 'l' is lost" in said
    assert one.json("get", "k")["value"] == "1"


def test_a_lock_guards_the_writes_of_its_command_by_default(one):
    key = shell(one.root, "paxledger lock l -- printenv PAXLEDGER_LOCK").stdout.strip()
    shell(one.root, "paxledger lock l -- sh -c 'paxledger increment k && paxledger publish t m'")
    for line in ("put k 2", "delete k", "increment k", "publish t m", "request t m"):
        said = shell(one.root, f"PAXLEDGER_LOCK='{key}' paxledger {line}", COMPARE_FAILED).stderr
        assert "the lock 'l' is lost" in said and "unset PAXLEDGER_LOCK" in said
    assert one.json("get", "k")["value"] == "1"
    assert one.json("topic", "t")["messages"] == 1


def test_a_lock_guards_import_and_undo(one):
    (one.root / "keys.env").write_text("k=imported\n")
    one.json("put", "k", "first")
    key = shell(one.root, "paxledger lock l -- printenv PAXLEDGER_LOCK").stdout.strip()
    for line, before, after in (
        ("import keys.env", "first", "imported"),
        ("undo --key k --yes", "imported", "first"),
    ):
        said = shell(one.root, f"PAXLEDGER_LOCK='{key}' paxledger {line}", COMPARE_FAILED).stderr
        assert "the lock 'l' is lost" in said and one.json("get", "k")["value"] == before
        shell(one.root, f"paxledger lock l -- paxledger {line}")
        assert one.json("get", "k")["value"] == after


def is_running(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    except OSError:
        return False


@pytest.mark.parametrize("fault", ["killed", "paused", "cut off"])
def test_lock_stops_its_command_before_another_starts(one, start, fault):
    """The command and its child ignore SIGTERM."""
    stubborn = "trap '' TERM; sleep 60 & echo $$ $!; wait"
    holder = start(one, "lock", "l", "--ttl", SHORT, "--", "sh", "-c", stubborn)
    pids = holder.stdout.readline().split()
    states = "; ".join(f"cut -d' ' -f3 /proc/{pid}/stat 2>/dev/null" for pid in pids)
    successor = start(one, "lock", "l", "--ttl", "10m", "--", "sh", "-c", f"{states}; echo ran")
    wait_queue(one, 2)
    assert all(map(is_running, pids))
    if fault == "cut off":
        one.node(1).pause()
        wait_until("it is stopped without a node", lambda: not any(map(is_running, pids)))
        one.node(1).resume()
    else:
        holder.send_signal(signal.SIGKILL if fault == "killed" else signal.SIGSTOP)
    code, printed = end(successor)
    assert (code, printed.replace("Z\n", "")) == (0, "ran\n")
    if fault != "killed":
        code, printed = end(holder, signal.SIGCONT)
        assert code == COMPARE_FAILED and "the command was stopped" in printed


def test_lock_stops_its_command_if_the_lock_is_revoked(one, start):
    holder = start(one, "lock", "l", "--ttl", "10m", "--", "sh", "-c", "echo; exec sleep 60")
    holder.stdout.readline()
    one.json("lease", "revoke", leases(one)[0]["lease"])
    code, printed = end(holder)
    assert code == COMPARE_FAILED and "lost the lock l" in printed


def test_a_signal_or_a_time_limit_ends_lock_and_leaves_nothing_behind(one, start):
    script = "trap 'exit 7' TERM; echo; sleep 60 & wait"
    holder = start(one, "lock", "l", "--ttl", "10m", "--", "sh", "-c", script)
    holder.stdout.readline()
    waiter = start(one, "lock", "l", "--ttl", "10m", "--", "echo", "ran")
    wait_queue(one, 2)
    assert end(waiter, signal.SIGINT) == (130, "")
    late = shell(one.root, "paxledger lock l --ttl 10m --wait 100ms -- echo ran", TIMEOUT)
    assert late.stdout == "" and "did not get the lock l" in late.stderr
    wait_queue(one, 1)
    assert end(holder, signal.SIGTERM) == (7, "")
    wait_queue(one, 0)


def test_leader_follows_the_candidates_of_elect(one, start):
    follower = start(one, "leader", "e", "--follow")
    assert follower.stdout.readline() == "(nobody)\n"
    first = start(one, "elect", "e", "web-1", "--ttl", "10m")
    assert follower.stdout.readline() == "web-1\n"
    second = start(one, "elect", "e", "web-2", "--ttl", SHORT)
    wait_queue(one, 2)
    assert one.json("leader", "e").items() >= {"value": "web-1", "waiting": 1}.items()
    assert first.stdout.readline().startswith("e#lock/")
    assert end(first, signal.SIGINT) == (0, "")
    assert follower.stdout.readline() == "web-2\n"
    second.kill()
    assert follower.stdout.readline() == "(nobody)\n"
    assert end(follower, signal.SIGINT) == (0, "")


def test_publish_subscribe_and_topic(one, start):
    shell(one.root, "paxledger publish t a && printf 'b\\nb' | paxledger publish t -")
    revision = one.json("publish", "t", "c")["revision"]
    assert lines(one, "paxledger subscribe t --escape --limit 3") == ["a", "b\\nb", "c"]
    assert lines(one, "paxledger subscribe t --group g --escape --limit 2") == ["a", "b\\nb"]
    status = one.json("topic", "t")
    (group,) = status["groups"]
    assert (status["messages"], group["name"], group["backlog"], group["open"]) == (3, "g", 1, 0)

    # A message that cannot be written is not acknowledged.
    shell(one.root, "! paxledger subscribe t --group g >/dev/full")
    member = start(one, "subscribe", "t", "--group", "g", "-o", "json")
    assert json.loads(member.stdout.readline()) == {
        "revision": revision,
        "value": "c",
        "attempt": 2,
    }
    one.json("publish", "t", "d")
    assert json.loads(member.stdout.readline())["value"] == "d"
    assert end(member, signal.SIGINT) == (0, "")
    assert leases(one) == []

    assert lines(one, "paxledger topic t --keep 1")[0].startswith("1 message; keeps the newest 1;")
    assert lines(one, "paxledger subscribe t --limit 1") == ["d"]
    assert one.json("topic", "t", "--keep-for", "1h")["keep_for_ms"] == 3_600_000
    assert lines(one, "paxledger topic t --keep-all")[0].startswith("1 message; keeps all; takes ")


JOB = """read -r job
case $job in
  bad) printf 'first\\nno \\033such user\\n' >&2; exit 3;;
  hangs) sleep 600;;
  slow) for i in 1 2 3 4 5 6 7 8; do sleep "$0"; echo >&3; done;;
esac
echo "$job $PAXLEDGER_ATTEMPT"
"""


def test_work_retries_and_sets_aside(one, start):
    shell(one.root, r"printf '\357\273\277a\r\n\r\nbad\nhangs\nslow' | paxledger publish t --lines")
    one.json("topic", "t", "--add-group", "g", "--until-acked")
    for _ in range(2):
        one.json("publish", "t", "later", "--delay", "200ms", "--id", "x")
    shell(one.root, "paxledger work t --group g -- ./missing", USAGE)
    limits = "--max-attempts", 2, "--backoff", "100ms", "--ack-within", f"{scaled(1500):.0f}ms"
    command = "sh", "-c", JOB, scaled(0.25)
    worker = start(one, "work", "t", "--group", "g", "--concurrency", 2, *limits, "--", *command)
    assert sorted(worker.stdout.readline() for _ in range(3)) == ["a 1\n", "later 1\n", "slow 1\n"]
    wait_until("two are dead", lambda: one.json("topic", "t")["groups"][0]["dead"] == 2, 30)
    assert end(worker, signal.SIGTERM)[0] == 0

    dead = [json.loads(line) for line in lines(one, "paxledger topic t --dead g -o jsonl")]
    assert [each["error"] for each in dead] == [
        "exit code 3: no \033such user",
        "it was not acknowledged in time",
    ]
    assert "\033" not in one.command("topic", "t", "--dead", "g").stdout
    one.json("topic", "t", "--retry-dead", "g", "--message", dead[0]["revision"])
    row = lines(one, "paxledger topic")[1].split()
    assert row[:9] == ["t", "2", "8", "B", "g", "1", "0", "0", "1"]
    unanswered = start(one, "topic", "t", "--purge").stderr.read()
    assert "leaves 1 dead letter of the group g" in unanswered and "add --yes" in unanswered
    assert "dropped 1 dead letter\n" in one.command("topic", "t", "--drop-dead", "g").stderr
    typo = shell(one.root, "paxledger work t --group h --idle 100ms -- true").stderr
    assert "the group h is new" in typo and "already has: g" in typo
    one.json("topic", "t", "--delete-group", "h")
    assert one.json("topic", "t", "--delete-group", "g")["groups"] == []
    assert one.command("topic", "t", "--rewind", "g").returncode == NOT_FOUND
    assert "edit t, group g: delete_group" in one.command("log").stdout


def test_work_can_keep_its_command_through_an_outage_which_is_not_idleness(one, start):
    shell(one.root, "seq 2 | paxledger publish t --lines")
    script = 'echo "$(cat) $PAXLEDGER_ATTEMPT"; until [ -e go ]; do sleep 0.05; done'
    options = "--keep-in-outage", "--ttl", SHORT, "--idle", "100ms"
    worker = start(one, "work", "t", "--group", "g", *options, "--", "sh", "-c", script)
    assert worker.stdout.readline() == "1 1\n"
    one.kill()
    warnings = worker.stderr.readline() + worker.stderr.readline()
    assert "the worker is held up" in warnings and "is in doubt" in warnings
    (one.root / "go").touch()
    with pytest.raises(subprocess.TimeoutExpired):
        worker.wait(0.5)
    one.start()
    assert worker.stdout.read() == "2 1\n" and worker.wait() == 0
    assert "paxledger: the worker continues\n" in worker.stderr.read()


def test_work_says_that_an_outage_has_stopped_its_command(one, start):
    one.json("publish", "t", "job")
    command = "sh", "-c", "echo begun; exec sleep 600"
    worker = start(one, "work", "t", "--group", "g", "--ttl", SHORT, "--", *command)
    assert worker.stdout.readline() == "begun\n"
    one.kill()
    assert any("--keep-in-outage" in line for line in worker.stderr)


def test_work_finishes_its_command_after_sigterm(one, start):
    shell(one.root, "seq 3 | paxledger publish t --lines")
    script = "echo begun; until [ -e go ]; do sleep 0.05; done"
    worker = start(one, "work", "t", "--group", "g", "--", "sh", "-c", script)
    assert worker.stdout.readline() == "begun\n"
    worker.terminate()
    status = Path(f"/proc/{worker.pid}/status")
    wait_until("it has taken the signal", lambda: "ShdPnd:\t" + "0" * 16 in status.read_text())
    assert one.json("topic", "t")["groups"][0]["held"] == 1
    (one.root / "go").touch()
    assert end(worker) == (0, "")
    (group,) = one.json("topic", "t")["groups"]
    assert (group["backlog"], group["open"]) == (2, 0)
