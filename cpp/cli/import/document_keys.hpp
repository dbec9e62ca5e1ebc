// The keys in JSON or YAML: settings, or an export of Paxledger, etcd or Consul.
#pragma once

#include "cli/import/document.hpp"

namespace paxledger::cli {

// One item of `scan`: {"key": "a", "value": "1"}.
[[nodiscard]] Result<void> read_scan_item(const Json& item, std::uint64_t line,
                                          const KeySink& sink);

// `format` is that of --format. If it is empty, a document with two meanings is an error.
[[nodiscard]] Result<void> read_document(const Element& root, std::string_view format,
                                         const KeySink& sink);

}  // namespace paxledger::cli
