// A membership change that waits until nothing is in flight; then, until the new voters have a
// leader (docs/decisions/0025).
#pragma once

#include <optional>
#include <string>

#include "core/engine/membership/version_gate.hpp"
#include "core/engine/step.hpp"

namespace paxledger::engine {

// Invariants:
//  1. When a change is planned, each new voter follows this leader and has nearly all blocks.
//  2. An operator gets one answer, at the latest when the change ends.
class PlannedChange {
 public:
  [[nodiscard]] const std::optional<paxos::Membership>& next() const { return next_; }
  [[nodiscard]] Instant expires() const { return expires_; }  // for the operator
  // The height that this node had one to two election timeouts ago.
  [[nodiscard]] Height earlier_height() const { return earlier_height_; }

  // Call it at each heartbeat, in any role.
  void note_height(const Step& step);
  // Precondition of both: this node leads, and no change is planned.
  void plan(const VotersWanted& input, const Step& step);
  void replace_lost_members(const VersionGate& gate, const Step& step);
  // Answers the operator, if one waits. The change stays planned.
  void answer(ErrorCode code, std::string message, const Step& step);
  void end(ErrorCode code, std::string message, const Step& step) {
    answer(code, std::move(message), step);
    next_.reset();
  }

  void hash_into(StateHasher& hasher) const {
    // No exploration has enough blocks for the earlier heights to matter.
    const auto& [next, request, expires, earlier_height, noted_height, noted_at] = *this;
    hasher.add(next, request, expires);
  }

 private:
  [[nodiscard]] bool is_nearly_complete(NodeId peer, const Step& step) const;
  [[nodiscard]] Result<paxos::Member> next_voter(NodeId node, const Step& step) const;

  std::optional<paxos::Membership> next_;
  std::optional<RequestKey> request_;  // of an operator who waits for it
  Instant expires_ = Instant::never();
  // This node had the first height one to two election timeouts ago, and the second at `noted_at_`.
  Height earlier_height_;
  Height noted_height_;
  std::optional<Instant> noted_at_;
};

}  // namespace paxledger::engine
