"""Readers of the formats of old releases. Private; tests/python/test_layers.py lists its callers.

The auditor has its own, in `audit/compat.py`, because it runs without the rest of the package.
"""
