"""Adapters for the names and formats of old releases. Private.

Only the hooks in `_old_names.py` and the reader of results import it, and only when they need it;
tests/python/test_layers.py checks that. The auditor has its own, because it runs without the rest
of the package.
"""
