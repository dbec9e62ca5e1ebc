"""Accounts for every message that passed the ZeroMQ front. The fault test and the drill share it.

It compares three records: what each program says that it sent and got, what the cluster stored,
and the faults. A message may be missing or doubled only if a cause in causes.py explains it, and
a fault of that kind struck while the message was under way. It needs only Python's own library.
"""

from __future__ import annotations

from .causes import Findings
from .readers import check_pullers, check_subscriber
from .record import Fault, Topic
from .requests import check_requester, check_workers
from .senders import check_senders


def audit(topics: list[Topic], faults: list[Fault]) -> Findings:
    """Check promises 1 to 6 of the front (docs/guide/zeromq.md)."""
    findings = Findings(faults)
    for topic in topics:
        check_senders(topic, findings)
        for program in topic.of_type("sub", "xsub"):
            check_subscriber(topic, program, findings)
        for program in topic.of_type("req", "dealer"):
            check_requester(topic, program, findings)
        if topic.of_type("pull"):
            check_pullers(topic, findings)
        if topic.of_type("rep"):
            check_workers(topic, findings)
    return findings
