#include "disk/upkeep/messages/carry_plan.hpp"

#include <algorithm>

#include "disk/upkeep/messages/pages.hpp"

namespace paxledger::upkeep {
namespace {

// What a carry writes beside the messages and the name of their list. Without these, tiny messages
// would seem worth carrying again and again.
constexpr std::uint64_t kCarriedRunBytes = 32;
constexpr std::uint64_t kCarryBlockBytes = 192;

}  // namespace

std::vector<OldMessages::Stretch> stretches_of(const storage::BlockStore::Extent& extent,
                                               Height pin, Height wanted, Height asked) {
  std::vector<OldMessages::Stretch> stretches;
  for (std::size_t next = 1; next < extent.files.size(); ++next) {
    const Height end = extent.files[next].first;
    if (end > pin && end <= std::max(wanted, asked))
      stretches.push_back({end, extent.files[next - 1].bytes});
  }
  const auto later = std::ranges::lower_bound(stretches, asked, {}, &OldMessages::Stretch::end);
  if (asked > pin && (later == stretches.end() || later->end != asked))
    stretches.insert(later, {asked});
  return stretches;
}

OldMessages find_old_messages(const kv::Tree& tree, Height end,
                              std::vector<OldMessages::Stretch> stretches) {
  OldMessages old{.stretches = std::move(stretches)};
  for_each_run(tree, [&](std::string_view list, const kv::Run& run) {
    if (run.at.height >= end) return;
    std::uint64_t bytes = run.bytes + kCarriedRunBytes;
    if (old.lists.empty() || old.lists.back().name != list) {
      old.lists.push_back({std::string(list), run.numbers()});
      bytes += kCarryBlockBytes + list.size();
    }
    old.lists.back().numbers.last = run.last();
    const auto its =
        std::ranges::upper_bound(old.stretches, run.at.height, {}, &OldMessages::Stretch::end);
    if (its != old.stretches.end()) its->carry_bytes += bytes;
  });
  return old;
}

CarryPlan plan_carry(const OldMessages& old, const CarryLimits& limits) {
  CarryPlan plan;
  std::uint64_t bytes = 0;
  std::uint64_t carry_bytes = 0;
  for (const OldMessages::Stretch& stretch : old.stretches) {
    bytes += stretch.bytes;
    carry_bytes += stretch.carry_bytes;
    // The first stretches have no message any more if they were just dropped.
    if (carry_bytes == 0) bytes = 0;
    const std::uint64_t gain = bytes - std::min(bytes, 2 * carry_bytes);
    const bool is_better = gain > std::max(plan.gain_bytes, limits.file_bytes);
    if (!is_better && stretch.end > limits.asked) continue;
    if (carry_bytes > limits.room_bytes) {
      plan.lacking_bytes = carry_bytes - limits.room_bytes;
    } else if (carry_bytes > 0) {
      plan.end = stretch.end;
      plan.gain_bytes = gain;
    }
  }
  return plan;
}

}  // namespace paxledger::upkeep
