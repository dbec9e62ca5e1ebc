#include "cli/import/document_keys.hpp"

#include <algorithm>

namespace paxledger::cli {
namespace {

enum class Exporter : std::uint8_t { scan, etcd, consul };

// An item of any export, as `scan` would print it.
Json as_scan_item(const Element& element, Exporter exporter) {
  Json item = Json::object();
  const auto copy = [&](const std::string& name, bool is_base64) {
    const Element* const member = element.find(name);
    if (member == nullptr) return;
    item[is_base64 ? name + "_base64" : name] =
        is_base64 && member->is_null() ? "" : member->value();
  };
  if (exporter == Exporter::etcd) item["value_base64"] = "";  // etcd omits an empty value
  copy("key", exporter == Exporter::etcd);
  copy("value", exporter != Exporter::scan);
  copy("key_base64", false);
  copy("value_base64", false);
  const Element* const lease = element.find("lease");
  if (lease != nullptr && !lease->is_null() && lease->text != "0") item["lease"] = 1;
  return item;
}

Result<void> read_items(const Element& list, Exporter exporter, const KeySink& sink) {
  if (list.kind != Element::Kind::list) return line_error(list.line, "expected a list of keys");
  for (const Element& each : list.children) {
    if (auto read = read_scan_item(as_scan_item(each, exporter), each.line, sink); !read)
      return read;
  }
  return {};
}

bool any_item_has(const Element& list, std::string_view name) {
  return std::ranges::any_of(list.children, [name](const Element& each) { return each.has(name); });
}

Result<void> read_etcd_export(const Element& root, bool is_chosen, const KeySink& sink) {
  const Element* const items = root.find("kvs");
  if (items == nullptr) {
    if (root.has("header")) return {};
    return line_error(root.line, "expected the output of `etcdctl get -w json`");
  }
  if (!is_chosen && !items->children.empty() && !any_item_has(*items, "value")) {
    return line_error(
        items->line,
        "no key has a value, as with --keys-only; to write empty values, pass --format etcd");
  }
  return read_items(*items, Exporter::etcd, sink);
}

Result<void> read_settings(const Element& map, const std::string& path, const KeySink& sink) {
  for (const Element& member : map.children) {
    const std::string key = path + member.name;
    const bool is_section = member.kind == Element::Kind::map && !member.children.empty();
    auto read = is_section ? read_settings(member, key.ends_with('/') ? key : key + '/', sink)
                           : sink({member.line, key, member.value()});
    if (!read) return read;
  }
  return {};
}

}  // namespace

Result<void> read_scan_item(const Json& item, std::uint64_t line, const KeySink& sink) {
  if (!item.is_object())
    return line_error(line, R"(expected JSON such as {"key": "a", "value": "1"})");
  auto key = need_bytes(item, "key");
  auto value = key ? need_bytes(item, "value") : key;
  if (!value) return line_error(line, value.error().message);
  return sink(
      {line, std::move(*key), std::move(*value), get_or(item, "lease", std::uint64_t{0}) != 0});
}

Result<void> read_document(const Element& root, std::string_view format, const KeySink& sink) {
  const bool is_chosen = !format.empty();
  const bool is_list = root.kind == Element::Kind::list;
  const Element* const header = root.find("header");
  if (format == "etcd" || (!is_chosen && header != nullptr && header->has("cluster_id")))
    return read_etcd_export(root, is_chosen, sink);
  if (format == "consul" || (!is_chosen && is_list && any_item_has(root, "flags")))
    return read_items(root, Exporter::consul, sink);
  if (is_list) return read_items(root, Exporter::scan, sink);
  if (root.kind != Element::Kind::map) return line_error(root.line, "expected names with values");

  const Element* const items = root.find("items");
  const bool is_scan = root.has("height") && items != nullptr &&
                       items->kind == Element::Kind::list &&
                       (items->children.empty() || any_item_has(*items, "revision"));
  if (root.has("error") && (is_scan || root.has("outcome_unknown"))) {
    return line_error(root.find("error")->line, "it is the output of a command that failed");
  }
  if (is_scan) return read_items(*items, Exporter::scan, sink);
  if (!is_chosen && root.has("key") && (root.has("value") || root.has("value_base64"))) {
    return line_error(
        root.line,
        R"("key" and "value" may be one key or two settings; put one key into a list, or pass --format json or yaml for settings)");
  }
  return read_settings(root, "", sink);
}

}  // namespace paxledger::cli
