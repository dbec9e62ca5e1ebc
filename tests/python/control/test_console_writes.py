"""The page of the console writes only what was asked."""

import pytest
from console_browser import browser, button, cluster, console, db, open_page, page
from playwright.sync_api import Page, expect

from cluster import Cluster
from waiting import scaled

__all__ = ["browser", "cluster", "console", "db", "open_page", "page"]  # fixtures
pytestmark = pytest.mark.long

ONE_NODE = pytest.mark.parametrize("cluster", [1], indirect=True)


def answer(page):
    return page.locator(".data output")


def fill(page, key, value):
    page.get_by_label("Key").fill(key)
    page.get_by_label("Value").fill(value)


def stage(page, key, value):
    fill(page, key, value)
    button(page, "Put").click()
    expect(answer(page)).to_have_text(f"Put of {key} waits for the commit")


def test_keys_are_written_compared_and_deleted(cluster: Cluster, page: Page) -> None:
    client = cluster.client()
    page.get_by_label("Key").fill("zoe")
    page.get_by_label("Value").fill("1")
    button(page, "Put").click()
    expect(answer(page)).to_contain_text("zoe written")
    assert client.get(b"zoe").value == b"1"
    client.put(b"zoe", b"theirs")
    page.get_by_label("Value").fill("mine")
    button(page, "Put").click()
    expect(answer(page)).to_contain_text("Not done: zoe is now “theirs”")
    assert client.get(b"zoe").value == b"theirs"
    button(page, "Put").click()
    expect(answer(page)).to_contain_text("zoe written")
    assert client.get(b"zoe").value == b"mine"
    button(page, "Delete").click()
    expect(answer(page)).to_have_text("zoe deleted")
    assert b"zoe" not in client.scan()


@ONE_NODE
def test_enter_in_the_search_field_opens_the_key(db, page):
    db.put("cfg/other", "other")
    revision = db.put("cfg/db", "important")
    for key, value in (("cfg/db", "important"), ("cfg/other", "other"), ("cfg/none", "")):
        page.get_by_label("Key").fill(key)
        page.keyboard.press("Enter")
        expect(answer(page)).to_contain_text(key)
        expect(page.get_by_label("Value")).to_have_value(value)
    assert db.put("next", "") == revision + 1


@ONE_NODE
def test_a_put_asks_before_it_replaces_a_value_that_was_not_opened(db, page):
    db.put("cfg/db", "important")
    fill(page, "cfg/db", "")
    button(page, "Put").dblclick()
    expect(answer(page)).to_have_text("cfg/db has the value “important”.")
    assert db.get("cfg/db") == "important"
    page.get_by_label("Value").fill("new")
    expect(button(page, "Put anyway")).to_be_hidden()  # It was about another value.
    button(page, "Put").click()
    button(page, "Put anyway").click()
    expect(answer(page)).to_contain_text("cfg/db written")
    assert db.get("cfg/db") == "new"


@ONE_NODE
def test_what_looks_hexadecimal_is_text_unless_hex_is_pressed(cluster, page):
    client = cluster.client()
    for text in ("0xff00aa", "0x41"):
        fill(page, text, text)
        button(page, "Put").click()
        expect(answer(page)).to_contain_text(f"{text} written")
        assert client.get(text.encode()).value == text.encode()
    button(page, "hex").last.click()
    page.get_by_label("Value").fill("0xf")
    button(page, "Put").click()
    expect(answer(page)).to_contain_text("not hexadecimal")
    page.get_by_label("Value").fill("0xFF00")
    button(page, "Put").click()
    expect(answer(page)).to_contain_text("0x41 written")
    assert client.get(b"0x41").value == b"\xff\0"


@ONE_NODE
def test_a_transaction_with_a_conflict_writes_nothing_and_stays_open(db, page):
    db.put("acct/a", "1")
    button(page, "Transaction").click()
    stage(page, "acct/a", "5")
    stage(page, "acct/b", "6")
    db.put("acct/a", "theirs")
    stage(page, "acct/a", "7")
    button(page, "Commit 2").click()
    failure = page.locator(".staged [role=alert]")
    expect(failure).to_contain_text("Nothing was written: acct/a is now “theirs”.")
    expect(page.locator(".staged li")).to_have_text(["acct/a: “1” → “7”", "acct/b: new → “6”"])
    assert db.get("acct/a") == "theirs" and "acct/b" not in db

    stage(page, "acct/a", "8")
    button(page, "Commit 2").click()
    expect(answer(page)).to_contain_text("2 writes committed")
    assert (db.get("acct/a"), db.get("acct/b")) == ("8", "6")


def test_a_transaction_without_a_majority_keeps_its_writes_and_its_error(cluster, db, page):
    button(page, "Transaction").click()
    stage(page, "acct/a", "5")
    for node in (1, 2):
        cluster.json("fault", "kill", node)
    button(page, "Commit 1").click()
    failure = page.locator(".staged [role=alert]")
    expect(failure).to_contain_text("acct/a is not confirmed", timeout=scaled(60) * 1000)
    cluster.json("fault", "heal")
    db.put("acct/other", "v")
    page.get_by_label("Key").fill("acct/o")
    expect(button(page, "acct/other")).to_be_visible()
    expect(failure).to_contain_text("acct/a is not confirmed")
    expect(page.locator(".staged li")).to_have_text(["acct/a: new → “5”"])


@ONE_NODE
def test_a_value_that_is_too_long_to_show_is_not_replaced(db, page):
    revision = db.put("long", "x" * 20_000)
    button(page, "long").click()
    expect(answer(page)).to_have_text("long has 20,000 bytes: too long to edit")
    expect(button(page, "Put")).to_be_disabled()
    page.get_by_label("Value").press("Enter")
    fill(page, "long", "typed")
    button(page, "Put").click()
    expect(answer(page)).to_have_class("error")
    assert db.put("next", "") == revision + 1


@ONE_NODE
def test_deleting_a_dead_letter_asks_first(db, page):
    jobs = db.topic("jobs")
    jobs.publish("job")
    with jobs.subscribe("workers") as worker:
        message = worker.next(scaled(20))
        message.reject("no")
    page.get_by_label("Key").fill(f"jobs#topic/group/workers#dead/{message.revision:020}")
    button(page, "Delete").click()
    expect(answer(page)).to_contain_text("is part of a topic, and no undo takes this back")
    assert jobs.groups()["workers"].dead == 1
    button(page, "Delete anyway").click()
    expect(answer(page)).to_contain_text("deleted")
    assert jobs.groups()["workers"].dead == 0


@ONE_NODE
def test_a_put_asks_before_it_makes_an_expiring_key_permanent(cluster, db, page):
    db.put("code", "1234", ttl=3600)
    button(page, "code").click()
    expect(page.get_by_label("Value")).to_have_value("1234")
    button(page, "Put").click()
    expect(answer(page)).to_have_text("code would lose its lease, and never expire.")
    assert "lease" in cluster.json("get", "code")
