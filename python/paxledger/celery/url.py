"""The URL of a broker or a result backend.

    url     := "paxledger://" ( file | address { "," address } ) [ "?" option { "&" option } ]
    option  := "prefix=" text | "ttl=" seconds | "timeout=" seconds
             | "balance=" ( "true" | "false" ) | "watch_failover=" seconds

The file is a cluster.yaml, or the credentials of a user. So a URL never contains a secret.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import unquote

from paxledger._paths import names_file, typed_path
from paxledger.errors import ConfigurationError

_FORMS = "paxledger:///path/to/cluster.yaml or paxledger://host:port,host:port"
_ADDRESS = re.compile(r"([\w.-]+|\[[\w:.%]+\]):\d{1,5}")


@dataclass(frozen=True)
class Url:
    """What a URL says.

    Attributes:
        nodes: A file, or addresses with commas between them.
        prefix: What all keys begin with, before "celery/".
        ttl: Seconds after which the tasks of a dead worker go to another.
        timeout: Seconds for each request.
        balance: As in `Client`.
        watch_failover: As in `Client`.
    """

    nodes: Path | str
    prefix: str
    ttl: float
    timeout: float
    balance: bool = True
    watch_failover: float = 3


def parse_url(text: str) -> Url:
    """Return the parts of a URL. Raises ConfigurationError."""
    place, _, query = text.partition("://")[2].partition("?")
    if "@" in place.partition("/")[0]:  # The message must not repeat a password.
        raise ConfigurationError(
            "invalid URL: it has a user or a password; name a file of credentials instead, "
            "as in paxledger:///path/to/shop.credentials"
        )
    try:
        options = _options(query)
        return Url(
            nodes=_nodes(unquote(place).removesuffix("/")),
            prefix=options["prefix"],
            ttl=_seconds("ttl", options["ttl"]),
            timeout=_seconds("timeout", options["timeout"]),
            balance=_truth("balance", options["balance"]),
            watch_failover=_seconds("watch_failover", options["watch_failover"], 3, 600),
        )
    except ValueError as error:
        raise ConfigurationError(f"invalid URL paxledger://{place}: {error}") from None


def _nodes(place: str) -> Path | str:
    hosts, _, path = place.partition("/")
    if all(_ADDRESS.fullmatch(each) for each in hosts.split(",")):
        if path:
            raise ValueError(f"addresses take no path; to keep apps apart, use ?prefix={path}/")
        return hosts
    if names_file(place):
        file = typed_path(place, "the file").absolute()
        if hosts and not file.exists() and Path("/", hosts).is_dir() and hosts not in (".", ".."):
            raise ValueError(
                f"there is no file {file}; "
                f"an absolute path needs three slashes, as in paxledger:///{place}"
            )
        return file
    raise ValueError(f"expected {_FORMS}")


def _options(query: str) -> dict[str, str]:
    options = {"prefix": "", "ttl": "10", "timeout": "10", "balance": "true", "watch_failover": "3"}
    for pair in filter(None, query.split("&")):
        name, has_value, value = pair.partition("=")
        if name not in options or not has_value:
            known = ", ".join(f"{each}=" for each in options)
            raise ValueError(f"unknown option {name!r}; expected one of {known}")
        options[name] = unquote(value)
    if "#" in options["prefix"]:
        raise ValueError("the prefix must not contain #")
    return options


def _truth(name: str, text: str) -> bool:
    if text.lower() not in ("true", "false"):
        raise ValueError(f"{name} must be true or false, not {text!r}")
    return text.lower() == "true"


def _seconds(name: str, text: str, least: float = 0.1, most: float = 86400) -> float:
    if not re.fullmatch(r"\d+(\.\d+)?", text) or not least <= float(text) <= most:
        raise ValueError(f"{name} must be {least} to {most} seconds, not {text!r}")
    return float(text)
