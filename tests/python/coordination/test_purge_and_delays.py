"""Purging a topic, and listing, cancelling and restoring its delayed messages."""

import pytest
from coordination_fixtures import SOON, as_user, connect, with_async

import paxledger
from waiting import wait_until

DAY = 86400


@pytest.mark.quick
def test_a_purge_counts_what_it_deletes_and_spares_held_and_dead_messages(db):
    jobs = db.topic("jobs")
    assert jobs.purge() == 0 and not db.topics()
    jobs.publish_many(map(str, range(2100)))
    jobs.publish_many(["later"] * 1100, delay=DAY)
    with jobs.subscribe("workers") as subscription:
        held, dead, retried = subscription.fetch(3, timeout=SOON)
        dead.reject("bad")
        retried.release(delay=DAY)
        assert jobs.purge() == 2100 + 1100 - 2
        held.ack()
        assert [each.value for each in jobs.dead("workers")] == [b"1"]
        jobs.publish("next")
        assert subscription.next(timeout=SOON).value == b"next"


def test_delayed_messages_are_listed_by_time_and_cancelled_once(db):
    mail = db.topic("mail", codec="json")
    last = mail.publish("last", delay=3 * DAY)
    mail.publish_many(range(3100), delay=DAY)
    listed = list(mail.delayed())
    assert [each.value for each in listed] == [*range(3100), "last"]
    assert [round(listed[at].due_in / DAY, 1) for at in (0, -1)] == [1, 3]
    assert listed[-1].revision == last
    assert [mail.cancel(each) for each in (last, listed[0]) * 2] == [True, True, False, False]
    assert db.topics()["mail"].delayed == 3099
    with pytest.raises(TypeError):
        mail.cancel("last")


def test_a_message_is_either_cancelled_or_delivered(db):
    async def main(adb):
        mail = adb.topic("mail", codec="json")
        await mail.publish_many(range(100), delay=0.1)
        cancelled = [each.value async for each in mail.delayed() if await mail.cancel(each)]
        async with mail.subscribe() as subscription:
            delivered = [(await subscription.next()).value for _ in range(100 - len(cancelled))]
        assert sorted(cancelled + delivered) == list(range(100))
        assert await mail.purge() == len(delivered)

    with_async(db, main)


def test_a_purge_of_some_numbers_leaves_all_other_messages(db, serving):
    jobs = db.topic("jobs")
    jobs.add_group("workers")
    first, second, third, fourth = (jobs.publish(value) for value in "abcd")
    jobs.publish("later", delay=DAY)
    purge = ("topic", "jobs", "--purge", "--yes")
    for wrong in (["--last", third], ["--first", third, "--last", second]):
        assert serving.command(*purge, *wrong).returncode == 2
    assert serving.json(*purge, "--first", second, "--last", third) == {"purged": 2}
    with jobs.subscribe("workers") as member:
        assert [each.revision for each in member.fetch(4, timeout=SOON)] == [first, fourth]
    assert db.topics()["jobs"].delayed == 1


def test_the_command_line_lists_cancels_and_purges(db, serving):
    first = db.topic("mail").publish("red \x1b[31m", delay=DAY)
    db.topic("mail").publish("second", delay=2 * DAY)
    table = serving.command("topic", "mail", "--delayed").stdout
    assert "second" in table and "\x1b" not in table
    assert serving.json("topic", "mail", "--delayed", "--limit", 1)["revision"] == first
    assert serving.json("topic", "mail", "--cancel", first) == {"cancelled": first}
    assert "no delayed message" in serving.command("topic", "mail", "--cancel", first).stderr
    for narrowing in (["--delayed"], ["--limit", 1], ["--message", 1], ["--dead", "workers"]):
        assert serving.command("topic", "mail", "--purge", "--yes", *narrowing).returncode == 2
    assert serving.command("topic", "mail", "--purge", "-o", "json").returncode == 2
    assert serving.json("topic", "mail", "--purge", "--dry-run") == {"would_purge": 1}
    for options in ([], ["--delayed"], ["--purge", "--yes"]):
        typo = serving.command("topic", "mial", *options)
        assert "there is no topic mial" in typo.stderr and typo.returncode == 1
    assert serving.json("topic", "mail", "--purge", "--yes") == {"purged": 1}
    assert "edit mail: purge" in serving.command("log").stdout


def test_a_user_needs_the_right_to_write_the_topic(make_cluster):
    cluster = make_cluster(1, with_keys=True).start()
    with (
        as_user(cluster, "app", "--role", "write", "--prefix", "app/") as app,
        as_user(cluster, "viewer", "--role", "read", "--prefix", "app/") as viewer,
    ):
        app.topic("app/mail").publish_many(["a", "b"], delay=DAY)
        seen = viewer.topic("app/mail")
        first, _ = seen.delayed()
        assert round(first.due_in / DAY, 1) == 1
        for call in seen.purge, lambda: seen.cancel(first), app.topic("mail").purge:
            with pytest.raises(paxledger.Unauthorized):
                call()
        assert app.topic("app/mail").cancel(first) and app.topic("app/mail").purge() == 1


@pytest.mark.parametrize("history", [[], ["--history"]])
@pytest.mark.quick
def test_a_restore_gives_the_timer_only_the_time_that_it_had_left(make_cluster, history):
    old = make_cluster(1).start()
    with connect(old) as db:
        mail = db.topic("mail")
        mail.publish("reminder", delay=DAY)
        wait_until("it has waited", lambda: next(mail.delayed()).due_in < DAY - 0.5)
        db.put("moment", "")
    old.json("backup", old.root / "saved", *history)
    new = make_cluster(1)
    new.json("restore", old.root / "saved")
    with connect(new) as db:
        (timer,) = db.leases()
        assert DAY - 3600 < timer.ttl < DAY - 0.4
