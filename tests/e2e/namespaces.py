"""Namespaces that a user without rights makes, where the system allows that."""

from __future__ import annotations

import functools
import os
import subprocess

import pytest

# The PATH of an ordinary user lacks the folders of `ip` and `tc`.
SYSTEM_PATH = "/usr/sbin:/usr/bin:/sbin:/bin"


@functools.cache
def refusal() -> str | None:
    """Why this user cannot make namespaces. Some systems make them, but allow nothing inside."""
    uses = "ip link set lo up && mount -t tmpfs tmpfs /tmp"
    tried = subprocess.run(
        ["unshare", "--map-root-user", "--net", "--mount", "sh", "-c", uses],
        env={"PATH": SYSTEM_PATH},
        capture_output=True,
        text=True,
    )
    return tried.stderr.strip() if tried.returncode else None


def require_namespaces() -> None:
    """Skips the test unless this user may make user, network and mount namespaces.

    Where CI is set the test fails instead, so that CI never passes without it.
    """
    why = refusal()
    if why is None:
        return
    reason = f"this user may not make namespaces here: {why}"
    if os.environ.get("CI"):
        pytest.fail(f"{reason} (CI is set, so the test is not skipped)", pytrace=False)
    pytest.skip(reason)
