#include "core/engine/consensus/validate.hpp"

#include <algorithm>
#include <cstdint>
#include <variant>

namespace paxledger::engine {

namespace {

// A new round costs a disk sync, and a slot a message, so no correct node gets this far. One
// invalid message can raise the round by one step, and 2^31 steps are left.
constexpr std::uint64_t kRoundStepMax = std::uint64_t{1} << 32;
constexpr std::uint64_t kPositionMax = std::uint64_t{1} << 60;
// How far accepted slots may be above the applied ones.
constexpr std::uint64_t kOpenSlotsMax = std::uint64_t{1} << 24;

struct Validator {
  NodeId from;
  Round highest_round;

  // The messages without a function of their own may hold any values.
  template <class Message>
  bool operator()(const Message& /*message*/) const {
    return true;
  }
  bool operator()(const paxos::Heartbeat& m) const {
    const bool own = !m.leading || m.promised.node == from;
    return ballot(m.promised) && own && position(m.head.height) && m.confirmed <= m.head.height;
  }
  bool operator()(const paxos::PreVote& m) const { return ballot(m.ballot) && owns(m.ballot); }
  bool operator()(const paxos::PreVoteReply& m) const {
    return ballot(m.ballot) && ballot(m.promised);
  }
  bool operator()(const paxos::Prepare& m) const {
    return ballot(m.ballot) && binds(m.ballot) && position(m.first) && m.first > Slot(0);
  }
  bool operator()(const paxos::Promise& m) const {
    // Without progress, the candidate would ask for the next part for ever.
    const bool progresses = m.complete || (!m.accepted.empty() && m.through >= m.first);
    return ballot(m.ballot) && position(m.first) && position(m.through) && position(m.applied) &&
           progresses && accepted(m);
  }
  bool operator()(const paxos::Accept& m) const {
    return ballot(m.ballot) && binds(m.ballot) && position(m.slot) && position(m.applied) &&
           m.applied < m.slot;
  }
  bool operator()(const paxos::Accepted& m) const { return ballot(m.ballot); }
  bool operator()(const paxos::Nack& m) const { return ballot(m.promised); }
  bool operator()(const paxos::ReadIndexReply& m) const { return position(m.index); }
  bool operator()(const paxos::ReadProbe& m) const { return ballot(m.ballot) && binds(m.ballot); }
  bool operator()(const paxos::ReadProbeAck& m) const { return ballot(m.ballot); }
  bool operator()(const paxos::TakeOver& m) const { return owns(m.ballot); }
  bool operator()(const paxos::FetchBlocks& m) const { return position(m.first); }
  bool operator()(const paxos::Blocks& m) const {
    return position(m.first) && position(m.head.height);
  }

 private:
  [[nodiscard]] bool ballot(const paxos::Ballot& b) const {
    return b.is_none() || reaches(b, 2 * kRoundStepMax);
  }
  [[nodiscard]] bool reaches(const paxos::Ballot& b, std::uint64_t steps) const {
    return b.round <= highest_round || b.round.value() - highest_round.value() <= steps;
  }
  // A ballot that this node will promise: only one step above, so that other nodes, which may have
  // seen a lower round, still take the next round of this one.
  [[nodiscard]] bool binds(const paxos::Ballot& b) const {
    return owns(b) && reaches(b, kRoundStepMax);
  }
  [[nodiscard]] bool owns(const paxos::Ballot& b) const { return b.node == from && !b.is_none(); }
  template <class Position>
  [[nodiscard]] static bool position(Position p) {
    return p.value() <= kPositionMax;
  }
  [[nodiscard]] bool accepted(const paxos::Promise& m) const {
    Slot above = m.first.value() == 0 ? Slot(0) : Slot(m.first.value() - 1);
    const std::uint64_t open_max = std::max(m.first, m.applied).value() + kOpenSlotsMax;
    return std::all_of(m.accepted.begin(), m.accepted.end(), [&](const auto& value) {
      const bool rises = value.slot > above;
      above = value.slot;
      return rises && value.slot <= m.through && value.slot.value() <= open_max &&
             ballot(value.ballot) && !value.ballot.is_none() && value.ballot <= m.ballot;
    });
  }
};

}  // namespace

bool is_valid(const paxos::Message& message, NodeId from, Round highest_round) {
  return std::visit(Validator{from, highest_round}, message);
}

}  // namespace paxledger::engine
