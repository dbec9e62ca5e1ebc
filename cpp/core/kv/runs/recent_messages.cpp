#include "core/kv/runs/recent_messages.hpp"

#include <algorithm>

#include "core/kv/changes/recent_changes.hpp"
#include "core/kv/runs/published.hpp"

namespace paxledger::kv {

void RecentMessages::note(const Command& command, std::span<const Change> changes) {
  if (command.as<Append>() == nullptr && command.as<Publish>() == nullptr &&
      command.as<TendTopic>() == nullptr) {
    return;
  }
  for (const Change& change : changes) {
    if (change.after.get() != nullptr && !list_of_published(change.after->entry().key).empty())
      new_puts_.push_back(change.after);
  }
}

void RecentMessages::end_block(const ledger::Block& block, const StateMachine& store,
                               std::uint64_t bytes_max) {
  // The bytes of a block may be a part of a much larger packet, which they would keep alive.
  constexpr std::size_t kSharedBytesMin = std::size_t{256} << 10;
  // Up to the block that raises the version, messages may be keys, which only the history has.
  if (!std::exchange(has_runs_, store.version() >= kRunsVersion)) {
    new_puts_.clear();
    oldest_ = store.revision();
  }
  if (!new_puts_.empty()) {
    std::uint64_t bytes = sizeof(KeptBlock) + block.ops.size();
    for (const NodePointer& put : new_puts_) bytes += Tree::memory_of(put->entry());
    const bool is_small = block.ops.size() < kSharedBytesMin;
    blocks_.push_back({block.header.height, store.revision(), store.time(),
                       is_small ? SharedBytes::copy_of(block.ops.view()) : block.ops,
                       std::exchange(new_puts_, {}), bytes});
    bytes_ += bytes;
  }
  for (; !blocks_.empty(); blocks_.pop_front()) {
    const KeptBlock& first = blocks_.front();
    if (bytes_ <= bytes_max && first.time.plus(RecentChanges::kAgeMax) >= store.time()) break;
    bytes_ -= first.bytes;
    oldest_ = first.revision;
  }
}

bool RecentMessages::plan(MessagePlan& plan, std::uint64_t& work) const {
  if (plan.query.after < oldest_) return false;
  auto block = std::ranges::upper_bound(blocks_, plan.query.after, {}, &KeptBlock::revision);
  std::vector<std::pair<Run, std::string_view>> runs;
  for (; block != blocks_.end(); ++block) {
    work += block->puts.size();
    runs.clear();
    for (const NodePointer& put : block->puts) {
      const Entry entry = put->entry();
      const std::string_view list = list_of_published(entry.key);
      if (entry.revision <= plan.query.after || !plan.wants(list)) continue;
      for (const Run& run : runs_published_by(entry)) runs.emplace_back(run, list);
    }
    // One command may publish to several topics in turn.
    std::ranges::sort(runs, {}, [](const auto& each) { return each.first.first; });
    for (const auto& [run, list] : runs) {
      if (!plan.add(list, run)) return true;
    }
  }
  return true;
}

Result<SharedBytes> RecentMessages::load(const MessagePlan& plan, std::string_view before) const {
  const auto read = [this](Height height) -> Result<SharedBytes> {
    const auto found = std::ranges::lower_bound(blocks_, height, {}, &KeptBlock::height);
    if (found != blocks_.end() && found->height == height) return found->ops;
    return Error{ErrorCode::pruned, "the block is not in memory"};
  };
  return plan.load(read, before);
}

}  // namespace paxledger::kv
