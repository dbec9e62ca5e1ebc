"""Plays the incidents of a file's tests at once, because each of them mostly waits.

A fixture starts them all, and each test waits for the outcome of its own. So one process of pytest
must get all tests of the file, as with `--dist=loadfile`.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor

import pytest

from .incident import Incident
from .site import Site

AT_ONCE = 3  # on each site
# The kinds that each site encrypts.
ENCRYPTED = {"plain": (), "encrypted": ("secrets",), "volumes": ("secrets", "persistentvolumes")}

Play = Callable[[Incident], None]


class Sites:
    """Starts each site when it is first needed."""

    def __init__(self, folders: pytest.TempPathFactory, stack: contextlib.ExitStack) -> None:
        self._folders, self._stack = folders, stack
        self._started: dict[str, tuple[Site, ThreadPoolExecutor]] = {}

    def start(self, site_name: str, tag: str, play: Play) -> Future[None]:
        if site_name not in self._started:
            site = Site(self._folders.mktemp(site_name), self._stack, ENCRYPTED[site_name])
            pool = ThreadPoolExecutor(AT_ONCE)
            self._stack.callback(pool.shutdown, cancel_futures=True)
            self._started[site_name] = site, pool
        site, pool = self._started[site_name]
        return pool.submit(_play, Incident(site, tag), play)


def _play(incident: Incident, play: Play) -> None:
    """If the incident fails, all that has happened is printed with the failure."""
    try:
        play(incident)
    except AssertionError as failure:
        raise AssertionError("\n".join([str(failure), "", *incident.story])) from failure
    finally:
        incident.remove()


def selected(request: pytest.FixtureRequest, test: Callable) -> list[dict]:
    """The parameters with which this run of pytest calls a test."""
    return [item.callspec.params for item in request.session.items if item.function is test]


@pytest.fixture(scope="module")
def sites(tmp_path_factory):
    with contextlib.ExitStack() as stack:
        yield Sites(tmp_path_factory, stack)
