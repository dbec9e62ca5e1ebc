"""Refuses the settings of Celery that are meant for another broker, and would have no effect."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any

from paxledger.errors import ConfigurationError

_BROKER_OPTIONS = {
    *("ttl", "socket_timeout", "socket_connect_timeout", "deadletter_queue"),
    "confirm_publish",  # Every publish is confirmed.
    # kombu reads these itself, and adds those of a retry policy to the user's options.
    *("max_retries", "interval_start", "interval_step", "interval_max", "connect_retries_timeout"),
    *("errback", "callback", "on_revive", "retry_errors"),
}
_BACKEND_OPTIONS = {"result_chord_ordered"}  # The results of a chord are always in order.
_REMEDIES = {
    "global_keyprefix": "to keep apps apart, add ?prefix=NAME/ to the URL, and remove the option",
    "visibility_timeout": "remove it: a worker keeps its tasks until it has been dead for `ttl`",
}


def check_broker_settings(connection: Any) -> None:
    """Raise ConfigurationError if kombu's connection has a setting without effect."""
    if connection.ssl:
        raise ConfigurationError(
            "broker_use_ssl has no effect on Paxledger; for encryption, name the credentials of "
            "a user of a secured cluster in the URL, and remove the setting"
        )
    _check_options("broker_transport_options", connection.transport_options, _BROKER_OPTIONS)


def check_backend_settings(settings: Mapping[str, Any]) -> None:
    """Raise ConfigurationError if an app has an option for the result backend without effect."""
    name = "result_backend_transport_options"
    _check_options(name, settings.get(name) or {}, _BACKEND_OPTIONS)


def _check_options(setting: str, options: Mapping[str, Any], obeyed: Collection[str]) -> None:
    problems = [
        f"{name!r} in {setting} has no effect on Paxledger; {_REMEDIES.get(name, 'remove it')}"
        for name, value in options.items()
        if name not in obeyed and value not in (None, "")
    ]
    if problems:
        raise ConfigurationError("\n".join(problems))
