"""The modules of the console's script mean the same after the build has joined them."""

import re
from collections import Counter

from cluster import ROOT

FOLDER = ROOT / "cpp/tools/console/page/script"
SOURCES = {path: path.read_text(encoding="utf-8") for path in FOLDER.rglob("*.js")}
DECLARATION = r"(?:class|(?:async )?function|const|let) (?:\{(?:\w+: )?)?(\w+)"


def test_names_at_the_top_level_are_unique():
    names = Counter(re.findall(f"^(?:export )?{DECLARATION}", "".join(SOURCES.values()), re.M))
    assert "renderConsole" in names
    assert [name for name, count in names.items() if count > 1] == []


def test_each_import_takes_exported_names_without_renaming_them():
    for path, source in SOURCES.items():
        for statement in re.findall(r"^import [^;]*;", source, re.M):
            found = re.fullmatch(r'import \{([^}]*)\} from "(.+)";', statement)
            assert found, f"{path}: {statement}"
            names, origin = found.groups()
            other = SOURCES[(path.parent / origin).resolve()]
            exported = re.findall(f"^export {DECLARATION}", other, re.M)
            assert set(re.findall(r"\w+", names)) <= set(exported), f"{path}: {statement}"
