// Whether the answers that clients got are linearizable.
//
// To search for an order that explains a history takes exponential time (Wing and Gong, "Testing
// and verifying concurrent objects", 1993). Here the chain is that order, so it only has to be
// checked.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "sim/checks/agreed_history.hpp"

namespace paxledger::sim {

// The key of sim/run/timed_requests.hpp, whose writes are not among the operations.
inline constexpr std::string_view kTimedKey = "timed";

// What a client asked for, and the last answer that it got.
struct Operation {
  // Conditional deletes (kv::Remove with a revision) are missing, so simulations do
  // not check them. A new kind would be drawn in Clients::draw_kind(), which changes every trace,
  // and checked in is_right() (linearizability.cpp).
  enum class Kind : std::uint8_t {
    put,
    remove,
    compare_and_put,
    get,         // linearizable; leaves no block behind
    get_local,   // what the node has, which may be old
    get_ledger,  // a command of the chain
  };
  Kind kind = Kind::put;
  std::size_t client = 0;
  std::string key;
  std::string value;  // to write
  Revision expected;  // of compare_and_put; 0: the key is not there
  SessionId session;  // of a command
  Sequence sequence;
  bool receipt = false;

  NodeId node;  // that was asked last
  std::uint64_t attempts = 0;
  Instant begun;
  std::optional<Instant> answered;
  ErrorCode code = ErrorCode::timeout;
  std::optional<std::string> found;  // by a read
  Revision revision;
  Height height;  // of the node when it answered

  [[nodiscard]] bool is_read() const { return kind >= Kind::get; }
  // Whether the client knows the outcome. If not, the operation may take effect at any time or
  // never.
  [[nodiscard]] bool is_done() const {
    return answered && (code == ErrorCode::ok || code == ErrorCode::not_found ||
                        code == ErrorCode::compare_failed);
  }
};

// As in results and plans, e.g. "delete".
[[nodiscard]] std::string_view to_string(Operation::Kind kind);

// Checks that the chain explains the answers (Herlihy and Wing, "Linearizability", 1990):
//  1. Every answer is right at the place of its operation in the chain.
//  2. No operation comes after one that began when it had ended.
// Each key is checked by itself. Returns what is wrong, or nothing.
[[nodiscard]] std::string check_linearizable(const std::vector<Operation>& operations,
                                             const AgreedHistory& chain);

}  // namespace paxledger::sim
