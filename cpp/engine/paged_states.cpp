#include "engine/paged_states.hpp"

#include <algorithm>

namespace paxledger::engine {

const StateCopy* PagedStates::find(Height height) const {
  const auto found = states_.find(height);
  return found == states_.end() ? nullptr : &found->second.copy;
}

void PagedStates::keep(const StateCopy& copy, Page page, Instant now,
                       std::vector<kv::Tree>& released) {
  Kept& kept = states_.try_emplace(copy.height(), Kept{copy, now}).first->second;
  if (!kept.copy.is_signed()) kept.copy = copy;
  kept.used_at = now;
  if (page != Page::first) kept.is_under_way = page == Page::middle;

  const auto release = [&](Height height) {
    released.push_back(std::move(states_.extract(height).mapped().copy.tree));
  };
  std::vector<std::pair<Instant, Height>> alike;
  for (const auto& [height, each] : states_) {
    if (each.is_under_way == kept.is_under_way) alike.emplace_back(each.used_at, height);
  }
  if (alike.size() > kStatesMax) release(std::ranges::min(alike).second);
  while (needs_too_much_memory()) {
    const auto newest = std::prev(states_.end());  // a new scan must be able to begin
    const auto idle = std::find_if(states_.begin(), newest,
                                   [](const auto& each) { return !each.second.is_under_way; });
    release((idle == newest ? states_.begin() : idle)->first);
  }
}

bool PagedStates::needs_too_much_memory() const {
  std::uint64_t bytes = 0;
  const kv::Tree* before = nullptr;
  for (const auto& [height, kept] : states_) {
    const kv::Tree& tree = kept.copy.tree;
    if (before != nullptr) {
      bytes += std::min(tree.changed_bytes() - before->changed_bytes(), tree.memory_bytes());
    }
    before = &tree;
  }
  if (data_bytes_max_ != 0 && bytes > data_bytes_max_ / 2 + kSpareBytes / 8) return true;
  return before != nullptr && bytes > 2 * before->memory_bytes() + kSpareBytes;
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
  for (const auto& [height, kept] : states_) hasher.add(kept.copy, kept.used_at, kept.is_under_way);
}

}  // namespace paxledger::engine
