// Each format of `paxledger import`, and the detection of formats, and a named encoding.
#include <map>

#include "base/invariant.hpp"
#include "base/os/input_file.hpp"
#include "fuzz/memory_files.hpp"
#include "fuzz/target.hpp"
#include "operations/importer/formats.hpp"

namespace paxledger::fuzz {
namespace {

bool fuzz_import(const importer::ImportFormat& format, std::string_view input) {
  os::InputFile file = MemoryFile(input).open();
  std::size_t keys = 0;
  const auto count = [&keys](const importer::ImportedKey&) {
    ++keys;
    return Result<void>();
  };
  const auto read = importer::read_import_file(file, format, count, {});
  invariant(read || !read.error().message.empty(), "an error says what happened");
  return read && keys > 0;
}

Target import_target(const std::string& name, const importer::ImportFormat& format,
                     const Seeds& seeds) {
  return {"import_" + name, [format](std::string_view input) { return fuzz_import(format, input); },
          [seeds] { return seeds; }};
}

std::map<std::string, Seeds> import_seeds_by_format() {
  std::map<std::string, Seeds> seeds;
  seeds["jsonl"] = {R"({"key": "a", "value": "one two", "revision": 3})"
                    "\n\n"
                    R"({"key_base64": "/w==", "value_base64": "AA==", "lease": 7})"};
  seeds["json"] = {
      R"({"db": {"port": 5432, "hosts": ["a", "\u00e4\n"], "ratio": 1.5e3, "on": true}})",
      R"([{"key": "a", "value": "one two"}, {"key": "b", "value": "2"}])"};
  seeds["yaml"] = {
      "base: &b\n  port: 1\ncopy: *b\nmore:\n  <<: *b\n  list: [a, 'b']\n---\ntext: |\n  x\n",
      "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: app\ndata:\n  mode: safe\n"};
  seeds["csv"] = {"key,value\r\na,\"one, \"\"two\"\"\nthree\"\r\nb,2\r\n",
                  "sep=;\nkey;value\na;1\n", "key\tvalue\na\t1\n"};
  seeds["env"] = {"# comment\nexport A=1\nB=\"two\\nlines\" # why\nC='$literal'\nD=\n"};
  seeds["properties"] = {"a=1\n! comment\nb\\ c : one \\\n  two\nd \\u00e4\\ud83d\\ude00\\t\n"};
  seeds["etcd"] = {
      R"({"header": {"cluster_id": 1, "member_id": 1, "revision": 2, "raft_term": 2}, )"
      R"("count": 1, "kvs": [{"key": "YQ==", )"
      R"("create_revision": 2, "mod_revision": 2, "version": 1, "value": "MQ=="}]})"};
  seeds["consul"] = {R"([{"key": "a/b", "flags": 0, "value": "MQ=="}])"};
  return seeds;
}

}  // namespace

Targets import_targets() {
  using namespace std::string_literals;
  Targets targets;
  Seeds detectable{"\xff\xfeK\0=\0v\0\r\0\n\0"s};  // This is UTF-16.
  for (const auto& [name, seeds] : import_seeds_by_format()) {
    targets.push_back(import_target(name, {.name = name}, seeds));
    if (name != "properties") detectable.insert(detectable.end(), seeds.begin(), seeds.end());
  }
  targets.push_back(import_target("detected", {}, detectable));
  targets.push_back(import_target("columns",
                                  {.columns = {"name", "city"}, .encoding = "windows-1252"},
                                  {"id;name;city\n1;a;K\xf6ln\n"}));
  return targets;
}

}  // namespace paxledger::fuzz
