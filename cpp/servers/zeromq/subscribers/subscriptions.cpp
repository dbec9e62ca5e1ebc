#include "servers/zeromq/subscribers/subscriptions.hpp"

#include "servers/zeromq/subscribers/plain_subscription.hpp"

namespace paxledger::zeromq {

std::unique_ptr<Role> Subscriptions::make_role(Connection& connection) {
  const Subscription::Parts parts{connection, parts_.services, parts_.tally, parts_.settings,
                                  feed_};
  if (parts_.settings.subscriber.empty()) return std::make_unique<PlainSubscription>(parts);
  return std::make_unique<NamedSubscription>(parts, named_);
}

}  // namespace paxledger::zeromq
