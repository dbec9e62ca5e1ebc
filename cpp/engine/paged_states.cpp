#include "engine/paged_states.hpp"

#include <algorithm>

namespace paxledger::engine {

const StateCopy* PagedStates::find(Height height) const {
  const auto found = states_.find(height);
  return found == states_.end() ? nullptr : &found->second.copy;
}

void PagedStates::keep(const StateCopy& copy, bool is_first_page, Instant now,
                       std::vector<kv::Tree>& released) {
  Kept& kept = states_.try_emplace(copy.height(), Kept{copy, now}).first->second;
  if (!kept.copy.is_signed()) kept.copy = copy;
  kept.used_at = now;
  kept.is_continued = kept.is_continued || !is_first_page;

  const auto release = [&](Height height) {
    released.push_back(std::move(states_.extract(height).mapped().copy.tree));
  };
  std::vector<std::pair<Instant, Height>> alike;
  for (const auto& [height, each] : states_) {
    if (each.is_continued == kept.is_continued) alike.emplace_back(each.used_at, height);
  }
  if (alike.size() > kStatesMax) release(std::ranges::min(alike).second);
  while (needs_too_much_memory()) release(states_.begin()->first);
}

// A state differs from the one before by the blocks between them, but by at most its own size.
bool PagedStates::needs_too_much_memory() const {
  std::uint64_t bytes = 0;
  const StateCopy* before = nullptr;
  for (const auto& [height, kept] : states_) {
    const StateCopy& copy = kept.copy;
    if (before != nullptr) {
      bytes += std::min(copy.history_bytes - before->history_bytes, copy.tree.encoded_bytes());
    }
    before = &copy;
  }
  return before != nullptr && bytes > 2 * before->tree.encoded_bytes() + kSpareBytes;
}

void PagedStates::expire(Instant now, std::vector<kv::Tree>& released) {
  std::erase_if(states_, [&](const auto& state) {
    if (now - state.second.used_at < kIdleMax) return false;
    released.push_back(state.second.copy.tree);
    return true;
  });
}

void PagedStates::hash_into(StateHasher& hasher) const {
  hasher.add(states_.size());
  for (const auto& [height, kept] : states_) hasher.add(kept.copy, kept.used_at, kept.is_continued);
}

}  // namespace paxledger::engine
