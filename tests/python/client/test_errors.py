"""Every error of the C++ libraries has an exception."""

from __future__ import annotations

import re

import pytest

from cluster import ROOT
from paxledger import _core, errors


@pytest.mark.quick
def test_every_error_code_has_an_exception() -> None:
    header = (ROOT / "cpp/base/result.hpp").read_text(encoding="utf-8")
    header = header.partition("enum class Reason")[0]
    codes = {name: int(number) for name, number in re.findall(r"^  (\w+) = (\d+),", header, re.M)}
    assert codes == {code.name: code.value for code in _core.ErrorCode}
    for code in set(codes.values()) - {codes["ok"]}:
        assert isinstance(errors.error_of(code, "no reason"), errors.Error)
