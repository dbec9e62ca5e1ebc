"""Fixtures that show the console of a cluster in a real browser."""

import shutil
from collections.abc import Callable, Iterator
from typing import Any

import pytest
from playwright.sync_api import Browser, Locator, Page, expect, sync_playwright

import paxledger
from cluster import Cluster
from cluster_fixtures import MakeCluster
from console import Console, OpenConsole
from waiting import scaled

expect.set_options(timeout=scaled(15) * 1000)

OpenPage = Callable[..., Page]
LAPTOP = {"width": 1366, "height": 768}


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    program = shutil.which("chromium")
    assert program, "there is no chromium; `apt-get install chromium` installs it"
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path=program)


@pytest.fixture
def open_page(browser: Browser) -> Iterator[OpenPage]:
    """Opens pages. None may report an error, except that the server has ended."""
    errors: list[str] = []
    pages = []

    def open_one(url: str, **options: Any) -> Page:
        page = browser.new_page(**{"viewport": {"width": 1440, "height": 900}, **options})
        pages.append(page)
        page.on("pageerror", lambda error: errors.append(str(error)))
        page.on("console", lambda line: errors.append(line.text) if line.type == "error" else None)
        page.goto(url)
        return page

    yield open_one
    for page in pages:
        page.close()
    assert not [error for error in errors if "net::ERR" not in error]


@pytest.fixture
def cluster(make_cluster: MakeCluster, request: pytest.FixtureRequest) -> Cluster:
    """Nodes that `paxledger up` has started: three, or as many as the parameter says."""
    cluster = make_cluster(getattr(request, "param", 3))
    assert cluster.command("up").returncode == 0
    return cluster


@pytest.fixture
def console(cluster: Cluster, open_console: OpenConsole) -> Console:
    return open_console(cluster, "--listen", "127.0.0.1:0")


@pytest.fixture
def page(console: Console, open_page: OpenPage) -> Page:
    return open_page(console.url)


@pytest.fixture
def db(cluster: Cluster) -> Iterator[paxledger.Client]:
    with paxledger.Client(cluster.config, codec="str", timeout=scaled(20)) as client:
        yield client


def button(place: Page | Locator, name: str) -> Locator:
    return place.get_by_role("button", name=name, exact=True)
