// The items of an export of Paxledger, etcd or Consul, such as {"key": "a", "value": "1"}.
//
// All three use these two names, but etcd writes both in base64, and Consul the value. A filter
// such as jq can remove what tells them apart, or can decode them. So an item that only resembles
// one of etcd or Consul is refused until the user names the format.
#pragma once

#include "tools/importer/document.hpp"

namespace paxledger::importer {

[[nodiscard]] bool is_etcd_item(const Element& item);

class ExportItems {
 public:
  // The formats "etcd" and "consul" decode. Any other keeps the text. With none, it must be
  // evident.
  ExportItems(std::string_view format, const KeySink& sink) : format_(format), sink_(sink) {}

  [[nodiscard]] Result<void> add(const Element& item);
  [[nodiscard]] Result<void> add_line(std::string_view text, std::uint64_t line);
  // Warns if all values may be base64, although nothing else says so.
  void finish(const Observer& observer) const;

 private:
  [[nodiscard]] Result<void> add_json(const Json& item, std::uint64_t line);

  std::string_view format_;
  const KeySink& sink_;
  bool has_plain_value_ = false;
  bool has_encoded_value_ = false;
};

}  // namespace paxledger::importer
