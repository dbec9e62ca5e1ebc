// The SUB and XSUB sockets of one entry.
#pragma once

#include "servers/zeromq/entry_parts.hpp"
#include "servers/zeromq/sockets/connection.hpp"
#include "servers/zeromq/subscribers/shared_feed.hpp"

namespace paxledger::zeromq {

// It outlives the roles that it makes.
class Subscriptions {
 public:
  Subscriptions(const EntryParts& parts, SharedFeed& feed) : parts_(parts), feed_(feed) {}

  [[nodiscard]] std::unique_ptr<Role> make_role(Connection& connection);
  void tick() {}
  void add_to(EntryReport& /*report*/) const {}
  // Gives back what it still holds in the cluster. Precondition: it has no role.
  void close() {}

 private:
  const EntryParts parts_;
  SharedFeed& feed_;
};

}  // namespace paxledger::zeromq
