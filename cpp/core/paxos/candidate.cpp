#include "core/paxos/candidate.hpp"

#include <algorithm>

namespace paxledger::paxos {

Candidate::Candidate(Ballot ballot, Slot first, Instant now)
    : sent_at(now), progressed_at(now), ballot_(ballot), first_(first) {}

std::optional<Prepare> Candidate::on_promise(NodeId from, const Promise& promise) {
  if (promise.ballot != ballot_ || votes_.contains(from)) return std::nullopt;
  Slot& next = next_part_.try_emplace(from, first_).first->second;
  if (promise.first != next) return std::nullopt;  // repeated or early

  ++parts_taken_;
  applied_elsewhere_ = std::max(applied_elsewhere_, promise.applied);
  for (const auto& accepted : promise.accepted) {
    auto& best = values_[accepted.slot];
    // P2c: of all reported values of a slot, the one with the highest ballot.
    if (best.ballot < accepted.ballot) best = accepted;
  }
  next = promise.through.next();
  if (promise.complete) {
    votes_.insert(from);
    return std::nullopt;
  }
  return Prepare{ballot_, next};
}

Prepare Candidate::prepare_for(NodeId peer) const {
  const auto report = next_part_.find(peer);
  return Prepare{ballot_, report == next_part_.end() ? first_ : report->second};
}

}  // namespace paxledger::paxos
