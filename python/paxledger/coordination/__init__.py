"""Watches, leases, locks and topics."""
