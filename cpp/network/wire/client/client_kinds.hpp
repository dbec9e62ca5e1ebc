// Kinds of requests and replies (docs/spec/client-protocol.md). Never reuse a number.
#pragma once

#include <cstdint>

namespace paxledger::wire {

enum class RequestKind : std::uint8_t {
  execute = 1,
  get = 2,
  scan = 3,
  chain = 4,
  admin = 5,
  prove = 6,
  view = 7,
  history = 8,
  chain_with_outcomes = 9,
  watch = 10,
  leases = 11,
  diff = 12,
  turn = 13,
  topics = 14,
  lease_keys = 15,
  messages = 16,
  detailed_topics = 17,
  watch_with_runs = 18,
  prove_with_runs = 19,
};
enum class ReplyKind : std::uint8_t {
  value = 1,
  scan = 2,
  chain = 3,
  history = 4,
  chain_with_outcomes = 5,
  changes = 6,
};

}  // namespace paxledger::wire
