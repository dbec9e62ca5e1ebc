// Serves a REQ or DEALER socket: each of its messages is published, and gets one reply.
//
// At an entry without a group, the reply is the number of the message. At one with a group, it is
// the reply of a worker. A request that cannot succeed gets one frame that begins with "error: ".
//
// Invariant: numbers and "error: too large" come in the order of the requests. The replies of
// workers come in the order in which the workers finish.
#pragma once

#include <deque>
#include <map>

#include "client/bus/replies.hpp"
#include "servers/zeromq/senders/publisher.hpp"
#include "servers/zeromq/sockets/connection.hpp"

namespace paxledger::zeromq {

class Requester final : public Role {
 public:
  // `replies` is null at an entry without a group.
  Requester(Connection& connection, Services& services, Tally& tally, Publisher& publisher,
            std::shared_ptr<client::Replies> replies);
  ~Requester() override;

  void on_event(zmtp::Event event, const zmtp::Decoder& decoder) override;
  void tick(Instant now) override;
  void drain() override;
  [[nodiscard]] bool accepts_input() const override;
  [[nodiscard]] std::size_t held_bytes() const override {
    return held_bytes_ + connection_.output_bytes();
  }

 private:
  struct Request {
    std::string envelope;  // in ZMTP
    bool is_refused = false;
    client::Replies::Ticket ticket = 0;
  };

  void on_stored(Revision number);
  void on_answer(Revision number, const client::Answer& answer);
  void answer_refused();
  void reply(const Request& request, zmtp::Frames frames);
  [[nodiscard]] bool is_waiting() const { return !unstored_.empty() || !at_workers_.empty(); }

  Connection& connection_;
  Services& services_;
  Tally& tally_;
  Publisher& publisher_;
  const std::shared_ptr<client::Replies> replies_;
  Callbacks callbacks_{services_.loop};

  std::deque<Request> unstored_;
  std::map<Revision, Request> at_workers_;
  std::size_t held_bytes_ = 0;
  Instant replied_at_;
  bool is_draining_ = false;
};

}  // namespace paxledger::zeromq
