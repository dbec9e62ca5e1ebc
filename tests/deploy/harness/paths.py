"""Where the tests find what they install, and where they write."""

from __future__ import annotations

import os
import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
(VERSION,) = re.findall(r'^version = "(.+)"$', (ROOT / "pyproject.toml").read_text(), re.M)


def _chosen(variable: str, default: Path) -> Path:
    return Path(os.environ.get(variable, default)).resolve()


# What make-guest has made. The tests only read it.
GUEST = _chosen("PAXLEDGER_GUEST", ROOT / "build/deployment/guest")
DEB = _chosen("PAXLEDGER_DEB", ROOT / f"dist/paxledger_{VERSION}_amd64.deb")
WORK = ROOT / "build/deployment"
LOGS = WORK / "logs"


def wheel() -> Path:
    """The wheel for the Python of the guest."""
    if "PAXLEDGER_WHEEL" in os.environ:
        return Path(os.environ["PAXLEDGER_WHEEL"]).resolve()
    (found,) = ROOT.glob(f"build/wheel/quick/paxledger-{VERSION}-cp311-*.whl")
    return found
