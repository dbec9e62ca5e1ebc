#include "servers/node/peers/pending_sends.hpp"

#include <iterator>
#include <utility>

#include "base/invariant.hpp"

namespace paxledger::node {

void PendingSends::add(Ticket ticket, std::vector<paxos::Envelope> messages) {
  invariant(ticket > newest_, "tickets rise");
  newest_ = ticket;
  messages_.emplace(ticket, std::move(messages));
}

std::vector<paxos::Envelope> PendingSends::release(Ticket durable) {
  std::vector<paxos::Envelope> released;
  const auto end = messages_.upper_bound(durable);
  for (auto each = messages_.begin(); each != end; ++each) {
    released.insert(released.end(), std::make_move_iterator(each->second.begin()),
                    std::make_move_iterator(each->second.end()));
  }
  messages_.erase(messages_.begin(), end);
  return released;
}

}  // namespace paxledger::node
