// Earlier states, kept for the next pages of scans and proofs.
#pragma once

#include <algorithm>
#include <chrono>
#include <map>
#include <vector>

#include "engine/state_copy.hpp"

namespace paxledger::engine {

// A kept state holds the memory of all that was overwritten since. So there are few, and not for
// long. Trees that are given up go to `released`.
class PagedStates {
 public:
  static constexpr std::size_t kStatesMax = 64;
  static constexpr Duration kIdleMax = std::chrono::seconds(10);
  static constexpr Duration kAgeMax = std::chrono::minutes(30);

  // Null if the state is not kept.
  [[nodiscard]] const StateCopy* find(Height height) const {
    const auto found = states_.find(height);
    return found == states_.end() ? nullptr : &found->second.copy;
  }

  // A page of this state was read, and there are more.
  void keep(const StateCopy& copy, Instant now, std::vector<kv::Tree>& released) {
    if (states_.size() == kStatesMax && !states_.contains(copy.height())) {
      const auto oldest = std::min_element(
          states_.begin(), states_.end(),
          [](const auto& a, const auto& b) { return a.second.used_at < b.second.used_at; });
      released.push_back(std::move(states_.extract(oldest).mapped().copy.tree));
    }
    Kept& kept = states_.try_emplace(copy.height(), Kept{copy, now, now}).first->second;
    if (!kept.copy.is_signed()) kept.copy = copy;
    kept.used_at = now;
  }

  void expire(Instant now, std::vector<kv::Tree>& released) {
    std::erase_if(states_, [&](const auto& state) {
      const auto& [copy, kept_at, used_at] = state.second;
      if (now - used_at < kIdleMax && now - kept_at < kAgeMax) return false;
      released.push_back(copy.tree);
      return true;
    });
  }

  void hash_into(StateHasher& hasher) const {
    hasher.add(states_.size());
    for (const auto& [height, kept] : states_) hasher.add(kept.copy, kept.kept_at, kept.used_at);
  }

 private:
  struct Kept {
    StateCopy copy;
    Instant kept_at;
    Instant used_at;
  };
  std::map<Height, Kept> states_;
};

}  // namespace paxledger::engine
