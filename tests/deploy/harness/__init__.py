"""An emulated machine on which the tests install what deploy/ offers. See ../README.md."""
