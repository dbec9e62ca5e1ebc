#include "operations/importer/document_keys.hpp"

#include <algorithm>
#include "base/try.hpp"
#include "network/config/quantities.hpp"
#include "operations/importer/export_items.hpp"
#include "operations/importer/yaml_scalars.hpp"

namespace paxledger::importer {
namespace {

// Returns the first scalar in a list or a map whose type depends on the reader of YAML, or null.
const Element* find_unclear_type(const Element& value) {
  for (const Element& child : value.children) {
    if (child.is_unquoted && json_of_scalar(child.text).empty() && may_have_type(child.text))
      return &child;
    if (const Element* const found = find_unclear_type(child)) return found;
  }
  return nullptr;
}

void warn_of_unclear_type(const Element& value, const Observer& observer) {
  const Element* const unclear = find_unclear_type(value);
  if (unclear == nullptr) return;
  observer.warn("line " + std::to_string(unclear->line) + ": " + shorten(unclear->text) +
                " is stored as a string of JSON; quote it, or write true, false or a plain number");
}

Result<void> read_items(const Element& list, std::string_view format, const KeySink& sink,
                        const Observer& observer = {}) {
  if (list.kind != Element::Kind::list) return line_error(list.line, "expected a list of keys");
  ExportItems items(format, sink);
  for (const Element& each : list.children) {
    if (const Element* const value = each.find("value")) warn_of_unclear_type(*value, observer);
    RETURN_IF_ERROR(items.add(each));
  }
  return items.finish(observer);
}

bool any_item_has(const Element& list, std::string_view name) {
  return std::ranges::any_of(list.children, [name](const Element& each) { return each.has(name); });
}

// etcd says with "more" that a limit left keys out, and with "count" how many the range has.
Result<void> check_is_whole(const Element& root, std::size_t keys, bool is_chosen) {
  const Element* const more = root.find("more");
  if (more != nullptr && more->text == "true") {
    return line_error(
        more->line,
        "the export is incomplete: it has \"more\": true; export again without --limit");
  }
  const Element* const count = root.find("count");
  if (is_chosen || count == nullptr) return {};
  if (config::parse_decimal<std::size_t>(count->text).value_or(0) <= keys) return {};
  return line_error(count->line, "the export is incomplete: it has " + std::to_string(keys) +
                                     " of " + count->text +
                                     " keys; if you removed the others, pass --format etcd");
}

Result<void> read_etcd_export(const Element& root, bool is_chosen, const KeySink& sink) {
  if (root.kind == Element::Kind::list) return read_items(root, "etcd", sink);
  const Element* const items = root.find("kvs");
  RETURN_IF_ERROR(check_is_whole(root, items == nullptr ? 0 : items->children.size(), is_chosen));
  if (items == nullptr) {
    if (root.has("header")) return {};
    return line_error(root.line, "expected the output of `etcdctl get -w json`");
  }
  if (!is_chosen && !items->children.empty() && !any_item_has(*items, "value")) {
    return line_error(
        items->line,
        "no key has a value, as with --keys-only; to write empty values, pass --format etcd");
  }
  return read_items(*items, "etcd", sink);
}

Result<void> read_settings(const Element& map, const std::string& path, const KeySink& sink,
                           const Observer& observer) {
  for (const Element& member : map.children) {
    const std::string key = path + member.name;
    const bool is_section = member.kind == Element::Kind::map && !member.children.empty();
    if (is_section) {
      RETURN_IF_ERROR(read_settings(member, key.ends_with('/') ? key : key + '/', sink, observer));
      continue;
    }
    warn_of_unclear_type(member, observer);
    RETURN_IF_ERROR(sink({member.line, key, member.value()}));
  }
  return {};
}

}  // namespace

Result<void> read_document(const Element& root, std::string_view format, const KeySink& sink,
                           const Observer& observer) {
  const bool is_chosen = !format.empty();
  const bool is_list = root.kind == Element::Kind::list;
  if ((format == "etcd" || format == "consul") && root.has("key"))
    return ExportItems(format, sink).add(root);
  const Element* const header = root.find("header");
  if (format == "etcd" || (!is_chosen && header != nullptr && header->has("cluster_id")))
    return read_etcd_export(root, is_chosen, sink);
  if (format == "consul" || (!is_chosen && is_list && any_item_has(root, "flags")))
    return read_items(root, "consul", sink);
  if (is_list) return read_items(root, format, sink, observer);
  if (root.kind != Element::Kind::map) return line_error(root.line, "expected names with values");

  const Element* const kvs = root.find("kvs");
  if (!is_chosen && kvs != nullptr && std::ranges::any_of(kvs->children, is_etcd_item)) {
    return line_error(root.line,
                      "it looks like an export of etcd without its header; pass --format etcd");
  }
  const Element* const items = root.find("items");
  const bool is_scan = root.has("height") && items != nullptr &&
                       items->kind == Element::Kind::list &&
                       (items->children.empty() || any_item_has(*items, "revision"));
  if (root.has("error") && (is_scan || root.has("outcome_unknown"))) {
    return line_error(root.find("error")->line, "it is the output of a command that failed");
  }
  if (is_scan) return read_items(*items, "json", sink);
  if (!is_chosen && root.has("key") && (root.has("value") || root.has("value_base64"))) {
    return line_error(
        root.line,
        R"("key" and "value" may be one key or two settings; put one key into a list, or pass --format json or yaml for settings)");
  }
  return read_settings(root, "", sink, observer);
}

}  // namespace paxledger::importer
