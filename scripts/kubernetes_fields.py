"""Writes cpp/core/kubernetes/schema_rows.inc: the numbers, names and types of Kubernetes' fields.

Usage: kubernetes_fields.py [--check]     --check: only compare the file with what would be written

It reads the Go modules k8s.io/api and k8s.io/apimachinery, in the version that tests/etcd/go.mod
names. Their .proto files give numbers and types. The tags of their Go structs give the names that
kubectl shows. cpp/core/kubernetes/schema.hpp has the grammar of the table.
"""

from __future__ import annotations

import json
import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
TABLE = ROOT / "cpp/core/kubernetes/schema_rows.inc"
META = "k8s.io.apimachinery.pkg.apis.meta.v1"

# Types that the reader knows by itself.
SCALARS = {
    "string": "string",
    "bytes": "bytes",
    "int32": "int",
    "int64": "int",
    "bool": "bool",
    f"{META}.Time": "time",
    f"{META}.MicroTime": "time",
    f"{META}.FieldsV1": "json",
    "k8s.io.apimachinery.pkg.runtime.RawExtension": "json",
    "k8s.io.apimachinery.pkg.api.resource.Quantity": "quantity",
    "k8s.io.apimachinery.pkg.util.intstr.IntOrString": "intorstring",
}
# An API server stores no objects of these packages.
NEVER_STORED = re.compile(
    r"\.(admission|apidiscovery|authentication|authorization|imagepolicy|extensions)\.|apps\.v1beta"
)

MESSAGE = re.compile(r"^message (\w+) \{\n(.*?)^\}", re.M | re.S)
FIELD = re.compile(r"^  (optional|repeated|map<string,) \.?([\w.]+)>? (\w+) = (\d+);", re.M)
STRUCT = re.compile(r"^type (\w+) struct \{\n(.*?)^\}", re.M | re.S)
MEMBER = re.compile(r"^\t(\w[^`\n]*)`(.*protobuf:\"\w+,(\d+).*)`", re.M)

Field = tuple[str, str]  # all before the type, and the type


def download(module: str) -> tuple[Path, str]:
    """The folder and the version of a module."""
    command = ["go", "-C", str(ROOT / "tests/etcd"), "mod", "download", "-json", module]
    found = json.loads(subprocess.check_output(command))
    return Path(found["Dir"]), found["Version"]


def json_tags(source: str) -> dict[tuple[str, str], tuple[str, bool]]:
    """For a struct and a field number: the name in JSON, and whether JSON leaves a zero out."""
    tags = {}
    for struct, body in STRUCT.findall(source):
        for declaration, tag, number in MEMBER.findall(body):
            if found := re.search(r'json:"([^",]*)([^"]*)"', tag):
                tags[struct, number] = (found[1], "omit" in found[2] and "*" not in declaration)
    return tags


def read_package(folder: Path, messages: dict[str, list[Field]], names: dict[str, str]) -> None:
    """Adds the fields of its messages, and their names in the table, such as apps/v1.Deployment."""
    proto = (folder / "generated.proto").read_text(encoding="utf-8")
    files = [file for file in sorted(folder.glob("*.go")) if not file.name.endswith("_test.go")]
    source = "".join(file.read_text(encoding="utf-8") for file in files)
    package = re.findall(r"^package (.*);", proto, re.M)[0]
    group = re.findall(r'^const GroupName = "(.*)"', source, re.M)[0]
    tags = json_tags(source)
    for message, body in MESSAGE.findall(proto):
        names[f"{package}.{message}"] = f"{group}/{folder.name}.{message}".lstrip("/")
        fields = messages[f"{package}.{message}"] = []
        for label, kind, proto_name, number in FIELD.findall(body):
            name, omits_zero = tags.get((message, number), (proto_name, False))
            shape = {"repeated": "*", "map<string,": "%"}.get(label, "?" if omits_zero else "=")
            is_local = kind[0].isupper()
            fields.append((f"{number}:{name}:{shape}", f"{package}.{kind}" if is_local else kind))


def table() -> str:
    """The kinds that can be stored, and all messages within them."""
    (api, version), (machinery, _) = download("k8s.io/api"), download("k8s.io/apimachinery")
    messages: dict[str, list[Field]] = {}
    names: dict[str, str] = {}
    for proto in [*api.glob("*/*/generated.proto"), machinery / "pkg/apis/meta/v1/generated.proto"]:
        read_package(proto.parent, messages, names)
    waiting = [
        message
        for message, fields in messages.items()
        if any(kind == f"{META}.ObjectMeta" for _, kind in fields)
        and not NEVER_STORED.search(message)
    ]
    names |= SCALARS
    rows: dict[str, str] = {}
    while waiting:
        message = waiting.pop()
        if message not in SCALARS and message not in rows:
            fields = messages[message]
            rows[message] = " ".join([names[message], *(at + names[kind] for at, kind in fields)])
            waiting += [kind for _, kind in fields]
    return (
        "// Written by scripts/kubernetes_fields.py; do not edit.\n"
        f"// Field numbers, names and types of k8s.io/api and k8s.io/apimachinery {version},\n"
        "// which are by The Kubernetes Authors, under the Apache License 2.0.\n"
    ) + "".join(f'"{row}",\n' for row in sorted(rows.values()))


def main(arguments: list[str]) -> int:
    """Writes or compares the table; returns the exit code."""
    if not arguments:
        TABLE.write_text(table(), encoding="utf-8")
    elif arguments != ["--check"]:
        print(__doc__)
        return 0 if arguments[0] in {"-h", "--help"} else 2
    elif TABLE.read_text(encoding="utf-8") != table():
        print(f"{TABLE} is out of date; run scripts/kubernetes_fields.py", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
