// Counts how many of the messages of one connection its reader has received.
//
// A *receipt* is the PONG for a PING that follows a batch of messages. libzmq answers a PING only
// when it has queued all earlier messages for the program. The context of the PING is the number of
// messages that were sent, so a PONG needs no table.
//
// A message is *settled* when it need not be sent again. With `resend`, that is only when that many
// later ones, and one more, have a receipt: the program may end with a full queue, and with one
// message in its hands.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/bytes.hpp"

namespace paxledger::zeromq {

// Invariant: settled <= confirmed <= sent.
class Receipts {
 public:
  explicit Receipts(std::uint64_t resend) : held_back_(resend == 0 ? 0 : resend + 1) {}

  void note_sent(std::size_t count) { sent_ += count; }
  // Returns the context of a PING if messages were sent since the last one, and else nothing.
  [[nodiscard]] std::string take_ping() {
    std::string context;
    if (std::exchange(asked_, sent_) != sent_) append_le(context, sent_);
    return context;
  }
  // Ignores a PONG that answers none of those PINGs.
  void on_pong(std::string_view context) {
    if (context.size() != sizeof(sent_)) return;
    const auto count = read_le<std::uint64_t>(context, 0);
    if (count <= asked_) confirmed_ = std::max(confirmed_, count);
  }
  // A peer of ZMTP 3.0 has no PONG. Its messages count once the system has taken them.
  void confirm_all() { confirmed_ = sent_; }

  // Returns how many further messages are settled since the last call, the oldest first.
  [[nodiscard]] std::size_t take_settled() {
    const std::uint64_t settled = confirmed_ - std::min(confirmed_, held_back_);
    return settled - std::exchange(settled_, settled);
  }
  [[nodiscard]] bool holds_back() const { return held_back_ > 0; }
  [[nodiscard]] std::uint64_t unconfirmed() const { return sent_ - confirmed_; }

 private:
  std::uint64_t held_back_;
  std::uint64_t sent_ = 0;
  std::uint64_t asked_ = 0;
  std::uint64_t confirmed_ = 0;
  std::uint64_t settled_ = 0;
};

}  // namespace paxledger::zeromq
