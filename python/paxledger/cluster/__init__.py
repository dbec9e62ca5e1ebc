"""Starts, observes and disturbs the nodes of a cluster."""
