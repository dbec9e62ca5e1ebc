"""Wraps today's classes and modules, so that they lead old names to their adapters."""

from paxledger.compat.hooks import client, paths


def install() -> None:
    """Wrap the package. It calls this once, at the end of its import."""
    client.install()
    paths.install()
