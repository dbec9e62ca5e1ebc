"""The processes that run a user's program for `lab.check`.

They are apart from `lab`, because importing that takes longer than starting a check.
"""
