// The sockets of one entry that send requests, and those that reply to them.
#pragma once

#include "client/bus/replies.hpp"
#include "servers/zeromq/entry_parts.hpp"
#include "servers/zeromq/senders/publisher.hpp"
#include "servers/zeromq/sockets/connection.hpp"
#include "servers/zeromq/workers/worker_pool.hpp"

namespace paxledger::zeromq {

// It outlives the roles that it makes.
class Requests {
 public:
  Requests(const EntryParts& parts, Publisher& publisher);

  // Begins to take messages. Idempotent. Precondition: the topic is prepared.
  void start() { pool_.start(); }
  [[nodiscard]] std::unique_ptr<Role> make_requester(Connection& connection);
  // Precondition: the entry has a group.
  [[nodiscard]] std::unique_ptr<Role> make_worker(Connection& connection);
  void tick() { pool_.tick(); }
  void add_to(EntryReport& report) const;
  // Gives back what it still holds in the cluster. Precondition: it has no role.
  void close() { pool_.close(); }

 private:
  const EntryParts parts_;
  Publisher& publisher_;
  std::shared_ptr<client::Replies> replies_;  // if the entry has a group
  WorkerPool pool_;
};

}  // namespace paxledger::zeromq
