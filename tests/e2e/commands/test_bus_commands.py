"""Replay, prefixes, frames, named subscribers, request and work --reply."""

import json
import signal

import pytest

import paxledger
from commands.test_coordination_commands import end, lines, one, start
from typed_input import shell
from waiting import scaled, wait_until

__all__ = ["one", "start"]

NOT_FOUND, USAGE, TIMEOUT, REFUSED, OTHER = 1, 2, 5, 6, 8


def subscriber(cluster, topic, name="s"):
    found = cluster.json("topic", topic)["subscribers"]
    return next(each for each in found if each["name"] == name)


def keys(cluster, prefix):
    with paxledger.Client(cluster.config) as db:
        return [entry.key for entry in db.scan(prefix)]


def prune(cluster):
    """Prunes all history, and waits until the nodes no longer answer from their memory."""
    cluster.json("put", "other", "value")
    cluster.json("prune", "--before", "now", "--yes", "--accept-data-loss")
    wait_until("the prune", lambda: cluster.command("diff", "--since", 1).returncode == REFUSED)
    wait_until("the pruned blocks", lambda: cluster.node(1).status()["pruned"] > 0)
    cluster.stop()
    cluster.start()


@pytest.mark.quick
def test_replay_goes_beyond_the_retention_and_across_topics(one):
    shell(one.root, "paxledger topic s/b --keep 1 && seq 3 | paxledger publish s/b --lines")
    last = one.json("publish", "s/a", "--frame", "x\ty", "--frame", "")["revision"]
    shell(one.root, "paxledger put s/key no && paxledger publish s/b 4")
    wait_until("the retention", lambda: lines(one, "paxledger subscribe s/b --limit 1") == ["4"])
    assert lines(one, "paxledger subscribe s/b --since 1h --limit 4") == ["1", "2", "3", "4"]
    # The number of the second message is a place within a batch.
    place = one.json("subscribe", "s/b", "--since", "1h", "--limit", 1)["revision"] + 1
    replay = f"paxledger subscribe --prefix s/ --since {place} --frames --limit 3"
    assert "or a tab" in shell(one.root, replay, REFUSED).stderr
    assert lines(one, f"{replay} --escape") == [
        "s/b\t3",
        "s/a\tx\\ty\t",
        "s/b\t4",
    ]
    assert one.json("subscribe", "--prefix", "s/", "--frames", "--limit", 1) == {
        "revision": last,
        "topic": "s/a",
        "frames": [{"value": "x\ty"}, {"value": ""}],
    }


@pytest.mark.quick
def test_a_named_subscriber_continues_and_obeys_the_operator(one, start):
    shell(one.root, "paxledger topic t --add-subscriber s && seq 5 | paxledger publish t --lines")
    assert lines(one, "paxledger subscribe t --subscriber s --limit 2") == ["1", "2"]
    # A message that cannot be written stays.
    shell(one.root, "! paxledger subscribe t --subscriber s >/dev/full")
    status = subscriber(one, "t")
    assert (status["lag"], status["holder"], status["pruning"]) == (3, None, "safe")
    assert status["age_s"] >= 0

    first = start(one, "subscribe", "t", "--subscriber", "s")
    assert [first.stdout.readline() for _ in range(3)] == ["3\n", "4\n", "5\n"]
    second = start(one, "subscribe", "t", "--subscriber", "s")
    wait_until("the second reader", lambda: subscriber(one, "t")["waiting"] == 1)
    assert subscriber(one, "t")["holder"].endswith(f":{first.pid}")
    one.json("topic", "t", "--rewind-subscriber", "s", "--message", status["place"] + 3)
    assert first.stdout.readline() == "5\n"
    assert end(first, signal.SIGINT) == (0, "")

    one.json("publish", "t", "6")
    assert second.stdout.readline() == "6\n"
    one.json("topic", "t", "--delete-subscriber", "s")
    assert end(second) == (NOT_FOUND, "paxledger: not found: the topic 't' has no subscriber 's'\n")
    assert keys(one, "t#subscriber/") == keys(one, "t#topic/subscribed") == []


SERVER = """read -r job
case $job in
  bad) echo no image >&2; exit 3;;
  huge) cat /dev/zero;;
  slow) sleep 600;;
esac
printf %s "$job" | tr a-z A-Z
"""


@pytest.mark.quick
def test_a_request_gets_its_reply_or_the_reason_why_not(one, start):
    early = one.json("request", "r", "dog", "--timeout", "200ms", code=TIMEOUT)
    assert early["taken"] is not True
    options = ("--group", "g", "--reply", "--max-attempts", 1, "--concurrency", 2)
    start(one, "work", "r", *options, "--", "bash", "-c", SERVER)
    assert shell(one.root, "paxledger request r cat").stdout == "CAT\n"
    assert one.json("request", "r", "--reply-to", early["request"])["value"] == "DOG"

    failed = one.json("request", "r", "bad", code=OTHER)
    assert (failed["error"], failed["handler_error"]) == ("request failed", "exit code 3: no image")
    assert "the reply has more than" in shell(one.root, "paxledger request r huge", OTHER).stderr
    slow = one.json("publish", "r", "slow")["revision"]
    waited = ("request", "r", "--reply-to", slow, "--timeout", "100ms")
    wait_until("the worker", lambda: one.json(*waited, code=TIMEOUT)["taken"])

    purged = one.json("publish", "idle", "x")["revision"]
    waiting = start(one, "request", "idle", "--reply-to", purged)
    one.json("topic", "idle", "--purge", "--yes")
    assert end(waiting)[0] == NOT_FOUND


@pytest.mark.quick
def test_a_prune_deletes_unread_messages_only_if_told_so(one):
    shell(one.root, "paxledger topic t --add-subscriber s --keep 1")
    shell(one.root, "for n in 1 2 3; do paxledger publish t $n; done")
    for option in ("--yes", "--dry-run"):
        refusal = shell(one.root, f"paxledger prune --before now {option}", REFUSED).stderr
        assert "the subscriber s of the topic t" in refusal and "--accept-data-loss" in refusal
    assert lines(one, "paxledger subscribe t --subscriber s --limit 3") == ["1", "2", "3"]
    one.json("prune", "--before", "now", "--yes")

    shell(one.root, "for n in 4 5; do paxledger publish t $n; done")
    one.json("prune", "--before", "now", "--yes", "--accept-data-loss")


@pytest.mark.parametrize("left", ["retry", "held"])
def test_an_idle_worker_waits_for_the_jobs_that_are_left(one, start, left):
    one.json("publish", "j", "job")
    one.json("publish", "j", "not yet", "--delay", "1h")
    work = ("work", "j", "--group", "w", "--ttl", "2s")
    if left == "held":
        other = start(one, *work, "--", "sh", "-c", "echo begun; exec sleep 600")
        assert other.stdout.readline() == "begun\n"
        end(other, signal.SIGKILL)
    script = '[ "$PAXLEDGER_ATTEMPT" = 2 ] && cat' if left == "retry" else "cat"
    worker = start(one, *work, "--idle", "50ms", "--", "sh", "-c", script)
    assert worker.stdout.read().strip() == "job" and worker.wait() == 0


def test_an_idle_time_of_zero_ends_after_the_last_job(one, start):
    one.json("publish", "j", "job")
    worker = start(one, "work", "j", "--group", "w", "--idle", "0", "--", "cat")
    assert worker.stdout.read().strip() == "job" and worker.wait() == 0


def test_an_idle_worker_does_not_wait_for_another_group(one):
    shell(one.root, "paxledger topic j --add-group a && paxledger topic j --add-group z")
    one.json("publish", "j", "job")
    assert shell(one.root, "paxledger work j --group m --idle 50ms -- cat").stdout.strip() == "job"


def test_a_count_that_deletes_unfinished_jobs_asks(one, start):
    shell(one.root, "paxledger topic j --add-group w && seq 5 | paxledger publish j --lines")
    shell(one.root, "paxledger subscribe j --group w --limit 1")
    assert one.json("topic", "j", "--keep", 4)["messages"] == 4
    worker = start(one, "work", "j", "--group", "w", "--backoff", "1h", "--", "grep", "-v", "3")
    assert [worker.stdout.readline() for _ in range(3)] == ["2\n", "4\n", "5\n"]
    worker.terminate()
    assert worker.wait() == 0
    assert one.json("topic", "j", "--keep", 3)["messages"] == 3

    refusal = shell(one.root, "paxledger topic j --keep 1", USAGE).stderr
    assert "deletes 1 message of j that the group w has not" in refusal and "--yes" in refusal
    shell(one.root, "paxledger topic j --keep-all && seq 6 7 | paxledger publish j --lines")
    assert "2 messages" in shell(one.root, "echo n | paxledger topic j --keep 1", REFUSED).stderr
    shell(one.root, "echo y | paxledger topic j --keep 1 -o json", USAGE)
    assert one.json("topic", "j")["messages"] == 5
    assert one.json("topic", "j", "--keep", 1, "--yes")["messages"] == 1


def test_deleting_a_group_asks_only_if_its_jobs_go_with_it(one):
    shell(one.root, "paxledger topic j --add-group w --until-acked")
    shell(one.root, "for g in done idle; do paxledger topic j --add-group $g; done")
    shell(one.root, "seq 3 | paxledger publish j --lines")
    shell(one.root, "paxledger subscribe j --group done --limit 2")
    assert one.json("topic", "j", "--delete-group", "idle")["messages"] == 3

    refusal = shell(one.root, "paxledger topic j --delete-group w", USAGE).stderr
    assert "deletes 2 messages of j that the group w has not finished" in refusal
    assert one.json("topic", "j")["messages"] == 3
    shell(one.root, "echo y | paxledger topic j --delete-group w")
    assert one.json("topic", "j", "--delete-group", "done")["messages"] == 1


def test_a_subscriber_since_all_gets_what_the_retention_deletes_later(one):
    shell(one.root, "paxledger topic s --add-group w --until-acked")
    shell(one.root, "seq 3 | paxledger publish s --lines")
    shell(one.root, "paxledger topic s --add-subscriber a --since all")
    shell(one.root, "paxledger subscribe s --group w --limit 3 && paxledger publish s 4")
    assert lines(one, "paxledger subscribe s --subscriber a --limit 4") == ["1", "2", "3", "4"]


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_signal_is_a_failure_only_before_a_limit(one, start, number):
    shell(one.root, "paxledger put k v && paxledger publish t m")
    for limit, code in ((["--limit", 1_000_000], 128 + number), ([], 0)):
        for line in (
            "watch k --initial",
            "subscribe t",
            f"subscribe t --group g{code}",
            f"subscribe t --subscriber s{code}",
            "trace",
        ):
            reader = start(one, *line.split(), *limit)
            assert reader.stdout.readline()
            assert end(reader, number)[0] == code, line


def test_an_edit_of_a_topic_that_cannot_do_what_was_asked_fails(one):
    shell(one.root, "paxledger topic t --add-group g --until-acked && paxledger publish t job")
    shell(one.root, "paxledger topic t --add-subscriber s")
    for line, code in {
        "topic t --keep 5": REFUSED,
        "topic t --rewind g --message 1800000000": REFUSED,
        "topic t --retry-dead g --message 1": NOT_FOUND,
        "topic t --drop-dead g --message 1": NOT_FOUND,
        "topic t --add-subscriber s --since all": REFUSED,
        "topic t --add-subscriber s --new": 0,
        "topic typo": NOT_FOUND,
    }.items():
        shell(one.root, f"paxledger {line}", code)
    topic = one.json("topic", "t")
    assert (topic["keep"], topic["until_acked"], topic["groups"][0]["waiting"]) == (0, True, 1)


def test_bad_input_is_refused(one):
    for line, code in {
        "subscribe": USAGE,
        "subscribe t --prefix t": USAGE,
        "subscribe t --group g --since 1h": USAGE,
        "subscribe t --group g --subscriber s": USAGE,
        "subscribe t --ttl 1s": USAGE,
        "subscribe t --since 999999": REFUSED,
        "subscribe t --subscriber 'a#b'": REFUSED,
        "subscribe --prefix 'a#'": REFUSED,
        "topic t --since 1h": USAGE,
        "topic t --new": USAGE,
        "topic t --rewind-subscriber s": NOT_FOUND,
        "topic t --delete-subscriber s": NOT_FOUND,
        "request t": USAGE,
        "request t --reply-to 999999": REFUSED,
        "publish t x --frame y": USAGE,
    }.items():
        shell(one.root, f"paxledger {line}", code)
    assert keys(one, "t") == []


def test_a_large_batch_keeps_its_order_and_its_place_is_stored_rarely(one):
    def publish(transaction):
        for number in range(900):
            transaction.publish("s/" + "ba"[number % 2], b"%01000d" % number)

    one.json("topic", "s/a", "--add-subscriber", "s")
    with paxledger.Client(one.config) as db:
        db.transact(publish)
        read = lines(one, "paxledger subscribe --prefix s/ --since 0 --limit 900")
        assert [int(line.split()[1]) for line in read] == list(range(900))
        assert len(lines(one, "paxledger subscribe --prefix s/ --limit 900")) == 900
        for half in (range(1, 450, 2), range(451, 900, 2)):
            read = lines(one, "paxledger subscribe s/a --subscriber s --limit 225")
            assert list(map(int, read)) == list(half)
        assert db.entry("s/a#subscriber/s").version < 10


def test_the_first_of_several_replies_counts_and_a_crashed_worker_leaves_no_key(one, start):
    shell(one.root, "paxledger topic r --add-group a && paxledger topic r --add-group b")
    request = one.json("publish", "r", "x")["revision"]
    shell(one.root, "paxledger work r --group a --max-attempts 1 --idle 100ms -- false")
    # The other group may still reply.
    asked = ("request", "r", "--reply-to", request)
    assert "failed in one group" in one.json(*asked, "--timeout", "300ms", code=TIMEOUT)["message"]
    one.json(*asked, "--group", "a", code=OTHER)

    worker = start(one, "work", "r", "--group", "b", "--reply", "--", "echo", "-n", "b")
    assert one.json(*asked)["value"] == "b"
    end(worker, signal.SIGKILL)
    wait_until("the end of the key", lambda: keys(one, "r#reply/") == [])
    shell(one.root, "paxledger work r --group c --reply --idle 100ms -- echo -n c")
    assert one.json(*asked)["value"] == "b"


def test_users_need_only_the_rights_to_their_topic(make_cluster):
    cluster = make_cluster(1, with_keys=True).start()
    writer = cluster.add_user("writer", "--role", "write", "--prefix", "t#")
    reader = cluster.add_user("reader", "--role", "read", "--prefix", "t#")
    shell(cluster.root, f"paxledger -f {writer} publish t a")
    assert lines(cluster, f"paxledger -f {reader} subscribe t --since 1h --limit 1") == ["a"]
    shell(cluster.root, f"paxledger -f {reader} subscribe t --subscriber s", REFUSED)
    shell(cluster.root, f"paxledger -f {reader} subscribe --prefix t", REFUSED)
    assert lines(cluster, f"paxledger -f {writer} subscribe t --subscriber s --limit 1") == ["a"]
    assert "safe" in shell(cluster.root, f"paxledger -f {reader} topic t").stdout
    shell(cluster.root, f"paxledger -f {writer} work t --group g --reply --idle 100ms -- cat")
    request = cluster.json("subscribe", "t", "--limit", 1)["revision"]
    assert lines(cluster, f"paxledger -f {reader} request t --reply-to {request}") == ["a"]


@pytest.mark.long
def test_a_prune_overtakes_only_a_subscriber_that_has_missed_something(one):
    retentions = {
        "quiet": "--keep 2",
        "kept": "--keep 5",
        "lost": "--keep 2",
        "acked": "--until-acked",
    }
    for topic, retention in retentions.items():
        shell(one.root, f"paxledger topic {topic} {retention}")
        shell(one.root, f"seq 3 | paxledger publish {topic} --lines")
        last = lines(one, f"paxledger subscribe {topic} --subscriber s --since 0 --limit 3")[-1]
        assert last == "3"
    shell(one.root, "paxledger work acked --group g --reply --idle 100ms -- cat")
    for topic in ("kept", "lost"):
        shell(one.root, f"for n in 4 5 6; do paxledger publish {topic} $n; done")
    assert subscriber(one, "lost")["lag_exact"] is False
    answered = subscriber(one, "acked")["place"]
    (refusal,) = shell(one.root, "paxledger prune --before now --yes", REFUSED).stderr.splitlines()
    assert "unread messages of the subscriber s of the topic lost." in refusal
    assert "subscriber" not in shell(one.root, "paxledger prune --before 5 --dry-run").stderr
    prune(one)

    states = {topic: subscriber(one, topic)["pruning"] for topic in retentions}
    assert states == {"quiet": "safe", "kept": "safe", "lost": "overtaken", "acked": "safe"}
    read = f"paxledger subscribe --timeout {scaled(1)}s --subscriber s"
    for topic in ("quiet", "acked"):
        one.json("publish", topic, "new")
        assert lines(one, f"{read} {topic} --limit 1") == ["new"]
    assert lines(one, f"{read} kept --limit 3") == ["4", "5", "6"]
    for refused in (
        "subscribe lost --subscriber s --timeout 1h",  # It does not wait, since all nodes answer.
        "subscribe lost --since 0",
        "subscribe lost --since 2h",
        "topic lost --rewind-subscriber s --since 0",
    ):
        assert "--since all" in shell(one.root, f"paxledger {refused}", REFUSED).stderr
    one.json("topic", "lost", "--rewind-subscriber", "s")
    assert lines(one, f"{read} lost --limit 2") == ["5", "6"]
    one.json("publish", "lost", 7)
    one.json("publish", "lost", 8)
    one.json("publish", "lost", 9)
    one.json("topic", "lost", "--rewind-subscriber", "s", "--since", "all")
    for reader in ("lost --subscriber s", "lost --since all", "--prefix lo --since all"):
        found = lines(one, f"paxledger subscribe {reader} --limit 3")
        assert [line[-1] for line in found] == ["7", "8", "9"]
    assert one.json("request", "acked", "--reply-to", answered, code=REFUSED)["error"] == "pruned"


@pytest.mark.long
def test_after_a_restore_a_subscriber_continues_and_a_request_still_gets_its_reply(one, start):
    shell(one.root, "seq 3 | paxledger publish t --lines")
    assert lines(one, "paxledger subscribe t --subscriber s --limit 1") == ["1"]
    shell(one.root, "paxledger topic short --add-subscriber s --keep 1")
    shell(one.root, "for n in 1 2; do paxledger publish short $n; done")
    request = one.json("publish", "r", "x")["revision"]
    one.json("backup", one.root / "copy")
    one.stop()
    one.node(1).wipe()
    one.json("restore", one.root / "copy")

    assert subscriber(one, "t")["pruning"] == "safe"
    assert subscriber(one, "short")["pruning"] == "overtaken"
    shell(one.root, "paxledger subscribe short --subscriber s", REFUSED)
    read = f"paxledger subscribe t --timeout {scaled(1)}s"
    assert lines(one, f"{read} --subscriber s --limit 2") == ["2", "3"]
    shell(one.root, f"{read} --since 0", REFUSED)
    # A plain backup leaves out the message that was finished.
    assert lines(one, f"{read} --since all --limit 2") == ["2", "3"]
    one.json("topic", "t", "--rewind-subscriber", "s")
    assert lines(one, f"{read} --subscriber s --limit 2") == ["2", "3"]
    waiting = start(one, "request", "r", "--reply-to", request)
    shell(one.root, "paxledger work r --group g --reply --idle 100ms -- cat")
    assert end(waiting) == (0, "x\n")


@pytest.mark.long
def test_subscribers_and_replies_work_at_the_data_limit(make_cluster, start):
    cluster = make_cluster(1, settings="limits: {data_bytes: 4MiB}\n").start()
    shell(cluster.root, "paxledger topic r --add-subscriber s && paxledger topic r --add-group g")
    small, large = (cluster.json("publish", "r", size)["revision"] for size in (1, 1_000_000))
    with paxledger.Client(cluster.config) as db:
        for size in (100_000, 1000, 1):
            with pytest.raises(paxledger.TooLarge):
                for number in range(10_000):
                    db.put(f"fill/{size}/{number}", bytes(size))
        assert lines(cluster, "paxledger subscribe r --subscriber s --limit 2") == ["1", "1000000"]
        assert subscriber(cluster, "r")["lag"] == 0

        command = ("bash", "-c", 'echo ran >> runs; size=$(cat); yes | head -c "$size"')
        start(cluster, "work", "r", "--group", "g", "--reply", "--", *command)
        assert cluster.json("request", "r", "--reply-to", small)["value"] == "y"
    answer = cluster.command("request", "r", "--reply-to", large, "-o", "json")
    assert len(json.loads(answer.stdout)["value"]) == 1_000_000
    assert (cluster.root / "runs").read_text() == "ran\n" * 2


def test_lines_and_standard_input_may_be_large_messages(one):
    large = "head -c 3000000 /dev/zero | tr '\\0' x"
    shell(one.root, f"(seq 9000; {large}; echo; echo last) | paxledger publish t --lines")
    shell(one.root, f"{large} | paxledger publish t -")
    expected = [*map(str, range(1, 9001)), "x" * 3_000_000, "last", "x" * 3_000_000]
    assert lines(one, "paxledger subscribe t --limit 9003") == expected
    said = shell(one.root, f"{large} | paxledger publish t - --delay 1s", REFUSED).stderr
    assert "without a delay" in said


def test_a_count_asks_before_it_deletes_jobs_and_the_default_comes_back(one):
    shell(one.root, "paxledger topic t --add-group g && seq 100 | paxledger publish t --lines")
    with paxledger.Client(one.config) as db, db.topic("t").subscribe("g") as member:
        member.ack(member.fetch(20, timeout=scaled(20))[:5])  # It holds the other 15 as a range.
        assert "deletes 85 messages" in one.command("topic", "t", "--keep", 10, "-o", "json").stdout
    assert one.json("topic", "t")["is_default"]
    limited = one.json("topic", "t", "--keep", 10, "--yes")
    assert (limited["is_default"], limited["messages"], limited["lost"]) == (False, 10, 85)
    said = one.command("topic", "t", "--keep-default").stdout
    assert "(the default)" in said and "has deleted 85 messages" in said
