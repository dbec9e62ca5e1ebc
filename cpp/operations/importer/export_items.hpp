// The items of an export of Paxledger, etcd or Consul, such as {"key": "a", "value": "1"}.
//
// All three use these two names, but etcd writes both in base64, and Consul the value. A filter
// such as jq can remove what tells them apart, or can decode them. So an item that resembles one
// of etcd or Consul, and may be base64, is held back until another item shows that the file is
// decoded. If none does, the file is refused until the user names the format.
#pragma once

#include <optional>
#include <vector>

#include "operations/importer/document.hpp"

namespace paxledger::importer {

[[nodiscard]] bool is_etcd_item(const Element& item);

class ExportItems {
 public:
  // The formats "etcd" and "consul" decode. Any other keeps the text. With none, it must be
  // evident.
  ExportItems(std::string_view format, const KeySink& sink) : format_(format), sink_(sink) {}

  [[nodiscard]] Result<void> add(const Element& item);
  [[nodiscard]] Result<void> add_line(std::string_view text, std::uint64_t line);
  // Fails if items are still held back. Warns if all values may be base64, although nothing else
  // says so.
  [[nodiscard]] Result<void> finish(const Observer& observer) const;

 private:
  // What the items so far tell about all keys, or about all values. It only ever rises.
  enum class Evidence : std::uint8_t { none, may_be_encoded, is_decoded };

  // Notes a member that only an export of etcd or Consul has. `as_text` names the formats that
  // would keep the text.
  void note_member(std::string_view name, std::uint64_t line, const char* as_text);
  [[nodiscard]] Result<void> add_json(const Json& item, std::uint64_t line);
  [[nodiscard]] Result<void> add_foreign(const Json& item, ImportedKey key);

  std::string_view format_;
  const KeySink& sink_;
  bool has_plain_value_ = false;
  bool has_encoded_value_ = false;

  std::string_view exporter_;  // "etcd" or "consul", once an item has matched that format
  std::optional<Error> refusal_;
  Evidence keys_ = Evidence::none;
  Evidence values_ = Evidence::none;
  std::vector<ImportedKey> held_;
  std::size_t held_bytes_ = 0;
};

}  // namespace paxledger::importer
