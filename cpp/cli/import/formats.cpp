#include "cli/import/formats.hpp"

#include <fmt/format.h>

#include <unordered_map>

#include "cli/import/csv_file.hpp"
#include "cli/import/document_keys.hpp"
#include "cli/import/env_file.hpp"
#include "client/transport/client.hpp"

namespace paxledger::cli {
namespace {

// The longest key and value, with six characters for each byte.
constexpr std::size_t kImportLineBytesMax = 6 * (kv::kKeyBytesMax + kv::kValueBytesMax) + 4096;

// Holds one line at a time.
Result<void> read_json_lines(ImportSource& source, const KeySink& sink) {
  for (TextCursor in;;) {
    const auto text = source.peek_line(kImportLineBytesMax);
    if (!text) return text.error();
    if (text->empty()) return {};
    source.skip(text->size());
    in.rest = *text;
    in.take_while(" \t\n");
    if (trimmed(in.rest).empty()) continue;
    if (text->size() > kImportLineBytesMax)
      return line_error(in.line, "it is longer than any key with its value", ErrorCode::too_large);
    if (auto read = read_scan_item(parse(in.rest), in.line, sink); !read) return read;
  }
}

// Empty if the name does not tell.
std::string format_by_name(const std::filesystem::path& path) {
  const std::string name = lower_ascii(path.filename().string());
  if (name.ends_with(".jsonl") || name.ends_with(".ndjson")) return "jsonl";
  if (name.ends_with(".json")) return "json";
  if (name.ends_with(".yaml") || name.ends_with(".yml")) return "yaml";
  if (name.ends_with(".csv") || name.ends_with(".tsv")) return "csv";
  return name.ends_with(".env") || name.starts_with(".env.") ? "env" : "";
}

Result<std::string> format_by_content(std::string_view text) {
  using namespace std::string_literals;
  TextCursor in{text};
  in.skip_comments();
  const std::string_view first = trimmed(in.take_until("\n"));
  if (first.find_first_of("{[") == 0 || first.starts_with("//")) return "json"s;
  const bool is_csv = has_csv_header(text);
  if (is_csv && first.starts_with("sep=")) return "csv"s;
  if (first.empty() || starts_with_variable(first)) return "env"s;
  const bool is_yaml = first.starts_with("---") || first.starts_with("%YAML") ||
                       first.ends_with(':') ||
                       first.find(": ") < first.find_first_of(kCsvSeparators);
  if (is_yaml && is_csv)
    return line_error(in.line,
                      "it may be YAML, or the title of a table; pass --format yaml or csv");
  if (is_yaml) return "yaml"s;
  if (is_csv || first.find_first_of(kCsvSeparators) != std::string_view::npos) return "csv"s;
  return line_error(in.line,
                    "expected JSON, YAML, CSV or NAME=value; name the format with --format");
}

Result<std::string> recognize_format(ImportSource& source, const std::string& file_name) {
  // The lines of `scan` may be in a file of any name.
  const auto line = source.peek_line(kImportLineBytesMax);
  if (!line) return line.error();
  const auto first = parse_json_document(*line);
  if (trimmed(*line).empty() || (first && (first->has("key") || first->has("key_base64"))))
    return std::string("jsonl");
  if (std::string named = format_by_name(file_name); !named.empty()) return named;
  const auto text = source.whole();
  return text ? format_by_content(*text) : text.error();
}

// Tools disagree on which of two values of a setting wins.
KeySink without_repeats(const KeySink& sink) {
  return [&sink, seen = std::unordered_map<std::string, ImportedKey>()](
             ImportedKey each) mutable -> Result<void> {
    const auto [first, is_new] = seen.try_emplace(each.key, ImportedKey{each.line, {}, each.value});
    if (is_new) return sink(std::move(each));
    if (first->second.value == each.value) return {};
    return line_error(each.line, fmt::format("{} has another value in line {}; remove one of them",
                                             shorten(each.key), first->second.line));
  };
}

}  // namespace

Result<void> read_import_file(net::InputFile& file, const ImportFormat& format,
                              const KeySink& sink) {
  ImportSource source(file);
  Result<std::string> name = format.columns.empty() ? format.name : "csv";
  if (name->empty()) name = recognize_format(source, file.name());
  if (!name) return name.error();
  if (*name == "jsonl") return read_json_lines(source, sink);

  const auto text = source.whole();
  if (!text) return text.error();
  const KeySink once = without_repeats(sink);
  if (*name == "csv") return read_csv(*text, format.columns, once);
  if (*name == "env") return read_env(*text, !format.name.empty(), once);
  const auto root = *name == "yaml" ? parse_yaml_document(*text) : parse_json_document(*text);
  return root ? read_document(*root, format.name, once) : root.error();
}

}  // namespace paxledger::cli
