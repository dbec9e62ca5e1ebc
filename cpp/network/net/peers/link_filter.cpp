#include "network/net/peers/link_filter.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace paxledger::net {

namespace {

constexpr std::uint32_t kMillion = 1'000'000;
// A reordered packet is delayed by up to twice the link's delay plus this.
constexpr Duration kReorderWithin = std::chrono::milliseconds(10);

}  // namespace

std::uint32_t parts_per_million(double probability) {
  if (!(probability > 0)) return 0;
  return static_cast<std::uint32_t>(std::lround(std::min(probability, 1.0) * kMillion));
}

void LinkFilter::set(NodeId peer, const LinkFault& fault) {
  if (fault.is_none()) {
    faults_.erase(peer);
  } else {
    faults_[peer] = fault;
  }
  last_due_.erase(peer);
  if (!fault.blocked) return;
  for (auto it = delayed_.begin(); it != delayed_.end();) {
    if (it->second.to != peer) {
      ++it;
      continue;
    }
    delayed_bytes_ -= it->second.data.size();
    drops_.count(DropReason::fault_injected);
    it = delayed_.erase(it);
  }
}

void LinkFilter::clear() {
  faults_.clear();
  last_due_.clear();
}

bool LinkFilter::happens(std::uint32_t ppm) {
  return ppm > 0 && prng_.chance(ppm, kMillion);
}

Duration LinkFilter::up_to(Duration most) {
  if (most <= Duration::zero()) return Duration::zero();
  return Duration(
      static_cast<Duration::rep>(prng_.below(static_cast<std::uint64_t>(most.count()) + 1)));
}

void LinkFilter::offer(OutgoingPacket packet, Instant now, std::vector<OutgoingPacket>& ready) {
  const auto found = faults_.find(packet.to);
  const auto distance = distances_.find(packet.to);
  if (found == faults_.end() && distance == distances_.end()) {
    ready.push_back(std::move(packet));
    return;
  }
  LinkFault fault = found == faults_.end() ? LinkFault{} : found->second;
  if (distance != distances_.end()) fault.delay += distance->second;
  const bool is_large = packet.data.size() > fault.above_bytes;
  if (fault.blocked || happens(fault.drop_ppm) || (is_large && happens(fault.drop_large_ppm))) {
    drops_.count(DropReason::fault_injected);
    return;
  }
  const int copies = happens(fault.duplicate_ppm) ? 2 : 1;
  for (int copy = 1; copy <= copies; ++copy) {
    Instant due = now + fault.delay + up_to(fault.jitter);
    if (happens(fault.reorder_ppm)) {
      due = due + up_to(2 * (fault.delay + fault.jitter) + kReorderWithin);
    } else {
      Instant& last = last_due_[packet.to];
      due = std::max(due, last);
      last = due;
    }
    OutgoingPacket leaving = packet;
    if (due <= now) {
      ready.push_back(std::move(leaving));
    } else {
      hold(std::move(leaving), due);
    }
  }
}

void LinkFilter::hold(OutgoingPacket packet, Instant due) {
  if (delayed_.size() >= kDelayedPacketsMax ||
      delayed_bytes_ + packet.data.size() > kDelayedBytesMax) {
    drops_.count(DropReason::queue_full);
    return;
  }
  delayed_bytes_ += packet.data.size();
  delayed_.emplace(due, std::move(packet));
}

void LinkFilter::take_due(Instant now, std::vector<OutgoingPacket>& ready) {
  while (!delayed_.empty() && delayed_.begin()->first <= now) {
    auto due = delayed_.extract(delayed_.begin());
    delayed_bytes_ -= due.mapped().data.size();
    ready.push_back(std::move(due.mapped()));
  }
}

Instant LinkFilter::next_deadline() const {
  return delayed_.empty() ? Instant::never() : delayed_.begin()->first;
}

bool LinkFilter::accepts_from(NodeId peer) const {
  const auto found = faults_.find(peer);
  return found == faults_.end() || !found->second.blocked_incoming;
}

}  // namespace paxledger::net
