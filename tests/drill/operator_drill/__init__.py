"""The drill: a random operator, real processes and a plain model (docs/internals/drill.md)."""
