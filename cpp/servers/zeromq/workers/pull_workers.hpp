// The PULL sockets of one entry. pull_pool.hpp explains how they are served.
#pragma once

#include "servers/zeromq/entry_parts.hpp"
#include "servers/zeromq/sockets/connection.hpp"

namespace paxledger::zeromq {

class PullPool;

// It outlives the roles that it makes.
class PullWorkers {
 public:
  explicit PullWorkers(const EntryParts& parts);
  PullWorkers(const PullWorkers&) = delete;
  PullWorkers& operator=(const PullWorkers&) = delete;
  ~PullWorkers();

  // Begins to take messages. Idempotent. Precondition: the topic is prepared.
  void start();
  [[nodiscard]] std::unique_ptr<Role> make_role(Connection& connection);
  void tick();
  void add_to(EntryReport& report) const;
  // Gives back what it still holds in the cluster. Precondition: it has no role.
  void close();

 private:
  const EntryParts parts_;
  const std::unique_ptr<PullPool> pool_;
};

}  // namespace paxledger::zeromq
