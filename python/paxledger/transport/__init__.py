"""The connection to a cluster, and the calls that run on it."""
