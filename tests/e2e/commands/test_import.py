"""`import` reads files as people have them, and writes nothing of a bad one."""

import json
import subprocess

import pytest

from cluster import COMMAND
from typed_input import shell
from waiting import TIME_SCALE

REFUSED = 6
KEYS = {"a/b": "x, é", "c": ""}
FILES = {
    "plain.csv": 'key,value\na/b,"x, é"\nc,\n',
    "sheet.csv": "Our settings;;\n;;\nNote; Value ;Name\nn;x, é;a/b\n\n;;\n;;c\n",
    "excel.csv": "sep=|\nkey|value\na/b|x, é\nkey|value\nc|",
    "tabs.tsv": "key\tvalue\n# note\na/b\tx, é\nc\t\n",
    ".env": '# note\nexport a/b = "x, é" # note\n\nc= # note\n',
    "settings.json": '{\n"a": {"b": "x, é"}, // note\n"c": ""}',
    "settings.yaml": "# note\n---\na:\n  b: x, é\nc: ''\n...\n",
    "etcd.json": '{"header": {"cluster_id": 1}, '
    '"kvs": [{"key": "YS9i", "value": "eCwgw6k="}, {"key": "Yw=="}]}',
    "consul.json": '[{"key": "a/b", "flags": 0, "value": "eCwgw6k="}, {"Key": "c", "Value": null}]',
    "scan.json": '{"height": 2, "items": '
    '[{"key": "a/b", "value_base64": "eCwgw6k=", "revision": 1}, {"key": "c", "value": ""}]}',
    "lines.csv": '\n{"key": "a/b", "value": "x, é"}\n \n{"key": "c", "value": ""}',
}


def dry_run(text, *options, file="-"):
    command = [COMMAND, "import", file, "--dry-run", "-o", "json", *options]
    data = text.encode(errors="surrogateescape")
    limit = 60 * TIME_SCALE
    run = subprocess.run(command, input=data, capture_output=True, timeout=limit, check=False)
    result = json.loads(run.stdout)
    assert run.returncode == (REFUSED if "error" in result else 0)
    return result.get("message") or {each["key"]: each["value"] for each in result["items"]}


@pytest.mark.parametrize("name", FILES)
@pytest.mark.quick
def test_every_format_is_recognized_in_a_pipe_and_as_windows_saves_it(name, tmp_path):
    assert dry_run(FILES[name]) == KEYS
    for encoding in ("utf-8-sig", "utf-16"):
        (tmp_path / name).write_text(FILES[name], encoding=encoding, newline="\r\n")
        assert dry_run("", file=tmp_path / name) == KEYS


def test_the_option_for_excel_reads_its_plain_csv_and_refuses_its_unicode(tmp_path):
    def saved_as(encoding):
        (tmp_path / "a.csv").write_text("key;value\nzürich;5 €\n", encoding, newline="\r\n")
        return dry_run("", "--encoding=windows-1252", file=tmp_path / "a.csv")

    assert saved_as("cp1252") == {"zürich": "5 €"}
    for encoding in ("utf-8-sig", "utf-16"):
        assert "remove --encoding" in saved_as(encoding)


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
@pytest.mark.parametrize(("name", "text"), [("a.env", "A=1\nB=2\n"), ("a.csv", "key,value\na,1\n")])
def test_files_that_were_joined_with_their_marks_are_refused(tmp_path, encoding, name, text):
    (tmp_path / name).write_bytes(2 * text.replace("\n", "\r\n").encode(encoding))
    assert "line 3: it begins with a byte order mark" in dry_run("", file=tmp_path / name)


@pytest.mark.parametrize(
    ("text", "keys"),
    [
        ("", {}),
        ('{"header": {"cluster_id": 1}}', {}),
        ('{"v": 1.10, "l": [1, "2", {"a": null}]}', {"v": "1.10", "l": '[1,"2",{"a":null}]'}),
        ("v: 010\nno: no\nl: [1.10, '2', x]", {"v": "010", "no": "no", "l": '[1.10,"2","x"]'}),
        ("a: &a {x: 1, y: 2}\nb: {<<: *a, y: 3}", {"a/x": "1", "a/y": "2", "b/x": "1", "b/y": "3"}),
        ("a: |\n  x\n  y\n", {"a": "x\ny\n"}),
        ('key,value\na," ""x""\ny"', {"a": ' "x"\ny'}),
        ("A='$X\\n'\nB=\"\\$X\\n\n\"\nC=a#b=5$", {"A": "$X\\n", "B": "$X\n\n", "C": "a#b=5$"}),
    ],
)
def test_values_keep_their_spelling(text, keys):
    assert dry_run(text) == keys


@pytest.mark.parametrize(
    ("text", "option", "keys"),
    [
        ("a;1\nb;2,5", "--columns=1,2", {"a": "1", "b": "2,5"}),
        ("Wert,Id\n1,a", "--columns=id,wert", {"a": "1"}),
        ("A=${B}", "--format=env", {"A": "${B}"}),
        ("Date: today\nkey,value\na,1", "--format=csv", {"a": "1"}),
        ('{\n"key": "a", "value": 1}', "--format=json", {"key": "a", "value": "1"}),
        ('{"header": {"cluster_id": 1}, "kvs": [{"key": "YQ=="}]}', "--format=etcd", {"a": ""}),
    ],
)
def test_an_ambiguous_file_names_the_option_that_decides(text, option, keys):
    message = dry_run(text)
    assert "line 1: " in message and option.split("=")[0] in message
    assert dry_run(text, option) == keys


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("key,value\na,1,5", "line 2: expected 2 cells"),
        ('key,value\na,"\n"\nb', "line 4: expected 2 cells"),
        ('key,value\na,"1\nb,2', "line 2: the quote is never closed"),
        ("key,value,Value\na,1,2", "line 1: two columns"),
        ("key,value\n,1", "line 2: invalid key"),
        ("A=1\nB=\udce9", "line 2: it is binary, or text in an unknown encoding"),
        ("A=1\nB", "line 2: expected NAME=value"),
        ("A=1\nA=2", "line 2: A has another value in line 1"),
        ('{"a/b": 1,\n"a": {"b": 2}}', "line 2: a/b has another value in line 1"),
        ('{"a": 1,\n"b" 2\n}', "line 2: expected JSON"),
        ('[\n{"key": "a", "flags": 0, "value": "?"}]', "is not base64"),
        ('{"height": 1, "items": [], "error": "timeout"}', "a command that failed"),
        ("[" * 200, "nested too deeply"),
        ("a: 1\n---\na: 2", "line 3: a has another value in line 1"),
        ('a: "1\nb: 2\n', "expected YAML"),
        ("---\n,", "expected YAML"),
        ("a: &a [*a]", "line 1: the alias contains itself"),
        ("a: !secret b", "line 1: the tag !secret"),
    ],
)
def test_a_bad_file_is_refused_with_the_cause(text, cause):
    assert cause in dry_run(text, "--prefix", "p/")


@pytest.mark.skipif(TIME_SCALE != 1, reason="sanitizers need more address space")
@pytest.mark.parametrize("name", ["weights", '"weights"'])
def test_a_file_that_does_not_fit_into_memory_is_refused(tmp_path, name):
    (tmp_path / "table.yaml").write_text(f"{{{name}: [{'1,' * 1_100_000}1]}}")
    line = "ulimit -v 262144; paxledger import table.yaml --dry-run"
    assert "split it" in shell(tmp_path, line, REFUSED).stderr


@pytest.mark.long
def test_yaml_in_brackets_is_refused_before_it_fills_the_memory():
    assert "in brackets has too many" in dry_run("{a: [" + "1," * 3_000_000 + "]}", "--format=yaml")


def test_only_a_whole_good_file_is_written(make_cluster):
    one = make_cluster(1).start()
    lines = "".join(json.dumps({"key": f"k{i}", "value": "v"}) + "\n" for i in range(3000))
    run = one.command("import", "-", input_text=lines + "{")
    assert run.returncode == REFUSED and "line 3001: " in run.stderr
    assert (
        "would import 3000 keys" in one.command("import", "-", "--dry-run", input_text=lines).stderr
    )
    assert one.json("scan", "--count")["count"] == 0
    one.command("import", "-", "--prefix", "p/", input_text=lines + '{"key": "k0", "value": "w"}')
    assert one.json("scan", "p/", "--count")["count"] == 3000
    assert one.json("get", "p/k0")["value"] == "w"
