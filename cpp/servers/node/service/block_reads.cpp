#include "servers/node/service/block_reads.hpp"

#include <algorithm>
#include <utility>

#include "base/invariant.hpp"

namespace paxledger::node {

bool BlockReads::begin_for_peer() {
  if (peers_under_way_ >= kPeersMax) return false;
  ++peers_under_way_;
  return true;
}

void BlockReads::end_for_peer() {
  invariant(peers_under_way_ > 0, "a peer's read ends once");
  --peers_under_way_;
}

std::optional<RequestKey> BlockReads::add_for_client(ClientBlockRead read) {
  Kind& kind = kinds_[read.history ? 1 + read.history->query.index() : 0];
  auto& queue = kind.queues[read.connection];
  queue.push_back(std::move(read));
  ++kind.size;
  if (has_room_for_client()) {
    ++waiting_;
    return std::nullopt;
  }
  Kind& fullest = *std::ranges::max_element(kinds_, {}, &Kind::size);
  const auto longest = std::ranges::max_element(fullest.queues, {}, [](const auto& each) {
    return std::pair(each.second.size(), each.second.back().request);
  });
  const RequestKey refused = longest->second.back().request;
  longest->second.pop_back();
  if (longest->second.empty()) fullest.queues.erase(longest);
  --fullest.size;
  return refused;
}

std::optional<ClientBlockRead> BlockReads::next_for_client() {
  if (waiting_ == 0 || clients_under_way_ >= kClientsAtOnce) return std::nullopt;
  do {
    turn_ = (turn_ + 1) % kinds_.size();
  } while (kinds_[turn_].size == 0);
  Kind& kind = kinds_[turn_];
  auto next = kind.queues.upper_bound(kind.last);
  if (next == kind.queues.end()) next = kind.queues.begin();
  ClientBlockRead read = std::move(next->second.front());
  next->second.pop_front();
  if (next->second.empty()) kind.queues.erase(next);
  kind.last = read.connection;
  --kind.size;
  --waiting_;
  ++clients_under_way_;
  return read;
}

void BlockReads::end_for_client() {
  invariant(clients_under_way_ > 0, "a client's read ends once");
  --clients_under_way_;
}

std::vector<RequestKey> BlockReads::take_waiting() {
  std::vector<RequestKey> requests;
  for (Kind& kind : kinds_) {
    for (const auto& [connection, queue] : std::exchange(kind.queues, {})) {
      for (const ClientBlockRead& read : queue) requests.push_back(read.request);
    }
    kind.size = 0;
  }
  waiting_ = 0;
  return requests;
}

}  // namespace paxledger::node
