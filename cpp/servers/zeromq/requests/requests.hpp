// The sockets of one entry that send requests, and those that reply to them.
//
// The two sides meet only in the cluster, so they may be at different fronts:
//
//   Requester -> Caller -> the topic -> WorkerPool -> RequestWorker -> the worker's socket
//   Outbox <- client::Replies and FurtherReplies <- the keys of replies <- ReplyWriter <-'
#pragma once

#include "servers/zeromq/entry_parts.hpp"
#include "servers/zeromq/requests/request_worker.hpp"
#include "servers/zeromq/requests/routing_ids.hpp"

namespace paxledger::zeromq {

// It outlives the roles that it makes.
class Requests {
 public:
  Requests(const EntryParts& parts, Publisher& publisher);
  Requests(const Requests&) = delete;
  Requests& operator=(const Requests&) = delete;
  ~Requests();

  // Begins to take messages. Idempotent. Precondition: the topic is prepared.
  void start() { workers_.pool.start(); }
  [[nodiscard]] std::unique_ptr<Role> make_requester(Connection& connection);
  // Precondition: the entry has a group.
  [[nodiscard]] std::unique_ptr<Role> make_worker(Connection& connection);
  void tick();
  void add_to(EntryReport& report) const;
  // Gives back what it still holds in the cluster. Precondition: it has no role.
  void close() { workers_.pool.close(); }

 private:
  const EntryParts parts_;
  CallerParts callers_;
  RoutingIds routing_ids_;
  RequestWorkerParts workers_;
};

}  // namespace paxledger::zeromq
