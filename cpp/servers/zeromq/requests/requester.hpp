// Serves a REQ or DEALER socket that sends requests. Its Caller publishes them, and gets the
// replies. A socket with a routing id also has the callers of its earlier connections.
#pragma once

#include "servers/zeromq/requests/routing_ids.hpp"

namespace paxledger::zeromq {

class Requester final : public Role, private RoutingIds::Holder {
 public:
  Requester(Connection& connection, CallerParts& parts, RoutingIds& routing_ids);
  ~Requester() override;

  void on_event(zmtp::Event event, const zmtp::Decoder& decoder) override;
  void on_output_empty() override;
  void tick(Instant now) override;
  void drain() override;
  [[nodiscard]] bool accepts_input() const override;
  [[nodiscard]] std::size_t held_bytes() const override {
    return bytes_of(callers_) + connection_.output_bytes();
  }

 private:
  void inherit(Callers callers) override;
  void test_link() override;
  void attach_callers();
  void on_sent();
  [[nodiscard]] bool is_req() const { return connection_.peer().type == zmtp::SocketType::req; }

  Connection& connection_;
  CallerParts& parts_;
  RoutingIds& routing_ids_;
  const std::string routing_id_;

  Callers callers_;                   // The first one gets the new requests.
  std::optional<Instant> attach_at_;  // Until then, inherited replies wait.
  Instant replied_at_;
  bool has_read_message_ = false;
  bool has_asked_ = false;
  bool is_draining_ = false;
};

}  // namespace paxledger::zeromq
