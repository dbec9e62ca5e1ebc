// The PULL sockets of one entry.
#pragma once

#include "servers/zeromq/entry_parts.hpp"
#include "servers/zeromq/sockets/connection.hpp"
#include "servers/zeromq/workers/worker_pool.hpp"

namespace paxledger::zeromq {

// It outlives the roles that it makes.
class PullWorkers {
 public:
  explicit PullWorkers(const EntryParts& parts);

  // Begins to take messages. Idempotent. Precondition: the topic is prepared.
  void start() { pool_.start(); }
  // Returns null after it has refused the connection.
  [[nodiscard]] std::unique_ptr<Role> make_role(Connection& connection);
  void tick() { pool_.tick(); }
  void add_to(EntryReport& report) const;
  // Gives back what it still holds in the cluster. Precondition: it has no role.
  void close() { pool_.close(); }

 private:
  const EntryParts parts_;
  WorkerPool pool_;
};

}  // namespace paxledger::zeromq
