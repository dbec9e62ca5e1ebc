#include "core/engine/writes/finished_sweep.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "core/kv/topics/finished.hpp"

namespace paxledger::engine {
namespace {

// A slice takes about half a millisecond.
constexpr std::uint64_t kSliceKeysMax = 4000;
constexpr std::uint64_t kKeysPerList = 32;  // what its searches cost
constexpr std::uint64_t kKeysPerDrop = 96;  // which also keeps the batch small
constexpr Duration kPauseWhileAwaited = std::chrono::milliseconds(2);
constexpr Duration kPauseOtherwise = std::chrono::milliseconds(100);

// Only a topic that is to blame for the lack of room loses what its subscribers have received.
kv::SubscriberMark sweep_mark_for(const kv::StateMachine& store, const kv::TopicKeys& topic) {
  constexpr std::uint64_t kIndexBytesMin = std::uint64_t{64} << 10;
  const kv::RunIndex& runs = store.runs();
  const kv::RunIndex::Totals own = runs.totals_of(topic.prefix);
  const std::uint64_t bytes = own.bytes + runs.totals_of(topic.parts_prefix()).bytes;
  const std::uint64_t lists = runs.lists().size();
  const bool fills_disk = bytes >= runs.totals().bytes / std::max<std::uint64_t>(lists, 8);
  const std::uint64_t memory_share = store.memory_bytes() / std::max<std::uint64_t>(lists, 64);
  const bool fills_memory = own.memory_bytes >= std::max(memory_share, kIndexBytesMin);
  return fills_disk || fills_memory ? kv::SubscriberMark::received : kv::SubscriberMark::place;
}

}  // namespace

void FinishedSweep::set_awaited(bool is_awaited, std::uint64_t next_id) {
  if (!is_awaited) {
    awaited_below_.reset();
  } else if (!awaited_below_) {
    awaited_below_ = next_id;
    begin_round();
  }
}

void FinishedSweep::begin_round() {
  round_began_at_ = list_;
  first_ = Revision(1);
  has_wrapped_ = false;
}

Instant FinishedSweep::next_slice_at() const {
  if (!sliced_at_) return {};
  return *sliced_at_ + (awaited_below_ ? kPauseWhileAwaited : kPauseOtherwise);
}

const kv::RunIndex::List* FinishedSweep::find_list(const kv::RunIndex::Lists& lists) {
  auto found = lists.lower_bound(list_);
  if (found == lists.end() && !std::exchange(has_wrapped_, true)) found = lists.begin();
  if (found == lists.end() || (has_wrapped_ && found->first >= round_began_at_)) return nullptr;
  if (found->first != list_) first_ = Revision(1);
  list_ = found->first;
  return &found->second;
}

std::vector<SharedBytes> FinishedSweep::advance(const kv::StateMachine& store, Instant now) {
  const kv::Tree& tree = store.tree();
  std::vector<SharedBytes> drops;
  for (std::uint64_t work = 0; work < kSliceKeysMax; work += kKeysPerList) {
    const kv::RunIndex::List* const list = find_list(store.runs().lists());
    if (list == nullptr) {
      has_ended_round_ = true;
      begin_round();
      break;
    }
    const kv::TopicKeys topic(kv::topic_of(list->name));
    kv::FinishedMessages finished;
    // Parts go with their messages. A topic gets its retention at the end of its conversion.
    if (list->name == topic.prefix && list->totals.count > 0 &&
        !kv::is_converting(tree, topic.prefix)) {
      finished =
          kv::find_finished(tree, topic, {first_, kv::kNumberMax}, sweep_mark_for(store, topic));
      work += finished.work + tree.totals(kv::KeyRange::of_prefix(topic.subscribers_prefix())).keys;
    }
    if (!finished.ranges.empty()) {
      const kv::NumberRange range{finished.ranges.front().first, finished.ranges.back().last};
      drops.push_back(kv::DropFinished::command_for(topic, range));
      // Applying it passes the pages too.
      work +=
          kKeysPerDrop + kv::kPageRunsMax * std::min(list->pages.size() - 1, kv::kPagesAtOnceMax);
    }
    first_ = finished.next.value_or(Revision(1));
    if (!finished.next) list_ += '\0';
  }
  sliced_at_ = now;
  has_dropped_ = !drops.empty();
  return drops;
}

bool FinishedSweep::conclude_slice() {
  const bool has_dropped = std::exchange(has_dropped_, false);
  if (!std::exchange(has_ended_round_, false) || !awaited_below_) return has_dropped;
  swept_below_ = *std::exchange(awaited_below_, std::nullopt);
  return true;
}

}  // namespace paxledger::engine
