"""The operations of a client, and the ways to wait for them.

`operations` has the single requests, and `history`, `backup` and `base` add those with several
steps. `blocking`, `futures` and `paxledger.aio` are the three clients that run them.
"""
