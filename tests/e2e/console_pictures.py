"""Makes the pictures of the console in docs/. It takes six minutes, and needs Chromium.

    .venv/bin/python tests/e2e/console_pictures.py

The cluster and the console are real. The objects are examples that this file writes.
The picture shows the command of the undo without the cluster's temporary folder.
"""

from __future__ import annotations

import random
import shutil
import tempfile
import time
from pathlib import Path

from playwright.sync_api import Page, expect, sync_playwright

import paxledger
from cluster import ROOT, Cluster
from console import Console
from paxledger import op
from stored_objects import SYSTEM, application, data, stored, under, workload

REGISTRY = "/registry/"


def play_incident(db: paxledger.Client) -> None:
    """Writes for a little longer than the chart shows, and deletes the namespace `shop`."""
    shop = application("shop") | stored("Secret", "shop", "tls", data("tls.key", "example"))
    shop |= stored("Deployment", "shop", "checkout", workload("shop/checkout:2.4.0", 2))
    shop |= stored("StatefulSet", "shop", "postgres", workload("postgres:17", 1))
    shop |= stored("ConfigMap", "shop", "load-test", data("users", "5000"))
    teams = ["blog", "payments", "search", "monitoring"]
    for objects in (SYSTEM, shop, *map(application, teams)):
        db.put_many(under(REGISTRY, objects))
    choices = random.Random(1)
    began = time.monotonic()
    for second in range(310):
        team = teams[second // 35 % len(teams)]
        for number in range(choices.randrange(9 if second % 35 < 8 else 3)):
            state = stored("ConfigMap", team, f"state-{number}", data("at", str(second)))
            db.put_many(under(REGISTRY, state))
        if second % 100 == 50:
            db.put_many(
                {f"config/{name}": b"%d" % second for name in ("pool", "retries", "timeout")}
            )
        if second % 100 == 52:
            db.delete("config/pool")
        if second == 262:
            db.commit(then=[op.delete(key) for key in under(REGISTRY, shop)])
        time.sleep(max(0, began + second + 1 - time.monotonic()))


def picture_undo(page: Page, console: Console) -> None:
    page.goto(console.undo_url)
    page.get_by_label("Period").select_option(label="5 minutes")
    page.locator(".bursts button", has_text="9 deleted").click()
    page.get_by_role("checkbox", name="configmap/load-test").uncheck()
    page.get_by_title("deployment.apps/checkout").click()
    expect(page.get_by_label("Command")).to_contain_text("--exclude")
    expect(page.locator(".plan article")).to_contain_text("image")
    page.get_by_label("Command").evaluate(
        r"line => line.textContent = line.textContent.replace(/-f \S*\//, '-f ')"
    )
    page.screenshot(path=ROOT / "docs/console-undo.png")


def picture_failover(page: Page, console: Console) -> None:
    page.goto(console.url)
    page.get_by_role("switch").check()
    page.get_by_label("Key", exact=True).fill("phone/")
    page.get_by_label("Key", exact=True).blur()
    page.wait_for_timeout(22_000)
    console.order("kill", node=int(page.locator(".leader").get_attribute("data-id") or 0))
    page.wait_for_timeout(8000)
    page.screenshot(path=ROOT / "docs/console.png", animations="disabled")


def main() -> None:
    expect.set_options(timeout=60_000)
    with tempfile.TemporaryDirectory() as folder, sync_playwright() as playwright:
        cluster = Cluster(Path(folder), 5)
        try:
            cluster.json("up")
            with paxledger.Client(cluster.config, codec="bytes") as db:
                play_incident(db)
            browser = playwright.chromium.launch(executable_path=shutil.which("chromium"))
            page = browser.new_page(
                viewport={"width": 1366, "height": 768}, device_scale_factor=1.5
            )
            for picture, options in ((picture_undo, ["--allow-undo"]), (picture_failover, [])):
                console = Console(cluster, *options)
                picture(page, console)
                console.close()
        finally:
            cluster.command("down")


if __name__ == "__main__":
    main()
