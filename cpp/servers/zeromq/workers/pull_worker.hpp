// Serves a PULL socket: it gets its share of a group's messages, and a receipt (receipts.hpp)
// acknowledges them. Those that are not settled go back to the group when the connection ends.
#pragma once

#include <deque>

#include "servers/zeromq/logic/receipts.hpp"
#include "servers/zeromq/sockets/connection.hpp"
#include "servers/zeromq/workers/worker_pool.hpp"

namespace paxledger::zeromq {

class PullWorker final : public Role, private Worker {
 public:
  PullWorker(Connection& connection, WorkerPool& pool, std::uint64_t resend);
  ~PullWorker() override;

  void on_event(zmtp::Event event, const zmtp::Decoder& decoder) override;
  void on_output_empty() override;
  void drain() override;

 private:
  [[nodiscard]] std::size_t room() const override;
  void give(std::shared_ptr<client::Message> message) override;
  void settle();

  Connection& connection_;
  WorkerPool& pool_;
  Receipts receipts_;
  std::deque<std::shared_ptr<client::Message>> unsettled_;
  bool is_draining_ = false;
};

}  // namespace paxledger::zeromq
