#include "operations/importer/formats.hpp"

#include <fmt/format.h>

#include <unordered_map>

#include <filesystem>
#include <new>
#include "base/os/input_file.hpp"
#include "base/try.hpp"
#include "core/kv/commands/layout.hpp"
#include "operations/importer/csv_file.hpp"
#include "operations/importer/document_keys.hpp"
#include "operations/importer/encoding.hpp"
#include "operations/importer/env_file.hpp"
#include "operations/importer/export_items.hpp"
#include "operations/importer/properties_file.hpp"

namespace paxledger::importer {
namespace {

// The longest key and value, with six characters for each byte.
constexpr std::size_t kImportLineBytesMax = 6 * (kv::kKeyBytesMax + kv::kValueBytesMax) + 4096;

// Holds one line at a time.
Result<void> read_json_lines(ImportSource& source, ExportItems& items) {
  for (TextCursor in;;) {
    ASSIGN_OR_RETURN(text, source.peek_line(kImportLineBytesMax));
    if (text.empty()) return {};
    source.skip(text.size());
    in.rest = text;
    in.take_while(" \t\n");
    if (trimmed(in.rest).empty()) continue;
    if (text.size() > kImportLineBytesMax)
      return line_error(in.line, "it is longer than any key with its value", ErrorCode::too_large);
    RETURN_IF_ERROR(source.check_decoded(in.rest, in.line));
    RETURN_IF_ERROR(items.add_line(in.rest, in.line));
  }
}

// Empty if the name does not tell.
std::string format_by_name(const std::filesystem::path& path) {
  const std::string name = lower_ascii(path.filename().string());
  if (name.ends_with(".jsonl") || name.ends_with(".ndjson")) return "jsonl";
  if (name.ends_with(".json")) return "json";
  if (name.ends_with(".yaml") || name.ends_with(".yml")) return "yaml";
  if (name.ends_with(".csv") || name.ends_with(".tsv")) return "csv";
  if (name.ends_with(".properties")) return "properties";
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

// Returns the name of the reader. The lines of an export may be in a file of any name.
Result<std::string> choose_reader(ImportSource& source, const ImportFormat& format,
                                  const std::string& by_name) {
  if (!format.columns.empty()) return std::string("csv");
  const bool is_export = format.name == "etcd" || format.name == "consul";
  if (!format.name.empty() && !is_export) return format.name;
  ASSIGN_OR_RETURN(line, source.peek_line(kImportLineBytesMax));
  const auto first = parse_json_document(line);
  if (first && (first->has("key") || first->has("key_base64"))) return std::string("jsonl");
  if (is_export) return std::string("json");
  if (trimmed(line).empty()) return std::string("jsonl");
  if (!by_name.empty()) return by_name;
  ASSIGN_OR_RETURN(text, source.whole());
  return format_by_content(text);
}

// Tools disagree on which of two values of a setting wins.
KeySink without_repeats(const KeySink& sink, std::string remedy = "remove one of them") {
  return [&sink, remedy = std::move(remedy), seen = std::unordered_map<std::string, ImportedKey>()](
             ImportedKey each) mutable -> Result<void> {
    const auto [first, is_new] = seen.try_emplace(each.key, ImportedKey{each.line, {}, each.value});
    if (is_new) return sink(std::move(each));
    if (first->second.value == each.value) return {};
    return line_error(each.line, fmt::format("{} has another value in line {}; {}",
                                             shorten(each.key), first->second.line, remedy));
  };
}

Result<void> read_yaml(std::string_view text, const ImportFormat& format, const KeySink& sink,
                       const Observer& observer) {
  ASSIGN_OR_RETURN(documents, parse_yaml_documents(text));
  const std::size_t count = documents.size();
  if (format.document || count == 1) {
    const std::size_t number = format.document.value_or(1);
    if (number < 1 || number > count) {
      return Error{ErrorCode::bad_request, fmt::format("--document {}: the file has {} document{}",
                                                       number, count, count == 1 ? "" : "s")};
    }
    return read_document(documents[number - 1], format.name, without_repeats(sink), observer);
  }
  const KeySink joined = without_repeats(
      sink, fmt::format("remove one of them, or choose one of the {} documents with --document N",
                        count));
  for (const Element& root : documents)
    RETURN_IF_ERROR(read_document(root, format.name, without_repeats(joined), observer));
  return {};
}

Result<void> read_any_format(os::InputFile& file, const ImportFormat& format, const KeySink& sink,
                             const Observer& observer) {
  ASSIGN_OR_RETURN(start, file.peek(3));
  ASSIGN_OR_RETURN(decoder, decoder_for(format.encoding, start));
  ImportSource source(file, std::move(decoder), format.encoding, observer);
  const std::string by_name = format_by_name(file.name());
  ASSIGN_OR_RETURN(reader, choose_reader(source, format, by_name));
  if (format.document && reader != "yaml") {
    return Error{ErrorCode::bad_request, "--document is for YAML, but the file is read as " +
                                             reader + "; remove it, or pass --format yaml"};
  }
  if (reader == "jsonl") {
    ExportItems items(format.name, sink);
    RETURN_IF_ERROR(read_json_lines(source, items));
    return items.finish(observer);
  }

  ASSIGN_OR_RETURN(text, source.whole());
  const KeySink once = without_repeats(sink);
  if (reader == "csv") return read_csv(text, format.columns, once, observer);
  if (reader == "properties") return read_properties(text, once);
  if (reader == "env") {
    if (!format.name.empty()) return read_env(text, KnownBy::option, once);
    return read_env(text, by_name.empty() ? KnownBy::content : KnownBy::name, once);
  }
  if (reader == "json") {
    ASSIGN_OR_RETURN(root, parse_json_document(text));
    return read_document(root, format.name, once, observer);
  }
  return read_yaml(text, format, sink, observer);
}

}  // namespace

Result<void> read_import_file(os::InputFile& file, const ImportFormat& format, const KeySink& sink,
                              const Observer& observer) {
  try {
    return read_any_format(file, format, sink, observer);
  } catch (const std::bad_alloc&) {
    return Error{ErrorCode::too_large,
                 "it does not fit into memory; split it, or convert it to JSON lines"};
  }
}

}  // namespace paxledger::importer
