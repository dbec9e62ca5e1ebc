// Which messages of a small world are obsolete: too late to have an effect that matters.

#include "sim/explore/small_world.hpp"

namespace paxledger::sim {

SmallWorld::MessageSummary::MessageSummary(const Flight& flight)
    : from(flight.from.value() - 1), to(flight.to.value() - 1) {
  const auto set = [this](Kind its_kind, const paxos::Ballot& its_ballot, Height its_height = {}) {
    kind = its_kind;
    ballot = its_ballot;
    height = its_height;
  };
  const paxos::Message& message = flight.message;
  if (const auto* prepare = std::get_if<paxos::Prepare>(&message)) {
    set(Kind::question, prepare->ballot);
  } else if (const auto* accept = std::get_if<paxos::Accept>(&message)) {
    set(Kind::question, accept->ballot);
  } else if (const auto* promise = std::get_if<paxos::Promise>(&message)) {
    set(Kind::promise, promise->ballot);
  } else if (const auto* accepted = std::get_if<paxos::Accepted>(&message)) {
    set(Kind::accepted, accepted->ballot, height_of(accepted->slot));
  } else if (const auto* nack = std::get_if<paxos::Nack>(&message)) {
    set(Kind::nack, nack->promised);
  } else if (const auto* heartbeat = std::get_if<paxos::Heartbeat>(&message)) {
    if (heartbeat->leading) set(Kind::heartbeat, heartbeat->promised, heartbeat->head.height);
  } else if (const auto* take_over = std::get_if<paxos::TakeOver>(&message)) {
    set(Kind::take_over, take_over->ballot);
  } else if (const auto* fetch = std::get_if<paxos::FetchBlocks>(&message)) {
    set(Kind::fetch, {}, fetch->first);
  } else if (const auto* blocks = std::get_if<paxos::Blocks>(&message)) {
    set(Kind::blocks, {}, Height(blocks->first.value() + blocks->blocks.size() - 1));
  }
}

bool SmallWorld::is_obsolete(const SmallState& state, std::uint32_t message) const {
  const MessageSummary& flight = message_summaries_[message];
  const NodeSummary& from = node_summaries_[state.nodes[flight.from]];
  const NodeSummary& to = node_summaries_[state.nodes[flight.to]];
  // Without what a crash may still undo.
  const bool may_crash = state.crashes < bounds_.crashes;
  const paxos::Ballot& promised = may_crash ? to.promised_durably : to.promised;
  const paxos::Ballot& sender = may_crash ? from.promised_durably : from.promised;
  // The message is refused, and the Nack is without effect: the sender has promised a higher
  // ballot, or is in an earlier epoch than the receiver.
  const bool is_refused =
      flight.ballot < promised && (flight.ballot < sender || flight.ballot.epoch < promised.epoch);
  switch (flight.kind) {
    case MessageSummary::Kind::other:
      return false;
    case MessageSummary::Kind::question:
      return is_refused;
    case MessageSummary::Kind::heartbeat:
      return is_refused || (flight.ballot == promised && flight.height <= to.height);
    case MessageSummary::Kind::promise:
      // No ballot is used twice, so this promise can never count again.
      return to.role != engine::Role::candidate || to.promised != flight.ballot;
    case MessageSummary::Kind::accepted:
      return to.role != engine::Role::leader || to.promised != flight.ballot ||
             flight.height <= to.height;
    case MessageSummary::Kind::nack:
      // The receiver only uses higher ballots, or is in an earlier epoch.
      return flight.ballot <= promised || flight.ballot.epoch > to.promised.epoch;
    case MessageSummary::Kind::take_over:
      return flight.ballot < promised && !promised.is_none();
    case MessageSummary::Kind::fetch:
      return flight.height <= from.height;
    case MessageSummary::Kind::blocks:
      return flight.height <= to.height;
  }
  return false;
}

}  // namespace paxledger::sim
