// Serves a PUB, XPUB or PUSH socket: its messages are published, and it hears nothing of that.
#pragma once

#include "servers/zeromq/senders/publisher.hpp"
#include "servers/zeromq/sockets/connection.hpp"
#include "servers/zeromq/subscribers/prefix_relay.hpp"

namespace paxledger::zeromq {

// Returns the value that stores these frames, or nothing after it has counted the refusal. The
// value may point into `buffer` or into a frame. `event` is `message` or `too_large`.
[[nodiscard]] std::optional<std::string_view> value_of(zmtp::Event event, zmtp::Frames frames,
                                                       std::size_t bytes_max, Tally& tally,
                                                       std::string& buffer);

class Sender final : public Role {
 public:
  Sender(Connection& connection, Tally& tally, Publisher& publisher, PrefixBoard& prefixes);

  void on_event(zmtp::Event event, const zmtp::Decoder& decoder) override;
  void on_output_empty() override;
  void tick(Instant now) override;
  void drain() override;
  [[nodiscard]] bool accepts_input() const override;
  [[nodiscard]] std::size_t held_bytes() const override {
    return relay_ ? relay_->held_bytes() : 0;
  }

 private:
  Connection& connection_;
  Tally& tally_;
  Publisher& publisher_;
  std::string buffer_;                // for value_of()
  std::optional<PrefixRelay> relay_;  // for an XPUB socket
  bool is_draining_ = false;
};

}  // namespace paxledger::zeromq
