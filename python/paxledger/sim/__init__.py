"""Simulated clusters: seconds become milliseconds, and equal arguments repeat a run.

    result = sim.run(seed=7, nodes=5, faults="all")       # returns data frames and plots
    world = sim.World(nodes=3, seed=1)                     # step by step
    table = sim.sweep(range(1000), {"nodes": [3, 5]})      # many runs in parallel

See docs/guide/experiments.md.
"""

try:
    import paxledger.lab  # noqa: F401
except ImportError as _error:  # it names the packages that both need
    _message = str(_error).replace("paxledger.lab:", "paxledger.sim:", 1)
    raise ImportError(_message, name=_error.name) from _error.__cause__

from paxledger.sim.plan import Clients, Network, Timing, draw_plan
from paxledger.sim.planted import bugs
from paxledger.sim.records import Event, Request
from paxledger.sim.runs import measure_run, run, run_world, sweep
from paxledger.sim.world import World

__all__ = [
    "Clients",
    "Event",
    "Network",
    "Request",
    "Timing",
    "World",
    "bugs",
    "draw_plan",
    "measure_run",
    "run",
    "run_world",
    "sweep",
]
