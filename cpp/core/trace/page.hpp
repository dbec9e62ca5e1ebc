// The argument and the answer of the admin action `trace` (docs/spec/client-protocol.md).
//
// The argument is JSON. The answer is binary, because JSON would cost a busy cluster much of its
// throughput:
//
//   page    := node now_us started_us next more { sized(event) }*
//   event   := kind time_us peer id sized(name) sized(note) content count { content }*
//   content := epoch round node slot sized(commands)
//
// All numbers are unsigned LEB128, and so is the length in sized(). The contents after `count` are
// those that a Promise reports. A later release may add kinds, and append to an event.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "core/trace/event.hpp"

namespace paxledger::trace {

// A place among the events of one process of a node.
struct Cursor {
  Timestamp started;       // of the process; zero: the reader knows none yet
  std::uint64_t next = 0;  // the number of the next event; the first has 0
};

struct Query {
  Cursor cursor;  // of the previous page
  // How long the reader has been tracing. With the cursor of another process, it gets all events of
  // a process that is younger than this, and otherwise only new ones.
  std::uint64_t age_us = 0;
  bool heartbeats = false;
};

struct Page {
  NodeId node;
  Timestamp now;  // by the clock of the node
  Cursor cursor;
  bool more = false;  // further events wait
  std::vector<Event> events;
};

[[nodiscard]] std::string encode_query(const Query& query);
// An empty text is the default query. Errors: bad_request.
[[nodiscard]] Result<Query> parse_query(std::string_view text);

[[nodiscard]] std::string encode_page(const Page& page);
// Leaves out events of unknown kinds. All texts are safe to print, whatever the node has sent.
// Errors: damaged.
[[nodiscard]] Result<Page> parse_page(std::string_view bytes);

}  // namespace paxledger::trace
