#include "core/engine/reads/paged_states.hpp"

#include <algorithm>

namespace paxledger::engine {

const StateCopy* PagedStates::find(Height height) const {
  const auto found = states_.find({height, std::nullopt});
  return found == states_.end() ? nullptr : &found->second.copy;
}

const StateCopy* PagedStates::find(Revision revision) const {
  const auto found = std::ranges::find_if(
      states_, [revision](const auto& state) { return state.first.second == revision; });
  return found == states_.end() ? nullptr : &found->second.copy;
}

void PagedStates::keep(const StateCopy& copy, Page page, Instant now,
                       std::vector<kv::Tree>& released, std::optional<Revision> revision) {
  Kept& kept = states_.try_emplace({copy.height(), revision}, Kept{copy, now}).first->second;
  if (!kept.copy.is_signed()) kept.copy = copy;
  kept.used_at = now;
  if (page != Page::first) kept.is_under_way = page == Page::middle;

  const auto release = [&](Key key) {
    released.push_back(std::move(states_.extract(key).mapped().copy.tree));
  };
  std::vector<std::pair<Instant, Key>> alike;
  for (const auto& [key, each] : states_) {
    if (each.is_under_way == kept.is_under_way) alike.emplace_back(each.used_at, key);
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
  for (const auto& [key, kept] : states_) {
    const kv::Tree& tree = kept.copy.tree;
    if (before != nullptr) {
      // A tree that was rewound has changed more than later ones.
      const auto [less, more] = std::minmax({tree.changed_bytes(), before->changed_bytes()});
      bytes += std::min(more - less, tree.memory_bytes());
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
  for (const auto& [key, kept] : states_) hasher.add(kept.copy, kept.used_at, kept.is_under_way);
}

}  // namespace paxledger::engine
