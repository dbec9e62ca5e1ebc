// What a part of the replica sees of the others during one step.
#pragma once

#include <algorithm>
#include <string>
#include <utility>

#include "core/engine/checkpoints/checkpoints.hpp"

namespace paxledger::engine {

// Parts get it as an argument and never keep it, so a copy of a replica is independent.
struct Step {
  const Settings& settings;
  const paxos::Membership& membership;
  const paxos::Election& election;
  const AppliedState& applied;
  const Checkpoints& checkpoints;
  Instant now;
  Output& out;

  void reply(RequestKey request, decltype(Reply::what) what, std::string message = {}) const {
    out.replies.push_back({request, std::move(what), applied.height(), std::move(message)});
  }
  void refuse(const ClientRead& read, ErrorCode code, std::string message) const {
    reply(read.request, kv::CommandResult{code}, std::move(message));
  }
  void notice(Notice::Level level, std::string text) const {
    out.notices.push_back({level, std::move(text)});
  }
};

// When to answer at the latest, so that the answer arrives before `deadline`.
[[nodiscard]] inline Instant expiry(Instant deadline, Instant now) {
  const Duration left = std::max(deadline - now, Duration::zero());
  return deadline - std::min<Duration>(std::chrono::milliseconds(100), left / 5);
}

// A voter accepts slots up to this far above the one that it applied last.
[[nodiscard]] inline std::uint64_t accepts_ahead(const Settings& settings) {
  return 8 * settings.limits.window_slots;
}

[[nodiscard]] inline std::string node_name(NodeId node) {
  return "node " + std::to_string(node.value());
}

}  // namespace paxledger::engine
