"""The commands of a guide, so that the tests run what users read."""

from __future__ import annotations

import re

from harness.paths import ROOT


class Guide:
    """A page of docs/guide, or the section with the given heading, including its subsections."""

    def __init__(self, page: str, heading: str = "") -> None:
        self._name = f"{page} {heading}".strip()
        self.blocks: list[str] = []
        text = (ROOT / "docs/guide" / page).read_text(encoding="utf-8")
        parts = re.findall(r"^(#+) ([^\n]+)$|^```\w*\n(.*?)^```$", text, re.M | re.S)
        sections: list[str] = []  # the headings above a block, from the page's title downwards
        for level, title, block in parts:
            if title:
                sections[len(level) - 1 :] = [title]
            elif not heading or heading in sections:
                self.blocks.append(block)
        assert self.blocks, f"{self._name} has no code"

    def commands(self) -> list[str]:
        """The lines of all blocks, without comments and without prompts such as `m1#`."""
        lines = re.sub(r"\\\n\s*", "", "".join(self.blocks)).splitlines()
        bare = (re.sub(r"^(\w+#|\w*\$) |(^|\s\s+)# .*", "", line) for line in lines)
        return [line for line in bare if line]

    def command(self, part: str) -> str:
        """The command that equals `part`, or else the only one that contains it."""
        commands = self.commands()
        return part if part in commands else self._only(commands, part)

    def block(self, part: str) -> str:
        """The only block that contains `part`."""
        return self._only(self.blocks, part)

    def _only(self, candidates: list[str], part: str) -> str:
        found = {each for each in candidates if part in each}
        assert len(found) == 1, f"{self._name} has {part!r} {len(found)} times: {found}"
        return found.pop()
