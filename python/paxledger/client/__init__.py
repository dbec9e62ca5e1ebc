"""The operations of a client, and the ways to wait for them."""
