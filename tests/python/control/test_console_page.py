"""The page of the web console in a real browser. test_console.py tests its server."""

from __future__ import annotations

import math
import os
import re
import shutil
import signal
import time
from collections import deque
from concurrent.futures import ThreadPoolExecutor
from itertools import pairwise
from typing import Any

import pytest
from console_browser import LAPTOP, OpenPage, browser, button, cluster, console, db, open_page, page
from playwright.sync_api import Locator, Page, Route, expect

import paxledger
from cluster import Cluster
from cluster_fixtures import MakeCluster
from console import Console, OpenConsole, run_copied
from paxledger import op, sim
from paxledger.cluster.widget import WorldWidget
from stored_objects import PASSWORD, SYSTEM, application, under
from supervised import kill_supervisors
from waiting import scaled, wait_until
from zeromq_probe import publish

__all__ = ["browser", "cluster", "console", "db", "open_page", "page"]  # fixtures
pytestmark = pytest.mark.long


def wait_faults(cluster: Cluster, **expected: object) -> None:
    """Waits until `paxledger fault list` says so. Links are given as {(from, to): fault}."""

    def same() -> bool:
        faults = cluster.json("fault", "list")
        given = [(link.pop("from"), link.pop("to"), link) for link in faults["links"]]
        changed = {(a, b): {k: v for k, v in link.items() if v} for a, b, link in given}
        return expected.items() <= {**faults, "links": changed}.items()

    wait_until(f"faults are {expected}", same)


def node(page: Page, identity: int) -> Locator:
    return page.get_by_label(f"Node {identity}", exact=True)


def choose(page: Page, label: str, item: str) -> None:
    """Clicks a node or link, and an item of its menu."""
    page.get_by_label(label, exact=True).locator(".number, .area").click()
    button(page.locator(".menu"), item).click()


def open_block(page: Page, key: str) -> Locator:
    """Opens the block of the key's newest change."""
    page.get_by_label("Key").fill(key)
    return open_newest_block(page)


def open_newest_block(page: Page) -> Locator:
    button(page, "History").click()
    page.locator(".data").get_by_role("button", name=re.compile("^block ")).first.click()
    expect(page.locator(".verdict")).to_contain_text("it is the same")
    detail = page.locator(".detail")
    places = [field.bounding_box() or {} for field in detail.locator("dd").all()]
    assert all(above["y"] + above["height"] <= below["y"] for above, below in pairwise(places))
    return detail


def open_coordination(page: Page) -> Locator:
    button(page, "Locks, topics, leases").click()
    return page.locator(".coordination")


def test_the_menu_of_a_node(cluster: Cluster, page: Page) -> None:
    cut = {link: {"block": True} for link in ((1, 2), (2, 1), (2, 3), (3, 2))}
    for item, faults, shown in (
        ("Pause", {"paused": [2]}, "Paused"),
        ("Resume", {"paused": []}, "Follower|Leader"),
        ("Kill", {"killed": [2]}, "Killed"),
        ("Start", {"killed": []}, "Follower|Leader"),
        ("Isolate", {"links": cut}, "no "),
        ("Heal its links", {"links": {}}, "Follower|Leader"),
    ):
        choose(page, "Node 2", item)
        wait_faults(cluster, **faults)
        # A menu offers what fits the picture. "No leader" may be left from the node's start.
        expect(page.locator(".link.cut")).to_have_count(2 if item == "Isolate" else 0)
        expect(node(page, 2)).to_contain_text(re.compile(shown))
    before = cluster.daemons()
    choose(page, "Node 2", "Restart")
    wait_until("another process", lambda: cluster.daemons().get(2, before[2]) != before[2])


def test_a_node_that_does_not_vote(page: Page) -> None:
    log = page.locator(".log")
    choose(page, "Node 3", "Remove from the voters")
    expect(node(page, 3)).to_contain_text("Sparedoes not vote")
    expect(log).to_contain_text("Node 3 no longer votes.")
    expect(page.locator("h1")).to_contain_text("2 nodes and 1 spare")
    choose(page, "Node 3", "Add to the voters")
    expect(node(page, 3)).to_contain_text("Follower")
    expect(log).to_contain_text("Node 3 votes.")


def test_a_follower_is_made_the_leader(cluster: Cluster, page: Page) -> None:
    follower = cluster.others(cluster.leader())[0]
    expect(node(page, follower.id)).to_contain_text("Follower")
    choose(page, f"Node {follower.id}", "Make it the leader")
    expect(node(page, follower.id)).to_contain_text("Leader")
    assert cluster.leader() is follower


def test_the_menu_of_a_link(cluster: Cluster, page: Page) -> None:
    there, back = (1, 3), (3, 1)
    large = {"drop_large": 1, "above_bytes": 1400}
    for item, links, fault, shown in (
        ("Cut", (there, back), {"block": True}, ""),
        ("Cut 1 → 3", (there,), {"block": True}, "3 → 1 only"),
        ("Cut 3 → 1", (back,), {"block": True}, "1 → 3 only"),
        ("Delay by 200 ms", (there, back), {"delay_ms": 200}, "delay 200 ms"),
        ("Drop 30 %", (there, back), {"drop": 0.3}, "drop 30 %"),
        ("Drop above 1400 B", (there, back), large, "drop > 1400 B"),
    ):
        choose(page, "Link 1 to 3", item)
        wait_faults(cluster, links=dict.fromkeys(links, fault))
        expect(page.locator(".link:is(.cut, .slow)")).to_have_text(shown)
        choose(page, "Link 1 to 3", "Heal")
        wait_faults(cluster, links={})


def test_a_line_cuts_the_links_that_it_crosses(cluster: Cluster, page: Page) -> None:
    assert (line := page.get_by_label("Link 2 to 3").locator(".wire").bounding_box())
    page.mouse.move(line["x"], line["y"] - 150)
    page.mouse.down()
    page.mouse.move(line["x"] + line["width"], line["y"] - 150, steps=5)
    page.mouse.up()
    wait_faults(cluster, links=dict.fromkeys([(1, 2), (2, 1), (1, 3), (3, 1)], {"block": True}))
    expect(page.locator("h1")).to_have_text("Node 1 is cut off.")


def test_heal_everything(cluster: Cluster, page: Page) -> None:
    for fault in (("cut", 1, 2), ("pause", 2), ("kill", 3)):
        assert cluster.command("fault", *fault).returncode == 0
    expect(page.locator("h1")).to_have_text("No majority: writes wait.")
    button(page, "Heal everything").click()
    wait_faults(cluster, links={}, paused=[], killed=[])
    expect(page.locator("h1")).to_contain_text("3 nodes, node")
    expect(button(page, "Heal everything")).to_be_hidden()


def test_the_demo_workload(cluster: Cluster, page: Page) -> None:
    rate, switch = page.locator(".chart b").first, page.get_by_role("switch")
    switch.check()
    wait_until("keys are written", lambda: len(cluster.client().scan(b"phone/")) > 5)
    expect(rate).to_have_text(re.compile("^[12].$"))
    switch.uncheck()
    expect(rate).to_have_text("0")


def test_a_laptop_counts_the_keys_and_reaches_all(
    cluster: Cluster, console: Console, open_page: OpenPage
) -> None:
    client, keys = cluster.client(), [f"key/{number:02}" for number in range(33)]
    for key in keys:
        assert client.put(key.encode(), b"v").ok
    page = open_page(console.url, viewport=LAPTOP)
    count, rows = page.locator(".data .count"), page.locator(".data td button")

    def expect_page(text: str, shown: list[str]) -> None:
        expect(count).to_have_text(text)
        expect(rows).to_have_text(shown)
        for place in (count, *rows.all()):
            expect(place).to_be_in_viewport(ratio=0.99)

    expect_page("1–16 of 33 keys", keys[:16])
    assert page.evaluate("document.body.scrollHeight") <= LAPTOP["height"]
    expect(button(page, "Previous page")).to_be_disabled()
    button(page, "Next page").click()
    expect_page("17–32 of 33 keys", keys[16:32])
    button(page, "Next page").click()
    expect_page("33–33 of 33 keys", keys[32:])
    expect(button(page, "Next page")).to_be_disabled()
    assert cluster.command("delete", keys.pop()).returncode == 0
    expect_page("17–32 of 32 keys", keys[16:])
    button(page, "Previous page").click()
    expect_page("1–16 of 32 keys", keys[:16])
    button(page, "Show more").click()
    expect_page("1–21 of 32 keys", keys[:21])
    button(page, "Show fewer").click()
    page.get_by_label("Key").fill("key/03")
    expect_page("1 key found", ["key/03"])


def test_more_keys_than_one_scan_gives_are_counted(cluster: Cluster, page: Page) -> None:
    client, count = cluster.client(), page.locator(".data .count")
    for number in range(1100):
        assert client.put(b"%04d" % number, b"").ok
    expect(count).to_have_text(re.compile(r"^1–\d\d of 1,100 keys$"))
    assert client.put(b"0x", b"").ok
    page.get_by_label("Key").fill("0")
    expect(count).to_have_text(re.compile(r"^1–\d\d of 1,001 keys found$"))


@pytest.mark.parametrize("fault", ["Kill", "Pause", "Isolate"])
def test_a_laptop_shows_a_failover(console: Console, open_page: OpenPage, fault: str) -> None:
    page = open_page(console.url, viewport=LAPTOP)
    page.get_by_role("switch").check()
    expect(page.locator(".chart b").first).to_have_text(re.compile("^[12].$"))
    old = page.locator(".leader").get_attribute("data-id")
    choose(page, f"Node {old}", fault)
    expect(page.locator("text.failover")).to_have_text(re.compile(rf"failover {old} → \d"))
    if fault != "Kill":
        expect(page.locator(".peak")).to_contain_text("slowest write")
    for shown in ("30 s", "2 min"):
        page.get_by_label("Time shown").select_option(label=shown)
        expect(page.locator(".chart svg")).to_contain_text(f"{shown} ago")
        band = page.evaluate("document.querySelector('rect.failover').getBoundingClientRect()")
        assert band["width"] >= 15.9 and band["height"] > 100


def test_ballots_have_one_notation(cluster: Cluster, page: Page) -> None:
    cluster.client().put(b"a", b"1")
    open_block(page, "a")
    ballots = re.findall(r"ballot (\d[\d.]*\d)", page.locator("main").inner_text())
    assert ballots and all(ballot.count(".") == 2 for ballot in ballots)
    _, number, leader = cluster.node(1).status()["ballot"].split(".")
    expect(page.locator(".proposer")).to_have_text(f"node {leader}, in round {number}")


def test_a_key_is_verified_against_a_checkpoint(cluster: Cluster, page: Page) -> None:
    client, proof = cluster.client(), page.locator(".proof")
    for name in (b"alice", b"alina", b"bob", b"carol"):
        assert client.put(name, b"<b>555").ok
    for key, shown in (("alice", "is “<b>555”, revision 1"), ("ali", "does not exist")):
        page.get_by_label("Key").fill(key)
        button(page, "Verify").click()
        expect(proof.locator("h3")).to_have_text(f"{key} {shown}")
        expect(proof.locator("pre")).to_contain_text("— node-")
        page.keyboard.press("Escape")
    expect(proof.locator("td").last).to_have_text(proof.locator("p code").text_content() or "?")
    page.get_by_role("button", name=re.compile(r"Checkpoint \d+, signed by \d, \d")).click()

    def is_shown() -> bool:
        state = (cluster.node(1).status()["checkpoint"] or {}).get("state", "")
        return page.locator(".checkpoints code:visible").all_inner_texts() == [state[:8]] * 3

    wait_until("the page shows the checkpoint of every node", is_shown)


def test_hostile_keys_and_values_are_text(cluster: Cluster, page: Page) -> None:
    client, answer = cluster.client(), page.locator(".data output")
    for key, value, key_text, value_text in (
        (b"<img src=x>", b"<script>alert(1)</script>", "<img src=x>", "<script>alert(1)</script>"),
        (b"a\0\x1b[2J", b"\0\r\n\x1b[2J", "0x61001b5b324a", "0x000d0a1b5b324a"),
        (b"\xff\n", "\u202elive".encode(), "0xff0a", "0xe280ae6c697665"),
        (b"0xff", b"0x41", "0xff", "0x41"),
    ):
        assert client.put(key, value).ok
        page.get_by_label("Key").fill("")
        button(page.locator(".data"), key_text).click()
        expect(answer).to_contain_text(f"{key_text}, revision")
        expect(page.get_by_label("Value")).to_have_value(value_text)
        button(page, "Put").click()
        expect(answer).to_contain_text("written")
        assert client.get(key).value == value
        expect(open_newest_block(page).locator("li")).to_contain_text(value_text)
        button(page, "Back to the keys").click()
    expect(page.locator("main").locator("img, script")).to_have_count(0)


def test_the_browser_computes_hashes_and_shows_a_forgery(cluster: Cluster, page: Page) -> None:
    for key in "abcd":
        cluster.client().put(key.encode(), b"1")
    detail, forged = open_block(page, "b"), page.locator(".chain > ol > .forged")
    hashes = {str(each["height"]): each["hash"][:8] for each in cluster.json("log")["blocks"]}

    def differing() -> int:
        shown = [text.split() for text in page.locator(".chain > ol button").all_inner_texts()]
        return sum(hashes[words[0]] != words[-1] for words in shown)

    assert differing() == 0
    button(detail, "Tamper with a copy").click()
    expect(forged).to_have_count(5)
    assert differing() == 5
    assert cluster.client().get(b"b").value == b"1"
    button(detail, "Restore").click()
    expect(forged).to_have_count(0)


def test_a_key_shows_its_versions_and_their_difference(cluster: Cluster, page: Page) -> None:
    for value in ('{"a":1,"b":"<i>"}', '{"a":1,"b":"<b>"}'):
        cluster.json("put", "config", value)
    cluster.json("put", "config", "666", "--if-revision", 1, code=3)
    button(page, "Transaction").click()
    for key in ("other", "config"):
        page.get_by_label("Key").fill(key)
        page.get_by_label("Value").fill('{"a":2,"b":"<b>"}')
        button(page, "Put").click()
    assert cluster.json("scan", "--count")["count"] == 1
    button(page, "Commit 2").click()
    expect(page.locator(".data output")).to_have_text("2 writes committed, revision 3")
    button(page, "History").click()
    expect(page.locator(".version")).to_have_count(3)
    changed = page.locator(".difference del, .difference ins")
    expect(changed).to_have_text(['\u2212 "a":1,', '+ "a":2,'])
    page.get_by_label("Compare revision 1").check()
    expect(changed).to_have_text(['\u2212 "b":"<i>"}', '+ "b":"<b>"}'])
    expect(open_block(page, "other")).to_contain_text("revision 3, 2 keys")


def test_a_long_difference_leaves_the_versions_in_sight(
    db: paxledger.Client, console: Console, open_page: OpenPage
) -> None:
    for word in ("old", "new"):
        db.put("config", "\n".join(f"{word} {number}" for number in range(100)))
    page = open_page(console.url, viewport=LAPTOP)
    page.get_by_label("Key").fill("config")
    button(page, "History").click()
    expect(page.locator(".difference del").first).to_be_in_viewport()
    for version in page.locator(".version").all():
        expect(version).to_be_in_viewport(ratio=0.99)


def test_keys_fold_by_prefix(db: paxledger.Client, console: Console, open_page: OpenPage) -> None:
    db.put_many({f"app/{kind}/{number}": "v" for kind in "ab" for number in range(20)})
    db.put("app/c/alone", "v")
    db.topic("app/jobs").publish("m")
    page = open_page(console.url, viewport=LAPTOP)
    rows = page.locator(".data td button")
    expect(rows).to_have_text(["▸ app/a/", "▸ app/b/", "app/c/alone", "▸ app/jobs#topic/"])
    expect(page.locator(".data .count")).to_have_text("43 keys")
    rows.last.click()
    expect(rows).to_have_text(
        [re.compile(rf"app/jobs#topic/{kind}/\d+") for kind in ("message", "time")]
    )


def test_the_slider_goes_back_and_the_undo_takes_only_what_it_showed(
    db: paxledger.Client, console: Console, open_page: OpenPage
) -> None:
    db.put("<b>timeout", "<i>5")
    page = open_page(console.url, viewport=LAPTOP)
    rows, plan = page.locator(".data td button"), page.locator(".plan")
    expect(rows).to_have_text(["<b>timeout"])
    page.get_by_label("Time", exact=True).fill("0")
    expect(page.locator(".data output")).to_have_text("The keys at revision 0")
    expect(rows).to_have_count(0)
    button(page, "Diff").click()
    expect(plan.locator(".row button > *, del")).to_have_text(
        ["delete", "<b>timeout", "\u2212 <i>5"]
    )
    db.put("<b>timeout", "6")
    db.put("unseen", "v")
    button(page, "Undo 1 change").click()
    expect(plan.get_by_role("alert")).to_contain_text("nothing was written")
    button(page, "Plan again").click()
    expect(plan.locator("del")).to_have_text("\u2212 6")
    assert db.count() == 2
    button(page, "Undo 1 change").click()
    expect(plan.get_by_role("status")).to_have_text("Undone: 1 key, revision 4.")
    assert db.count() == 1 and "unseen" in db


@pytest.mark.parametrize("cluster", [1], indirect=True)
def test_a_read_only_page_gives_the_command_for_the_ticked_rows(
    db: paxledger.Client, console: Console, open_page: OpenPage
) -> None:
    db.put_many({f"config/{number:03}": "old" for number in range(250)})
    time.sleep(6)  # A pause ends a burst.
    deletes = [op.delete(f"config/{number:03}") for number in range(1, 250)]
    db.commit(then=[*deletes, op.put("config/000", "<b>bad"), op.put("config/new", "v")])
    page = open_page(console.audience_url, viewport=LAPTOP)
    page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    button(page, "Changes and undo").click()
    page.locator(".activity .deleted").click()
    plan = page.locator(".plan")
    expect(plan).to_contain_text("brings back 249 keys, changes back 1 key and deletes 1 key.")
    expect(plan.locator("del, ins")).to_have_text(["\u2212 <b>bad", "+ old"])
    expect(plan.locator(".confirm")).to_have_count(0)
    expect(plan.locator(".row").nth(9)).to_be_in_viewport(ratio=0.99)
    assert page.evaluate("document.body.scrollHeight") <= LAPTOP["height"]

    page.get_by_label("All to delete").uncheck()
    button(plan, "Show more of the other 51").click()
    page.get_by_label("config/249").uncheck()
    expect(plan).to_contain_text("brings back 248 keys and changes back 1 key.")
    button(plan, "Copy").click()
    expect(button(plan, "Copied")).to_be_in_viewport(ratio=0.99)
    run_copied(page.evaluate("navigator.clipboard.readText()"))
    values = [db.get(f"config/{name}") for name in ("000", "248", "249", "new")]
    assert values == ["old", "old", None, "v"]


@pytest.mark.parametrize("cluster", [1], indirect=True)
def test_the_link_with_the_token_brings_a_namespace_back(
    cluster: Cluster, db: paxledger.Client, open_console: OpenConsole, open_page: OpenPage
) -> None:
    shop, client = under("/registry/", application("shop")), cluster.client()
    for key, value in (shop | under("/registry/", SYSTEM)).items():
        assert client.put(key.encode(), value).ok
    db.commit(then=[op.delete(key) for key in shop])
    page = open_page(open_console(cluster, "--allow-undo").undo_url, viewport=LAPTOP)
    page.get_by_label("Only this namespace").fill("shop")
    expect(page.locator(".bursts button b")).to_have_text(["namespace shop"] * 2)
    burst = page.locator(".bursts button", has_text="5 deleted")
    expect(burst).to_contain_text("namespace/shop, deployment.apps/web")
    burst.click()
    plan = page.locator(".plan")
    expect(plan.locator(".group")).to_have_text("Namespace shop")
    plan.get_by_title("secret/database").click()
    expect(plan.locator("article")).to_contain_text("password")
    expect(plan).not_to_contain_text(PASSWORD)
    expect(plan.locator("del")).to_have_count(0)
    plan.get_by_label("deployment.apps/web").uncheck()
    expect(plan.get_by_label("configmap/routes")).not_to_be_checked()
    expect(plan.get_by_label("Command")).to_contain_text("paxledger kube undelete -n shop")
    for scheme in ("light", "dark"):
        page.emulate_media(color_scheme=scheme)
        assert_readable(page)
    button(plan, "Undo 3 changes").click()
    expect(plan).to_contain_text("Undone: 3 objects", timeout=scaled(60) * 1000)
    assert [key.split("/")[-1] for key in shop if key not in db] == ["web", "routes"]

    button(page, "Cluster").click()
    expect(button(page, "Put")).to_have_count(0)
    page.get_by_role("cell", name="Secret shop/database").click()
    expect(page.locator(".data output")).to_contain_text("not shown")
    expect(page.get_by_label("Value")).to_have_value("")


@pytest.mark.parametrize("cluster", [1], indirect=True)
def test_a_plan_shows_its_advice_and_offers_the_next_plan(
    db: paxledger.Client, console: Console, open_page: OpenPage
) -> None:
    def advise(route: Route) -> None:
        if (route.request.post_data_json or {})["action"] != "plan":
            return route.fallback()
        plan = route.fetch().json() | {"notes": ["<b>Run:\n  a '<i>'\n  b"], "plan_again": True}
        for row in plan["rows"]:
            row["reason"] = "Or:\n  c"
        return route.fulfill(json=plan)

    db.put_many({f"a/{number}": "v" for number in range(50)})
    page = open_page(console.url, viewport=LAPTOP)
    page.route("**/command", advise)
    button(page, "Changes and undo").click()
    page.locator(".bursts button").click()
    expect(page.locator(".note code")).to_have_text(["a '<i>'", "b"])
    expect(page.locator(".note")).to_be_in_viewport(ratio=0.99)
    expect(page.locator(".advice code").first).to_have_text("c")
    button(page, "Undo 50 changes").click()
    button(page, "Plan again").click()
    expect(page.locator(".plan")).to_contain_text("There is nothing to undo.")


# Gives the widget the messages that Jupyter would, from the console's own server.
NOTEBOOK = """async () => {
  const {default: widget, connect} = await import("/console.js");
  const source = connect(), listeners = [];
  const emit = message => listeners.forEach(listener => listener(message));
  const send = async ({start, id, command}) => {
    if (start) source.subscribe(event => emit({event: JSON.stringify(event)}));
    if (command) emit({id, answer: await source.send(command)});
  };
  const el = document.createElement("div");
  document.body = document.createElement("body");
  document.body.append(el);
  widget.render({model: {on: (name, listener) => listeners.push(listener), send}, el});
}"""


@pytest.mark.parametrize("cluster", [1], indirect=True)
def test_the_widget_undoes_a_time_that_was_dragged_over(
    db: paxledger.Client, console: Console, open_page: OpenPage
) -> None:
    db.put_many({"a/1": "v", "b/1": "v"})
    page = open_page(console.url, viewport={"width": 950, "height": 768})
    page.evaluate(NOTEBOOK)
    button(page.locator(".compact"), "Changes and undo").click()
    expect(page.locator(".bursts button")).to_have_count(2)
    assert (chart := page.locator(".activity").bounding_box())
    page.mouse.move(chart["x"] + 100, chart["y"] + 20)
    page.mouse.down()
    page.mouse.move(chart["x"] + chart["width"] - 5, chart["y"] + 20, steps=3)
    page.mouse.up()
    button(page, "Undo 2 changes").click()
    expect(page.locator(".plan")).to_contain_text("Undone: 2 keys")
    assert db.count() == 0 and "#" not in page.url


@pytest.mark.parametrize("cluster", [1], indirect=True)  # a new leader would cause a scan
def test_the_keys_follow_by_watch(db: paxledger.Client, page: Page) -> None:
    sent: list[Any] = []
    page.on("request", lambda request: sent.append(request.post_data_json or {}))
    rows = page.locator(".data td button")

    def await_polls(number: int) -> None:
        for _ in range(number):
            page.wait_for_event("request", lambda request: '"after":' in (request.post_data or ""))

    page.get_by_label("Key").fill("a/")
    db.put("a/1", "v")
    expect(rows).to_have_text(["a/1"])
    await_polls(2)
    rows.click()  # a clicked row does not stop the list
    sent.clear()
    db.put("other", "v")
    await_polls(2)
    assert "scan" not in [command.get("action") for command in sent]
    db.commit(then=[op.delete("a/1"), op.put("a/2", "v")])
    expect(rows).to_have_text(["a/2"])


def test_nodes_without_watches_and_leases(
    db: paxledger.Client, console: Console, open_page: OpenPage
) -> None:
    def refuse(route: Route) -> None:
        if (route.request.post_data_json or {})["action"] in ("changes", "coordination"):
            route.fulfill(json={"error": "unknown request"})
        else:
            route.fallback()

    page = open_page("about:blank")
    page.route("**/command", refuse)
    page.goto(console.url)
    for keys in ("a", "ab"):
        db.put(keys[-1], "v")
        expect(page.locator(".data td button")).to_have_text(list(keys))
    expect(open_coordination(page).get_by_role("alert")).to_have_text("unknown request")


def test_a_lease_runs_down_and_is_revoked(db: paxledger.Client, page: Page) -> None:
    sheet = open_coordination(page)
    expect(sheet.get_by_text("There are no leases.")).to_be_visible()
    lease, other = db.grant(100), db.grant(3 * 86400)
    db.commit(then=[op.put(f"<i>{number}", "v", lease=lease) for number in range(5)])
    first, second = (sheet.locator(".leases tbody tr").nth(index) for index in range(2))
    expect(first).to_contain_text(f"{lease}<i>0, <i>1, <i>2, 2 more")
    expect(first).to_contain_text(re.compile(r"\D\d\d\.\d s of 100 s"))
    expect(first).not_to_have_text(first.text_content() or "")
    expect(second).to_contain_text("3.0 d of 3 d")
    button(first, "Revoke").click()
    assert db.count() == 5
    button(first, "Confirm").click()
    expect(sheet.locator(".leases td:first-child")).to_have_text([str(other)])
    assert db.count() == 0


def test_locks_show_who_holds_and_who_waits(db: paxledger.Client, page: Page) -> None:
    election, cells = db.election("<b>job", ttl=600), open_coordination(page).locator(".locks td")
    first, second = election.lead("<img src=x>"), election.lead("web-2")
    with ThreadPoolExecutor() as pool, first:
        acquired = pool.submit(second.acquire, scaled(60))
        expect(cells).to_have_text(["<b>job", "<img src=x>", str(first.token), "web-2"])
    assert acquired.result()
    expect(cells).to_have_text(["<b>job", "web-2", str(second.token), "nobody"])
    second.release()
    expect(page.get_by_text("Nobody holds a lock.")).to_be_visible()


def test_entries_and_subscribers_are_text_and_a_dead_front_is_the_headline(
    make_cluster: MakeCluster, open_console: OpenConsole, open_page: OpenPage
) -> None:
    cluster = make_cluster(1)
    address = f"tcp://127.0.0.1:{cluster.take_port()}"
    entry = f'{{topic: "<b>t", bind: {address}, subscriber: "<img src=x>"}}'
    cluster.config.write_text(cluster.config.read_text() + f"history: 7d\nzeromq: [{entry}]\n")
    cluster.json("up")
    publish(address, b"hello")
    page = open_page(open_console(cluster).url)
    sheet = open_coordination(page)
    expect(sheet.locator(".zeromq td")).to_contain_text([address, "<b>t", "<img src=x>", "1"])
    expect(sheet.locator(".subscribers td")).to_contain_text(["<b>t", "<img src=x>", "1"])
    cluster.json("fault", "kill", "zeromq")
    expect(page.locator(".status")).to_contain_text("the ZeroMQ front is stopped")
    expect(sheet.locator(".zeromq")).to_be_hidden()


def test_topics_show_their_groups(db: paxledger.Client, page: Page) -> None:
    orders, sheet = db.topic("orders"), open_coordination(page)
    for topic in (orders, orders, orders, db.topic("<b>news")):
        topic.publish("v")
    with orders.subscribe("billing", ttl=600) as billing, orders.subscribe("<i>mail"):
        message, cells = next(billing), sheet.locator(".topics td")
        age = re.compile(r"\d")
        groups = ["orders", "3", "<i>mail", "3", "0", "0", "0", age, "", "", "billing", "2"]
        expect(cells).to_have_text(["<b>news", "1", *[""] * 6, *groups, "1", "0", "0", age])
        message.reject("no")
        sheet.get_by_label("Prefix").fill("ord")
        expect(cells).to_have_text([*groups, "0", "0", "1", age])


def test_a_key_with_a_lease_is_shown_and_verified(db: paxledger.Client, page: Page) -> None:
    lease, proof = db.grant(600), page.locator(".proof")
    db.put("held", "v", lease=lease)
    page.get_by_role("cell", name=f"lease {lease} · 1").click()
    expect(page.locator(".data output")).to_have_text(f"held, revision 1, lease {lease}")
    button(page, "Verify").click()
    expect(proof).to_contain_text(f"held is “v”, revision 1It has lease {lease}.")
    page.keyboard.press("Escape")
    page.get_by_label("Key").fill("hel")  # its proof has only the hash of the lease and the value
    button(page, "Verify").click()
    expect(proof.locator("h3")).to_have_text("hel does not exist")


def test_blocks_and_the_history_tell_of_leases(db: paxledger.Client, page: Page) -> None:
    lease = db.grant(600)
    db.renew(lease)
    puts = [op.put("a", "v", lease=lease, numbered=True), op.put("code", "4711", ttl=0.1)]
    db.commit(when=[op.lease("a") == 0], then=puts)
    db.revoke(lease)
    wait_until("the key expires", lambda: "code" not in db)
    detail = open_block(page, "code")
    expect(detail).to_contain_text("expire lease")
    expect(page.locator(".version td:nth-child(2)")).to_have_text(["expired", "4711"])
    texts: dict[str, str | re.Pattern[str]] = {
        "grant_lease": "grant a lease for 600000 ms",
        "renew_leases": f"renew lease {lease}",
        "transaction": re.compile(rf'lease.* a<revision> "v" with lease {lease}.* for 100 ms'),
        "revoke_lease": f"revoke lease {lease}",
    }
    button(page, "Close block").click()
    heights = {each.kind: block.height for block in db.chain() for each in block.operations}
    for kind, text in texts.items():
        page.locator(".chain > ol b").get_by_text(str(heights[kind]), exact=True).click()
        expect(detail).to_contain_text(text)


def test_the_console_starts_anew(
    cluster: Cluster, console: Console, open_console: OpenConsole, page: Page
) -> None:
    notice = page.get_by_text("The console does not answer. Trying again")
    console.close()
    expect(notice).to_be_visible()
    cluster.command("fault", "kill", 3)
    open_console(cluster, port=console.port)
    expect(notice).to_be_hidden()
    expect(node(page, 3)).to_contain_text("Killed")


def test_the_cluster_ends_and_begins_anew(cluster: Cluster, page: Page) -> None:
    headline, stopped, client = page.locator("h1"), page.locator(".stopped"), cluster.client()
    for key in (b"a", b"b", b"c"):
        client.put(key, b"old")
    expect(page.locator(".chain > ol button")).to_have_count(5)
    cluster.command("down")
    expect(stopped).to_have_count(3)
    expect(headline).to_have_text("No majority: writes wait.")
    shutil.rmtree(cluster.data_dir)
    cluster.command("up", "--new")
    expect(headline).to_contain_text("3 nodes, node")
    cluster.client().put(b"a", b"new")
    expect(open_block(page, "a")).to_contain_text("put a new")
    kill_supervisors(cluster.data_dir)
    for process in cluster.daemons().values():
        os.kill(process, signal.SIGKILL)
    expect(stopped).to_have_count(3)


def test_the_keyboard_is_enough(cluster: Cluster, page: Page) -> None:
    def press(place: Locator, *keys: str) -> None:
        while not place.evaluate("element => element === document.activeElement"):
            page.keyboard.press("Tab")
        for key in keys:
            page.keyboard.press(key)

    press(node(page, 1), "ArrowRight", "Enter", "Enter")
    wait_faults(cluster, killed=[2])
    press(button(page, "Heal everything"), "Enter")
    wait_faults(cluster, killed=[])
    press(page.locator(".chain > ol button").first, "Enter")
    expect(page.locator(".verdict")).to_contain_text("it is the same")
    press(button(page, "Close block"), "Enter")
    expect(page.locator(".detail")).to_be_hidden()
    press(page.get_by_role("switch"), " ", " ", " ")
    expect(page.get_by_role("switch")).to_be_checked()


# Each text, its colour, and the colour behind it.
COLOURS = """() => [...document.querySelectorAll("main :not(.number)")]
  .filter(element => element.checkVisibility() && element.firstChild?.data?.trim())
  .map(element => {
    const colour = getComputedStyle(element)[element.ownerSVGElement ? "fill" : "color"];
    const behind = element => getComputedStyle(element).backgroundColor;
    while (behind(element).endsWith(", 0)")) element = element.parentElement;
    return [element.textContent, colour, behind(element)];
  })"""


def luminance(colour: str) -> float:
    """Relative luminance, nearly as WCAG 2.2 defines it."""
    parts = [math.pow(int(part) / 255, 2.2) for part in re.findall(r"\d+", colour)]
    return 0.2126 * parts[0] + 0.7152 * parts[1] + 0.0722 * parts[2]


def assert_readable(page: Page) -> None:
    for text, colour, background in page.evaluate(COLOURS):
        low, high = sorted([luminance(colour), luminance(background)])
        assert (high + 0.05) / (low + 0.05) >= 4.5, f"{text}: {colour} on {background}"


def test_colours_are_readable(cluster: Cluster, console: Console, open_page: OpenPage) -> None:
    cluster.command("fault", "kill", 2)
    for scheme in ("light", "dark"):
        page = open_page(console.url, color_scheme=scheme)
        expect(node(page, 2)).to_contain_text("Killed")
        assert_readable(page)
        assert (luminance(page.evaluate(COLOURS)[0][2]) > 0.5) == (scheme == "light")


def test_the_theme_of_jupyterlab_counts_more_than_that_of_the_system(
    open_console: OpenConsole, open_page: OpenPage
) -> None:
    url = open_console(None).url
    for system, is_light in (("light", False), ("dark", True)):
        page = open_page(url, color_scheme=system)
        expect(node(page, 1)).to_be_visible()
        page.evaluate("is => document.documentElement.dataset.jpThemeLight = is", is_light)
        assert (luminance(page.evaluate(COLOURS)[0][2]) > 0.5) == is_light


def test_an_audience_only_watches(cluster: Cluster, console: Console, open_page: OpenPage) -> None:
    page = open_page(console.audience_url)
    cluster.client().put(b"a", b"1")
    open_block(page, "a")
    cluster.command("fault", "kill", 2)
    expect(node(page, 2)).to_contain_text("Killed")
    expect(page.locator("svg [role=button], [role=switch]")).to_have_count(0)
    cluster.json("put", "b", "1", "--ttl", "600s")
    expect(open_coordination(page).locator(".bar")).to_be_visible()
    expect(page.get_by_text(re.compile("^(Put|Delete|Heal everything|Revoke)$"))).to_have_count(0)


def test_two_pages_show_the_same(console: Console, page: Page, open_page: OpenPage) -> None:
    other = open_page(console.url)
    choose(page, "Node 1", "Pause")
    expect(node(other, 1)).to_contain_text("Paused")
    other.get_by_role("switch").check()
    expect(page.get_by_role("switch")).to_be_checked()


@pytest.mark.parametrize("cluster", [1, 9], indirect=True)
def test_other_sizes(cluster: Cluster, page: Page) -> None:
    size = len(cluster.nodes)
    expect(page.locator(".link")).to_have_count(size * (size - 1) // 2)
    expect(page.locator(".leader, .follower")).to_have_count(size)
    choose(page, page.locator(".leader").get_attribute("aria-label") or "", "Kill")
    expect(page.locator("h1")).to_contain_text("No majority" if size == 1 else "is down.")


def test_a_simulated_cluster(open_console: OpenConsole, open_page: OpenPage) -> None:
    page = open_page(f"{open_console(None).url}/#seed=7&nodes=5")
    time = page.locator(".player")
    expect(node(page, 5)).to_be_visible()
    place = node(page, 5).bounding_box()
    for _ in range(20):
        button(time, "Step").click()
        if time.get_by_text("PreVote ").count():
            break
    first = time.locator("li").filter(has_text="PreVote ").first
    name = first.locator("b").inner_text()
    button(first, "Drop").click()
    expect(time.locator("b").filter(has_text=name)).to_have_count(0)
    time.get_by_label("Speed").select_option("Slow motion")
    button(time, "Play").click()
    expect(page.locator(".flight").first).to_be_visible()
    time.get_by_label("Speed").select_option("Real time")
    expect(page.get_by_role("heading", name=re.compile(r"5 nodes, node \d leads"))).to_be_visible()
    expect(page.locator(".chain li").first).to_be_visible()
    assert place
    assert node(page, 5).bounding_box()["y"] == pytest.approx(place["y"], abs=20)  # type: ignore[index]
    choose(page, "Node 5", "Remove from the voters")
    expect(node(page, 5)).to_contain_text("Spare")
    choose(page, "Node 1", "Kill")
    expect(page.locator(".log")).to_contain_text("Node 1: killed.")
    time.get_by_label("nodes").fill("3")
    button(time, "New run").click()
    expect(node(page, 4)).to_have_count(0)
    expect(page).to_have_url(re.compile("nodes=3"))
    time.get_by_label("nodes").fill("0")
    button(time, "New run").click()
    expect(page.get_by_role("alert").first).to_contain_text("The link does not work: nodes")


def test_the_slider_of_a_simulation_goes_back_for_another_choice(
    open_console: OpenConsole, open_page: OpenPage
) -> None:
    page = open_page(f"{open_console(None).url}/#seed=7&nodes=3")
    time, log = page.locator(".player"), page.locator(".log li")
    slider, clock = time.get_by_role("slider", name="Time"), time.locator("output")
    button(time, "Play").click()
    expect(page.locator(".chain li").first).to_be_visible()
    button(time, "Pause").click()
    choose(page, "Node 1", "Kill")
    killed = log.filter(has_text="Node 1: killed.")
    expect(killed).to_have_count(1)
    end = clock.inner_text()

    slider.press("Home")
    expect(clock).to_have_text("0.0000 s")
    expect(node(page, 1)).not_to_have_class(re.compile("killed"))
    expect(page.locator(".chain li")).to_have_count(0)
    expect(killed).to_have_class("ahead")
    slider.press("End")
    expect(clock).to_have_text(end)
    expect(node(page, 1)).to_have_class(re.compile("killed"))
    expect(page.locator(".chain li").first).to_be_visible()
    expect(killed).to_have_count(1)

    slider.press("Home")
    expect(clock).to_have_text("0.0000 s")
    button(time, "Step").click()
    messages = time.locator("li")
    expect(messages.first).to_be_visible()
    route = messages.first.locator("b").inner_text()
    button(messages.first, "Drop").click()
    expect(messages.filter(has_text=route)).to_have_count(0)
    expect(killed).to_have_count(0)
    button(time, "Back").click()
    button(messages.filter(has_text=route), "Deliver").click()
    expect(messages.filter(has_text="PreVoteReply")).to_have_count(1)


# The side of Jupyter, for a widget whose Python side is in the test.
WORLD_NOTEBOOK = """async () => {
  const {default: widget} = await import("/console.js"), listeners = [];
  setInterval(async () => {
    for (const message of await fromPython()) for (const listener of listeners) listener(message);
  }, 20);
  const el = document.createElement("div");
  document.body = document.createElement("body");
  document.body.append(el);
  widget.render({model: {on: (name, listener) => listeners.push(listener), send: toPython}, el});
}"""


def test_the_slider_of_the_widget_moves_its_world_and_values_stay_text(
    open_console: OpenConsole, open_page: OpenPage
) -> None:
    world = sim.World(network=sim.Network(latency=(0.1, 0.1)))
    leader = world.wait_for_leader()
    world.put(leader, "first", "write")
    world.run(until=2)
    request = world.put(leader, "<i>$k$</i>", b"<b>\x1b\xff" + b"x" * 100_000)
    world.run(until=4)
    widget, sent = WorldWidget(world), deque[Any]()
    widget.send = sent.append  # type: ignore[method-assign]
    page = open_page(open_console(None).url, viewport={"width": 950, "height": 768})
    page.expose_function("toPython", lambda message: widget._on_message(widget, message, []))
    page.expose_function("fromPython", lambda: [sent.popleft() for _ in range(len(sent))])
    page.evaluate(WORLD_NOTEBOOK)
    try:
        expect(page.locator("output")).to_have_text("4.0000 s")
        assert (box := page.get_by_role("slider", name="Time").bounding_box())
        middle = box["y"] + box["height"] / 2
        page.mouse.move(box["x"] + box["width"] - 8, middle)
        page.mouse.down()
        page.mouse.move(box["x"] + 8 + (box["width"] - 16) * 2.05 / 4, middle, steps=10)
        page.mouse.up()
        accepts = page.locator(".player li", has_text=r"<i>$k$</i>=<b>\x1b\xffxx")
        expect(accepts).to_have_count(2)
        expect(page.locator("output")).to_have_text(re.compile(r"^2\.0[3-7]"))
        expect(node(page, leader)).to_contain_text("height 3")
        assert request.outcome == "unfinished" and not page.locator(".player i").count()
        for left in (1, 0):
            button(accepts.first, "Drop").click()
            expect(accepts).to_have_count(left)
        assert len(world.events.query("event == 'dropped' and name == 'Accept'")) == 2
    finally:
        widget._end_page()


def test_the_link_of_a_simulation_repeats_it(
    open_console: OpenConsole, open_page: OpenPage
) -> None:
    console = open_console(None)
    page = open_page(console.url)
    page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    choose(page, "Node 2", "Kill")
    button(page, "Step").click()
    button(page, "Copy link").click()
    expect(button(page, "Copied")).to_be_visible()
    link = page.evaluate("navigator.clipboard.readText()")
    assert link.startswith(console.url)
    copy = open_page(link)
    button(copy, "Step").click()
    expect(node(copy, 2)).to_have_class(re.compile("killed"))


def test_the_ring_names_the_sites_and_isolates_one(open_page: OpenPage) -> None:
    sites = {"zürich": {"nodes": [1, 3], "round_trip": {"oslo": "2ms"}}, "oslo": {"nodes": [2]}}
    with paxledger.Cluster(nodes=3, sites=sites) as spread:
        spread._console = spread._make_console()  # The cluster ends it.
        page = open_page(spread._console._url)
        expect(page.locator(".node .site")).to_have_text(["zürich", "zürich", "oslo"])
        expect(page.locator(".node.running")).to_have_count(3)
        choose(page, "Node 3 in zürich", "Isolate zürich")
        across = {(1, 2), (2, 1), (2, 3), (3, 2)}
        wait_until("the site is cut off", lambda: set(spread.link_faults()) == across)
