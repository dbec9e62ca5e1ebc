"""Experiments: clients send requests while you or a schedule break the cluster.

    from paxledger import lab

    run = lab.start(cluster, lab.phonebook(rate=500))
    cluster.kill("leader")
    run.stop().plot()

See docs/guide/experiments.md. `check` tests your own program instead: docs/guide/testing.md.

The two halves are the subpackages `experiments` and `checks`. The modules beside them have what
both need: schedules, and the means to break clients.
"""

from __future__ import annotations

try:
    import matplotlib  # noqa: F401
    import pandas  # noqa: F401
    import pyarrow  # noqa: F401
    import pydantic  # noqa: F401
except ImportError as _error:
    raise ImportError(
        f"paxledger.lab: {_error}; run `pip install pandas pyarrow matplotlib pydantic`",
        name=_error.name,
    ) from _error

from paxledger.lab.checks.checking import check
from paxledger.lab.checks.findings import Calls
from paxledger.lab.checks.report import Report
from paxledger.lab.checks.roles import Role
from paxledger.lab.experiments.comparison import Comparison, compare
from paxledger.lab.experiments.experiment import Run, run, start, stop_all
from paxledger.lab.experiments.partial import partial_result
from paxledger.lab.experiments.result import Result
from paxledger.lab.experiments.sweeps import Sweep, partial_sweep, sweep
from paxledger.lab.experiments.workload import Operation, Workload, phonebook
from paxledger.lab.schedule import Action, at, every

__all__ = [
    "Action",
    "Calls",
    "Comparison",
    "Operation",
    "Report",
    "Result",
    "Role",
    "Run",
    "Sweep",
    "Workload",
    "at",
    "check",
    "compare",
    "every",
    "partial_result",
    "partial_sweep",
    "phonebook",
    "run",
    "start",
    "stop_all",
    "sweep",
]
