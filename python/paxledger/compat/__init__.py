"""The names, import paths and formats of old releases. Private.

`hooks` wraps today's code from outside. All other modules are adapters, which a hook imports when a
program first needs one. The auditor has its own, because it runs without the rest of the package.
"""
