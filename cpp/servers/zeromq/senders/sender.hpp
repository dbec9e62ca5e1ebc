// Serves a PUB, XPUB or PUSH socket: its messages are published, and it hears nothing of that.
#pragma once

#include "servers/zeromq/senders/publisher.hpp"
#include "servers/zeromq/sockets/connection.hpp"

namespace paxledger::zeromq {

// Returns the value that stores these frames, or nothing after it has counted the refusal. The
// value may point into `buffer` or into a frame. `event` is `message` or `too_large`.
[[nodiscard]] std::optional<std::string_view> value_of(zmtp::Event event, zmtp::Frames frames,
                                                       std::size_t bytes_max, Tally& tally,
                                                       std::string& buffer);

class Sender final : public Role {
 public:
  Sender(Connection& connection, Tally& tally, Publisher& publisher);

  void on_event(zmtp::Event event, const zmtp::Decoder& decoder) override;
  void tick(Instant now) override;
  void drain() override { connection_.shut_in_gap(); }
  [[nodiscard]] bool accepts_input() const override { return !publisher_.backlog().is_full(); }

 private:
  Connection& connection_;
  Tally& tally_;
  Publisher& publisher_;
  std::string buffer_;  // for value_of()
};

}  // namespace paxledger::zeromq
