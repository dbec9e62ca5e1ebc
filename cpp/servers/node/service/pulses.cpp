#include "servers/node/service/pulses.hpp"

namespace paxledger::node {

bool Pulses::subscribe(Subscription subscription, Instant now) {
  const net::ConnectionId connection = subscription.connection;
  if (planned_.size() >= kSubscriptionsMax && !planned_.contains(connection)) return false;
  const auto [place, is_new] = planned_.try_emplace(connection);
  Planned& planned = place->second;
  planned.subscription = std::move(subscription);
  // A renewal must not skip a pulse that is due.
  if (is_new || planned.due > now) plan(planned, now);
  return true;
}

void Pulses::cancel(net::ConnectionId connection) {
  if (const auto planned = planned_.extract(connection))
    timetable_.erase({planned.mapped().due, connection});
}

std::vector<Pulses::Subscription> Pulses::take_due(Instant now) {
  std::vector<Subscription> due;
  while (next_due() <= now) {
    const net::ConnectionId connection = timetable_.begin()->second;
    Planned& planned = planned_.at(connection);
    if (now > planned.subscription.until) {
      cancel(connection);
      continue;
    }
    due.push_back(planned.subscription);
    plan(planned, now);
  }
  return due;
}

// The number of the connection decides at which step of each interval it gets its pulse.
void Pulses::plan(Planned& planned, Instant now) {
  const net::ConnectionId connection = planned.subscription.connection;
  const auto period = static_cast<std::uint64_t>(planned.subscription.interval / kStep);
  const auto present = static_cast<std::uint64_t>(now.since_origin() / kStep);
  const std::uint64_t next = present + period - (present + connection.value()) % period;
  timetable_.erase({planned.due, connection});
  planned.due = Instant(kStep * static_cast<std::int64_t>(next));
  timetable_.emplace(planned.due, connection);
}

}  // namespace paxledger::node
