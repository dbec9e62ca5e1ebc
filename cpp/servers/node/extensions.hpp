// What a program may add to the ports and the log of a node. Each part is optional.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "core/kv/tree/tree.hpp"
#include "network/net/clients/translator.hpp"
#include "servers/node/tracing/trace_log.hpp"

namespace paxledger::node {

// Functions that change the text of a page. The thread of the HTTP server calls them.
struct PageFilters {
  std::function<std::string(std::string)> status;
  std::function<std::string(std::string)> metrics;
};

struct Extensions {
  // Gives the state that the node has applied. Only the running event loop may call it.
  using AppliedTree = std::function<const kv::Tree&()>;
  std::function<std::unique_ptr<net::Translator>(AppliedTree)> make_translator;
  PageFilters pages;
  TraceLog trace_log = TraceLog::nothing;
};

}  // namespace paxledger::node
