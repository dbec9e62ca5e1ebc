"""The entries of a cluster's ZeroMQ front, and the free ports for them."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import astuple, dataclass
from datetime import timedelta
from numbers import Real
from pathlib import Path
from typing import Any

from paxledger import display
from paxledger.cluster.arguments import duration_text
from paxledger.cluster.ports import PortBlock
from paxledger.errors import BadRequest

FRONT = "zeromq"  # In a fault, this name takes the place of a node.
VARIABLE_PREFIX = "PAXLEDGER_ZEROMQ_"
_ANY_PORT = re.compile(r"(tcp://.+):[*0]")


@dataclass(frozen=True)
class ZeromqEntry:
    """One address of the ZeroMQ front, as in the section `zeromq` of cluster.yaml.

    Attributes:
        topic: The name of its topic.
        address: What a program passes to `connect`, or with `connects` to `bind`.
        connects: Whether the front connects to the address. Otherwise it binds it.
        group: The group of its workers, or None.
        subscriber: The named subscriber whose place it keeps, or None.

    Example:
        >>> with paxledger.Cluster(nodes=1, zeromq=[{"topic": "scans"}]) as bus:
        ...     bus.zeromq[0]
        ZeromqEntry(topic='scans', address='tcp://127.0.0.1:...', connects=False, ...)
    """

    topic: str
    address: str
    connects: bool = False
    group: str | None = None
    subscriber: str | None = None

    @classmethod
    def _of(cls, entry: Mapping[str, Any]) -> ZeromqEntry:
        return cls(**{name: entry[name] for name in cls.__dataclass_fields__})


class ZeromqEntries(tuple[ZeromqEntry, ...]):
    """The entries of the ZeroMQ front in their order: a tuple that a notebook shows as a table.

    Example:
        >>> entries = [{"topic": "scans"}, {"topic": "scans", "subscriber": "archive"}]
        >>> with paxledger.Cluster(nodes=1, zeromq=entries) as bus:
        ...     bus.zeromq.address("scans", subscriber="archive") == bus.zeromq[1].address
        True
    """

    def address(
        self, topic: str, *, group: str | None = None, subscriber: str | None = None
    ) -> str:
        """Return the address of the first entry with these names.

        If a topic has only one entry, its name is enough.

        Raises:
            BadRequest: There is no such entry.
        """
        of_topic = [each for each in self if each.topic == topic]
        found = [each for each in of_topic if (each.group, each.subscriber) == (group, subscriber)]
        if group is None and subscriber is None and len(of_topic) == 1:
            found = of_topic
        if not found:
            known = "; ".join(_names(each.topic, each.group, each.subscriber) for each in self)
            advice = f"there are {known}" if known else "pass zeromq= to Cluster"
            raise BadRequest(
                f"no entry of the front has {_names(topic, group, subscriber)}; {advice}"
            )
        return found[0].address

    def environment(self) -> dict[str, str]:
        """Return the addresses as the variables that `lab.check` gives to its programs.

        Their names are like PAXLEDGER_ZEROMQ_SCANS and PAXLEDGER_ZEROMQ_SCANS_ARCHIVE: they have
        the arguments of `address` in capitals, with `_` for what is neither a letter nor a digit.
        """
        variables: dict[str, str] = {}
        for each in self:
            names = [f"{each.topic}_{each.group or each.subscriber or ''}".removesuffix("_")]
            if sum(other.topic == each.topic for other in self) == 1:
                names.append(each.topic)
            for name in names:
                variable = VARIABLE_PREFIX + re.sub("[^A-Za-z0-9]", "_", name).upper()
                variables.setdefault(variable, each.address)
        return variables

    def _repr_html_(self) -> str:
        rows = ([str(cell or "") for cell in astuple(each)] for each in self)
        return display.page("", display.html_table(list(ZeromqEntry.__dataclass_fields__), rows))


def _names(topic: str, group: str | None, subscriber: str | None) -> str:
    names = {"topic": topic, "group": group, "subscriber": subscriber}
    return ", ".join(f"{key}={name!r}" for key, name in names.items() if name is not None)


def settings_of(
    entries: Iterable[Mapping[str, Any]], history: str | timedelta | None, ports: PortBlock
) -> dict[str, Any]:
    """Return the keys `zeromq` and `history` of a new cluster.yaml. Its parser judges them."""
    if isinstance(entries, (str, bytes, Mapping)) or not isinstance(entries, Iterable):
        raise TypeError(
            f'zeromq must be a list such as [{{"topic": "scans"}}], not {entries!r:.60}'
        )
    if not isinstance(history, (str, timedelta, type(None))):
        raise TypeError(f'history must be "keep", or a text such as "7d", not {history!r:.60}')
    settings: dict[str, Any] = {}
    if listed := [_setting_of(entry, ports) for entry in entries]:
        settings = {"history": "keep", "zeromq": listed}
    if history is not None:
        settings["history"] = _plain(history)
    return settings


def _setting_of(entry: Mapping[str, Any], ports: PortBlock) -> dict[str, Any]:
    if not isinstance(entry, Mapping):
        raise TypeError(f'an entry must be a dict such as {{"topic": "scans"}}, not {entry!r:.60}')
    setting = {str(key): _plain(value) for key, value in entry.items() if value is not None}
    if isinstance(since := setting.get("since"), Real) and not isinstance(since, bool):
        setting["since"] = duration_text(float(since))
    if not setting.keys() & {"bind", "connect"}:
        setting["bind"] = "tcp://127.0.0.1:*"
    for key in setting.keys() & {"bind", "connect"}:
        if found := _ANY_PORT.fullmatch(str(setting[key])):
            setting[key] = f"{found[1]}:{ports.take()}"
        elif re.fullmatch(r"ipc://[^/@].*", str(setting[key])):
            # For ZeroMQ a relative path starts at the working directory, and not at cluster.yaml.
            setting[key] = f"ipc://{Path(setting[key].removeprefix('ipc://')).absolute()}"
    return setting


def _plain(value: Any) -> Any:
    if isinstance(value, timedelta):
        return duration_text(value.total_seconds())
    if not isinstance(value, (str, int, float)):
        raise TypeError(f"a setting of an entry must be a text or a number, not {value!r:.60}")
    return value
