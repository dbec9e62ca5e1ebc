"""Makes the pictures in docs/. It takes seven minutes, and needs Chromium.

    .venv/bin/python tests/e2e/console_pictures.py [undo] [failover] [simulation] [diagram]

The picture of the undo shows a new `make demo`, so a demo that is running ends. It shows the
command of the undo without the folder of the clone.
"""

from __future__ import annotations

import contextlib
import random
import re
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from playwright.sync_api import Page, expect, sync_playwright

from cluster import ROOT, Cluster
from console import Console
from paxledger import sim


def shell(line: str) -> None:
    subprocess.run(["bash", "-ec", line], cwd=ROOT, check=True)


def kubectl(line: str) -> None:
    shell(f"source build/demo/env; kubectl {line}")


def play_incident() -> None:
    """Works until the demo's start has left the chart, and deletes the namespace `shop`."""
    events = {
        80: "-n blog create deployment blog --image=example.com/blog:1.0 --replicas=3",
        170: "-n shop set image deployment/web web=example.com/shop/web:2.4.1",
        250: "-n blog set image deployment/blog blog=example.com/blog:1.1",
        310: "delete namespace shop --wait=false",
    }
    choices = random.Random(1)
    began = time.monotonic()
    for second in range(0, 345, 5):
        time.sleep(max(0, began + second - time.monotonic()))
        if second in events:
            kubectl(events[second])
        for _ in range(choices.randrange(4)):
            visits = choices.randrange(10_000)
            kubectl(f"-n blog annotate --overwrite configmap/settings visits={visits}")


def picture_undo(page: Page) -> None:
    shell("scripts/demo stop; make demo")
    try:
        play_incident()
        page.goto((ROOT / "build/demo/console-link").read_text())
        page.get_by_label("Period").select_option(label="5 minutes")
        page.locator(".bursts button", has_text="namespace shop").filter(has_text="deleted").click()
        page.get_by_role("checkbox", name="configmap/load-test").uncheck()
        page.locator(".plan").get_by_title("configmap/settings").click()
        expect(page.get_by_label("Command")).to_contain_text("--exclude")
        expect(page.locator(".plan article")).to_contain_text("currency")
        page.get_by_label("Command").evaluate(
            r"line => line.textContent = line.textContent.replace(/-f \S*\/build/, '-f build')"
        )
        page.screenshot(path=ROOT / "docs/console-undo.png")
    finally:
        shell("scripts/demo stop")


def picture_failover(page: Page) -> None:
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        cluster = Cluster(Path(folder), 5)
        stack.callback(cluster.command, "down")
        cluster.json("up")
        console = stack.enter_context(contextlib.closing(Console(cluster)))
        page.goto(console.url)
        page.get_by_role("switch").check()
        page.get_by_label("Key", exact=True).fill("phone/")
        page.get_by_label("Key", exact=True).blur()
        page.wait_for_timeout(22_000)
        console.order("kill", node=int(page.locator(".leader").get_attribute("data-id") or 0))
        page.wait_for_timeout(8000)
        page.screenshot(path=ROOT / "docs/console.png", animations="disabled")


def picture_simulation(page: Page) -> None:
    """Plays for a second, and goes back to a moment with an Accept for each follower."""
    with contextlib.closing(Console(None)) as console:
        page.goto(f"{console.url}/#seed=3&nodes=5")
        player = page.locator(".player")
        player.get_by_role("button", name="Play").click()
        expect(player.locator("output")).to_have_text(re.compile(r"^[1-9]"))
        player.get_by_role("button", name="Pause").click()
        console.order("go_to", ms=600)
        writes = player.locator("li", has_text=re.compile(r"Accept .*\[put "))
        while writes.count() < 4:
            console.order("step")
            page.wait_for_timeout(100)
        now_ms = 1000 * float(player.locator("output").inner_text().split()[0])
        console.order("go_to", ms=now_ms + 0.08)  # The messages are on their way.
        page.wait_for_timeout(1500)
        page.screenshot(path=ROOT / "docs/simulation.png", animations="disabled")


def picture_diagram(_: Page) -> None:
    """Runs the example of the guide."""
    guide = (ROOT / "docs/guide/experiments.md").read_text(encoding="utf-8")
    example = guide.partition("## Draw the messages")[2].split("```")[1].removeprefix("python")
    exec(example.replace("failover.png", str(ROOT / "docs/diagram.png")), {"sim": sim})


def main() -> None:
    pictures = {
        "undo": picture_undo,
        "failover": picture_failover,
        "simulation": picture_simulation,
        "diagram": picture_diagram,
    }
    chosen = sys.argv[1:] or list(pictures)
    if not set(chosen) <= set(pictures):
        sys.exit(__doc__)
    expect.set_options(timeout=60_000)
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=shutil.which("chromium"))
        page = browser.new_page(viewport={"width": 1366, "height": 768}, device_scale_factor=1.5)
        for name in chosen:
            pictures[name](page)


if __name__ == "__main__":
    main()
