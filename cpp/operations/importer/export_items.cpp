#include "operations/importer/export_items.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/try.hpp"

namespace paxledger::importer {
namespace {

// Returns the program whose items have a member of this name, or an empty string.
std::string_view exporter_with(std::string_view member) {
  const std::string name = lower_ascii(member);
  if (name == "create_revision" || name == "mod_revision") return "etcd";
  return name == "flags" || name == "createindex" || name == "modifyindex" ? "consul" : "";
}

// Returns an item of any export as `scan` would print it.
Json as_scan_item(const Element& element, std::string_view format) {
  Json item = Json::object();
  const auto copy = [&](const std::string& name, bool is_base64) {
    const Element* const member = element.find(name);
    if (member == nullptr) return;
    item[is_base64 ? name + "_base64" : name] =
        is_base64 && member->is_null() ? "" : member->value();
  };
  if (format == "etcd") item["value_base64"] = "";  // etcd omits an empty value
  copy("key", format == "etcd");
  copy("value", format == "etcd" || format == "consul");
  for (const char* const name : {"key_base64", "value_base64", "revision"}) copy(name, false);
  const Element* const lease = element.find("lease");
  if (lease != nullptr && !lease->is_null() && lease->text != "0") item["lease"] = 1;
  return item;
}

bool can_be_base64(const std::string& text) {
  return need_bytes({{"value_base64", text}}, "value").ok();
}

// Short words such as "true" are valid base64 too, but seldom of readable text.
bool looks_like_base64(const std::string& value) {
  constexpr std::size_t kLongerThanAWord = 80;
  const auto decoded = need_bytes({{"value_base64", value}}, "value");
  if (!decoded) return false;
  return value.ends_with('=') || value.size() > kLongerThanAWord ||
         terminal::escape_message(*decoded) == *decoded;
}

}  // namespace

bool is_etcd_item(const Element& item) {
  return std::ranges::any_of(
      item.children, [](const Element& each) { return exporter_with(each.name) == "etcd"; });
}

void ExportItems::note_member(std::string_view name, std::uint64_t line, const char* as_text) {
  if (!format_.empty() || refusal_) return;
  exporter_ = exporter_with(name);
  if (exporter_.empty()) return;
  refusal_ = line_error(
      line,
      fmt::format("\"{0}\" belongs to an export of {1}, which uses base64; pass --format {1} to "
                  "decode it, or --format {2} if it is decoded already",
                  name, exporter_, as_text));
}

Result<void> ExportItems::add(const Element& item) {
  for (const Element& member : item.children) note_member(member.name, item.line, "json or yaml");
  return add_json(as_scan_item(item, format_), item.line);
}

Result<void> ExportItems::add_line(std::string_view text, std::uint64_t line) {
  const Json item = parse(text);
  if (!item.is_object())
    return line_error(line, R"(expected JSON such as {"key": "a", "value": "1"})");
  if (format_ == "etcd" || format_ == "consul") {
    ASSIGN_OR_RETURN(element, parse_json_document(text, line));
    return add(element);
  }
  for (const auto& member : item.items()) note_member(member.key(), line, "jsonl");
  return add_json(item, line);
}

Result<void> ExportItems::add_json(const Json& item, std::uint64_t line) {
  auto key = need_bytes(item, "key");
  if (!key) return line_error(line, key.error().message);
  auto value = need_bytes(item, "value");
  // Both exporters leave out an empty value.
  if (!value && refusal_ && values_ != Evidence::is_decoded) return *refusal_;
  if (!value) return line_error(line, value.error().message);
  if (format_.empty() && !has_plain_value_ && !value->empty()) {
    const bool is_ours = item.contains("revision") || item.contains("value_base64");
    has_plain_value_ = is_ours || !looks_like_base64(*value);
    has_encoded_value_ = !has_plain_value_;
  }
  const bool has_lease = terminal::get_or(item, "lease", 0.0) != 0;  // etcd's may be negative
  ImportedKey imported{line, std::move(*key), std::move(*value), has_lease};
  return refusal_ ? add_foreign(item, std::move(imported)) : sink_(std::move(imported));
}

Result<void> ExportItems::add_foreign(const Json& item, ImportedKey key) {
  if (exporter_ != "etcd" || item.contains("key_base64") || !can_be_base64(key.key)) {
    keys_ = Evidence::is_decoded;
  } else if (looks_like_base64(key.key)) {
    keys_ = std::max(keys_, Evidence::may_be_encoded);
  }
  if (item.contains("value_base64") || !can_be_base64(key.value)) {
    values_ = Evidence::is_decoded;
  } else if (!key.value.empty()) {
    values_ = std::max(values_, Evidence::may_be_encoded);
  }
  held_bytes_ += sizeof key + key.key.size() + key.value.size();
  held_.push_back(std::move(key));
  if (keys_ == Evidence::may_be_encoded || values_ == Evidence::may_be_encoded) {
    if (held_bytes_ > kDocumentBytesMax) return *refusal_;
    return {};
  }
  held_bytes_ = 0;
  for (ImportedKey& each : std::exchange(held_, {})) RETURN_IF_ERROR(sink_(std::move(each)));
  return {};
}

Result<void> ExportItems::finish(const Observer& observer) const {
  if (!held_.empty()) return *refusal_;
  if (!has_encoded_value_) return {};
  observer.warn(
      "all values look like base64, and are not decoded; if they come from etcd or Consul, pass "
      "--format etcd or consul");
  return {};
}

}  // namespace paxledger::importer
