// The SUB and XSUB sockets of one entry.
#pragma once

#include "servers/zeromq/entry_parts.hpp"
#include "servers/zeromq/sockets/connection.hpp"
#include "servers/zeromq/subscribers/named_subscription.hpp"
#include "servers/zeromq/subscribers/shared_feed.hpp"

namespace paxledger::zeromq {

// It outlives the roles that it makes.
class Subscriptions {
 public:
  Subscriptions(const EntryParts& parts, SharedFeed& feed) : parts_(parts), feed_(feed) {}

  [[nodiscard]] std::unique_ptr<Role> make_role(Connection& connection);
  // Those of the whole topic, for its XPUB sockets.
  [[nodiscard]] PrefixBoard& prefixes() { return feed_.prefixes(); }
  void tick() { named_.absences.take_expired(parts_.services.loop.now()); }
  void add_to(EntryReport& report) const { report.circles += named_.circles; }
  // Gives back what it still holds in the cluster. Precondition: it has no role.
  void close() { named_.absences.take_expired(Instant::never()); }

 private:
  const EntryParts parts_;
  SharedFeed& feed_;
  NamedSubscription::Shared named_;
};

}  // namespace paxledger::zeromq
