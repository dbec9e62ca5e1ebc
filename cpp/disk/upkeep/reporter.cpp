#include "disk/upkeep/reporter.hpp"

#include <algorithm>

#include "disk/upkeep/peers/copies.hpp"

namespace paxledger::upkeep {

void Reporter::describe_files() {
  Status& status = context_.status;
  const auto extent = context_.blocks.extent();
  status.first_block = extent.first;
  status.plain_bytes = extent.bytes;
  status.block_bytes = extent.stored_bytes;
  status.index_bytes = context_.history.bytes();
}

void Reporter::report(const std::vector<Need>& needs) {
  context_.status.since = time_of(std::max(context_.blocks.first(), context_.history.first()));
  describe_holes(needs);
  learn_of_backups();
  lag_.follow(context_);

  const Holdings own = holdings();
  describe_copies(own);
  peers_.announce(own);
}

// Asks the index first, because the first read of an old block file reads all of it.
std::optional<Timestamp> Reporter::time_of(Height height) {
  if (const auto known = times_.find(height); known != times_.end()) return known->second;
  if (times_.size() > 4 * Status::kHolesMax) times_.clear();
  history::Reader reader = context_.reader();
  const auto summary = reader.summary(height);
  context_.finish(reader);
  if (summary && *summary) return times_[height] = (*summary)->time;

  const auto bytes = context_.blocks.read(height, 0);
  if (!bytes || bytes->empty()) return std::nullopt;
  const auto block = ledger::decode_block(bytes->front());
  if (!block) return std::nullopt;
  return times_[height] = block->header.proposal.timestamp;
}

void Reporter::describe_holes(const std::vector<Need>& needs) {
  Status& status = context_.status;
  status.holes = repairer_.holes(needs);
  status.repair_error = repairer_.error();
  for (Hole& hole : status.holes) {
    if (hole.part != Hole::Part::base) hole.after = time_of(height_below(hole.first));
    hole.before = time_of(hole.last.next());
  }

  status.derives_history = false;
  status.copied_percent.reset();
  for (const Need& need : needs) {
    const bool is_blocks = need.part == Hole::Part::blocks;
    const bool is_copy =
        need.cause == Need::Cause::copy || (need.cause == Need::Cause::damage && need.is_missed);
    const bool may_fetch = need.is_missed && !context_.derives_index;
    if (need.part == Hole::Part::index && !may_fetch && can_derive(context_, need.heights.last)) {
      status.derives_history = true;
    } else if (is_copy && need.part != Hole::Part::base && !status.copied_percent) {
      // The blocks count as nine tenths of the work.
      const std::uint64_t all = HeightRange{need.heights.first, context_.blocks.height()}.count();
      const std::uint64_t done = all - need.heights.count();
      status.copied_percent =
          static_cast<std::uint32_t>(is_blocks ? 90 * done / all : 90 + 9 * done / all);
    }
  }
  if (std::ranges::count(status.holes, Hole::State::filling, &Hole::state) == 0)
    status.copied_percent.reset();
}

Holdings Reporter::holdings() const {
  const storage::BlockStore& blocks = context_.blocks;
  const storage::HistoryPolicy& policy = blocks.options().history;
  const bool has_blocks = blocks.first() <= blocks.height();
  const bool has_unlisted_holes = context_.status.holes.size() >= Status::kHolesMax;
  Holdings own{.first_block = has_blocks ? blocks.first() : kHeightMax,
               .first_indexed = has_blocks ? context_.history.first() : kHeightMax,
               .is_catching_up = context_.situation.is_catching_up || has_unlisted_holes,
               .bytes_max = policy.bytes_max.value_or(UINT64_MAX),
               .last_backup_us = last_backup_.value().value_or(0),
               .marked_first = context_.situation.mark.first};
  if (policy.age_max) {
    own.age_max_us = static_cast<std::uint64_t>(*policy.age_max / std::chrono::microseconds(1));
  }
  if (context_.first_by_policy() > context_.situation.pin)
    own.wanted_first = context_.first_by_policy();
  own.asked_first = context_.situation.asked_first;
  if (context_.situation.has_pin()) own.room_bytes = context_.room_for_carries();
  if (!lag_.heights().empty()) own.gaps.push_back({Hole::Part::blocks, lag_.heights()});
  for (const Hole& hole : context_.status.holes) {
    if (hole.state != Hole::State::unconfirmed)
      own.gaps.push_back({hole.part, {hole.first, hole.last}});
  }
  return own;
}

void Reporter::describe_copies(const Holdings& own) {
  std::vector<Holdings> heard;
  bool knows_all = true;
  for (const auto& [node, peer] : peers_.all()) {
    if (!peer.seen.is_heard) continue;
    if (peer.is_current) heard.push_back(*peer.holdings);
    knows_all = knows_all && peer.is_current;
  }
  Height first = context_.blocks.first();
  for (const Holdings::Gap& gap : own.gaps) {
    if (gap.part == Hole::Part::blocks) first = std::min(first, gap.heights.first);
  }
  const Copies copies = count_copies(std::max(first, context_.first_to_keep()), own, heard);
  // A node that is cut off, or has just started, knows nothing of the cluster's copies.
  const bool hears_majority = heard.size() + 1 >= context_.situation.quorum;
  context_.status.copies =
      knows_all && hears_majority ? std::optional(copies.lowest) : std::nullopt;
  context_.status.has_last_copy = copies.has_last;
}

// If the time cannot be stored, the peers tell it again after a restart.
void Reporter::note_backup(Timestamp time) {
  (void)last_backup_.set(time.microseconds());
}

void Reporter::learn_of_backups() {
  // A time far in the future comes from a wrong clock, and would hide that backups have stopped.
  constexpr std::uint64_t kClockErrorMaxUs = 600'000'000;
  const std::uint64_t latest = context_.situation.wall.microseconds() + kClockErrorMaxUs;
  for (const auto& [node, peer] : peers_.all()) {
    const std::uint64_t told = peer.holdings ? peer.holdings->last_backup_us : 0;
    if (told > last_backup_.value().value_or(0) && told <= latest) note_backup(Timestamp(told));
  }
  if (const auto time = last_backup_.value()) context_.status.last_backup = Timestamp(*time);
}

}  // namespace paxledger::upkeep
