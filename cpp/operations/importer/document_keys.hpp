// The keys in JSON or YAML: settings, or an export of Paxledger, etcd or Consul.
#pragma once

#include "operations/importer/document.hpp"

namespace paxledger::importer {

// `format` is that of --format. If it is empty, a document with two meanings is an error.
[[nodiscard]] Result<void> read_document(const Element& root, std::string_view format,
                                         const KeySink& sink, const Observer& observer);

}  // namespace paxledger::importer
