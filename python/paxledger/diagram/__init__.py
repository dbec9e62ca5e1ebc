"""Space-time diagrams: who sent what to whom, when it arrived, and what became of the nodes.

`draw` needs only a table of events, so it draws simulated and real clusters alike. It needs the
extra `lab`. See docs/guide/experiments.md.
"""

from paxledger.diagram.drawing import draw

__all__ = ["draw"]
