// Serves a REP socket: it gets one message of a group at a time, and its reply acknowledges that.
//
// The envelope is the number of the message. A socket that has connected again may still answer
// what it got on its old connection, and that reply must not count for another message.
#pragma once

#include "servers/zeromq/sockets/connection.hpp"
#include "servers/zeromq/workers/worker_pool.hpp"

namespace paxledger::zeromq {

class RepWorker final : public Role, private Worker {
 public:
  // A socket that has not replied within `silence_max` is disconnected.
  RepWorker(Connection& connection, Services& services, Tally& tally, WorkerPool& pool,
            Duration silence_max);
  ~RepWorker() override;

  void on_event(zmtp::Event event, const zmtp::Decoder& decoder) override;
  void on_output_empty() override { pool_.fill(); }
  void tick(Instant now) override;
  void drain() override;

 private:
  [[nodiscard]] std::size_t room() const override;
  void give(std::shared_ptr<client::Message> message) override;
  void end_attempt(client::Verdict::Kind kind, const std::string& error);

  Connection& connection_;
  Services& services_;
  Tally& tally_;
  WorkerPool& pool_;
  const Duration silence_max_;

  std::shared_ptr<client::Message> message_;
  std::string number_;  // of that message, in decimal
  Instant given_at_;
  bool is_draining_ = false;
};

}  // namespace paxledger::zeromq
