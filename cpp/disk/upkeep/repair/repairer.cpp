#include "disk/upkeep/repair/repairer.hpp"

#include <algorithm>

#include "disk/storage/recovery/quarantine.hpp"
#include "disk/upkeep/repair/base_builder.hpp"
#include "disk/upkeep/repair/block_filler.hpp"
#include "disk/upkeep/repair/index_filler.hpp"
#include "disk/upkeep/safety.hpp"

namespace paxledger::upkeep {
namespace {

constexpr int kRestPerAttempt = 4;

// Returns the heights of a need that the node cannot serve.
std::vector<HeightRange> lacking_heights(const Need& need) {
  const storage::FileDamage& damage = need.damage;
  if (damage.gaps.empty() || damage.untrusted_through > Height(0)) return {need.heights};
  std::vector<HeightRange> lacking;
  for (const HeightRange& gap : damage.gaps) {
    if (gap.overlaps(need.heights)) lacking.push_back(gap.within(need.heights));
  }
  return lacking;
}

}  // namespace

Task<> Repairer::run() {
  for (;;) {
    const std::optional<Need> need = next_need();
    if (!need) {
      co_await context_.next_event();
      continue;
    }
    const Instant began = context_.host.now();
    const std::uint64_t changes_before = changes();
    const auto outcome = co_await attempt(*need);

    const Instant now = context_.host.now();
    if (need->cause == Need::Cause::pruning) {
      // Waiting for the pace counts as rest, or it would make pruning rarer.
      const Duration worked = now - began - context_.base_waited;
      next_base_at_ = began + (1 + kRestPerAttempt) * worked;
    }
    const bool is_progress = outcome && *outcome == Outcome::progress;
    if (is_progress) {
      ++steps_;
      failed_attempts_.erase({need->part, need->heights});
      if (need->cause != Need::Cause::pruning) has_filled_ = true;
    } else {
      note_failed_attempt(*need, outcome, began, changes_before);
    }
    const bool lacks_room = !outcome && outcome.error().code == ErrorCode::disk_full;
    if (need->cause == Need::Cause::damage && (is_progress || lacks_room))
      limit_quarantine(lacks_room);
    const Duration pause = pause_after_step(context_, *need, began);
    co_await context_.rest(Lane::repair, pause);
  }
}

Task<Outcome> Repairer::attempt(const Need& need) {
  if (need.part == Hole::Part::blocks) co_return co_await fill_blocks(context_, peers_, need);
  if (need.part == Hole::Part::base)
    co_return co_await build_base(context_, peers_, need.heights.last);
  co_return co_await fill_index(context_, peers_, need);
}

std::optional<Need> Repairer::next_need() {
  const std::vector<Need> needs = find_needs(context_, peers_);
  assert_are_safe(context_, needs);
  log_news(needs);
  std::set<Key> keys;
  for (const Need& need : needs) keys.emplace(need.part, need.heights);
  std::erase_if(failed_attempts_, [&keys](const auto& each) { return !keys.contains(each.first); });
  if (std::ranges::count(needs, Hole::Part::base, &Need::part) == 0) context_.base_error.reset();

  // A base needs the whole index above it.
  Height index_lacks_through;
  for (const Need& need : needs) {
    if (need.part != Hole::Part::index || need.cause == Need::Cause::confirmation) continue;
    index_lacks_through = std::max(index_lacks_through, need.heights.last);
  }
  for (const Need& need : needs) {
    const bool lacks_index =
        need.part == Hole::Part::base && need.heights.last < index_lacks_through;
    if (!lacks_index && is_due(need)) return need;
    if (lacks_index && need.cause == Need::Cause::pruning) note_blocked_pruning(need);
  }
  return std::nullopt;
}

void Repairer::note_blocked_pruning(const Need& base) {
  for (const auto& [key, attempt] : failed_attempts_) {
    const auto& [part, heights] = key;
    if (part != Hole::Part::index || heights.last <= base.heights.last) continue;
    if (attempt.outcome != Outcome::lost) continue;
    context_.base_error = {ErrorCode::damaged,
                           "no node has " + name_of(part, heights) + "; prune past it"};
  }
}

bool Repairer::is_due(const Need& need) const {
  const Situation& situation = context_.situation;
  const Instant now = context_.host.now();
  if (need.part == Hole::Part::base && situation.is_disk_full) return false;
  if (need.cause == Need::Cause::pruning) {
    const bool is_asked_for = context_.history.base_height().next() < situation.mark.first;
    if (now < next_base_at_ && !is_asked_for && !context_.is_pruning_late()) return false;
  } else if (situation.is_catching_up && !need.damage.is_flawed) {
    return false;  // Voting comes first, and the node may not know the last prune mark yet.
  }
  const auto attempt = failed_attempts_.find({need.part, need.heights});
  if (attempt == failed_attempts_.end()) return true;
  const FailedAttempt& last = attempt->second;
  return now >= (last.changes == changes() ? last.due_at : last.not_before);
}

void Repairer::note_failed_attempt(const Need& need, const Result<Outcome>& outcome, Instant began,
                                   std::uint64_t changes) {
  constexpr int kPauseDoublingsMax = 6;
  constexpr std::uint64_t kTicksToHearPeers = 2;
  FailedAttempt& attempt = failed_attempts_[{need.part, need.heights}];
  const std::string name = name_of(need.part, need.heights);
  if (outcome || need.cause == Need::Cause::pruning) {
    attempt.error.clear();
  } else {
    context_.report(attempt.error, "cannot restore " + name + ": " + outcome.error().message);
  }
  const Outcome before = std::exchange(attempt.outcome, outcome ? *outcome : Outcome::waiting);
  attempt.is_premature = outcome && *outcome == Outcome::waiting &&
                         context_.ticks <= kTicksToHearPeers &&
                         peers_.reachable().size() < peers_.all().size();
  if (attempt.outcome == Outcome::lost && before != Outcome::lost &&
      need.cause == Need::Cause::damage) {
    for (const HeightRange& heights : lacking_heights(need)) {
      context_.error("no node has " + name_of(need.part, heights) + " any more");
    }
  }

  // An attempt for a base writes all of it. So it rests for much longer than it took.
  const Instant now = context_.host.now();
  const Duration took =
      need.part == Hole::Part::base ? now - began - context_.base_waited : Duration(0);
  const int factor = 1 << std::min(attempt.count++, kPauseDoublingsMax);
  attempt.changes = changes;
  attempt.not_before = now + took;
  attempt.due_at = now + factor * std::max(context_.options.tick, kRestPerAttempt * took);

  // A start could not apply the blocks after this hole, and a peer could not catch up through it.
  if (need.part == Hole::Part::blocks && need.heights.last > context_.snapshots.newest()) {
    context_.snapshot_wanted_above =
        std::max(context_.snapshot_wanted_above, std::optional(need.heights.last));
  }
}

// Evidence must not take the room that a repair or the log needs. While the replica catches up, the
// quarantine may hold more than evidence, and stays.
void Repairer::limit_quarantine(bool lacks_room) {
  if (context_.situation.is_catching_up) return;
  const bool is_tight = lacks_room || context_.host.free_bytes() < context_.options.reserve_bytes;
  (void)storage::clean_quarantine(context_.disk, context_.paths.quarantine(),
                                  is_tight ? 0 : storage::kQuarantineBytesMax);
}

void Repairer::log_news(const std::vector<Need>& needs) {
  std::set<std::string> texts;
  for (const Need& need : needs) {
    if (need.cause != Need::Cause::damage) continue;
    const HeightRange start{need.heights.first, need.heights.first};
    const std::string key = name_of(need.part, start);
    texts.insert(key);
    if (logged_.contains(key)) continue;
    if (need.is_missed) {
      context_.info("has missed " + name_of(need.part, need.heights) + ", and makes a copy");
      continue;
    }
    const std::string& detail = need.damage.text;
    context_.error("has a hole in " + name_of(need.part, need.heights) +
                   ", and repairs it in place" + (detail.empty() ? "" : ": " + detail));
  }
  logged_ = std::move(texts);
  if (needs.empty() && std::exchange(has_filled_, false)) {
    const Height first = std::max(context_.history.first(), context_.first_to_keep());
    context_.info("has the history of all blocks from height " + std::to_string(first.value()));
  }
}

std::vector<Hole> Repairer::holes(const std::vector<Need>& needs) const {
  std::vector<Hole> holes;
  bool is_index_stuck = false;
  for (const Need& need : needs) {
    if (need.cause == Need::Cause::pruning || need.heights.last == Height(0)) continue;
    const bool is_base = need.part == Hole::Part::base;
    Hole::State state = Hole::State::filling;
    if (is_base && (is_index_stuck || context_.situation.is_disk_full))
      state = Hole::State::waiting;
    if (const auto attempt = failed_attempts_.find({need.part, need.heights});
        attempt != failed_attempts_.end() && !attempt->second.is_premature) {
      state = attempt->second.outcome == Outcome::lost ? Hole::State::lost : Hole::State::waiting;
      if (need.part == Hole::Part::index) is_index_stuck = true;
    }
    if (need.cause == Need::Cause::confirmation) state = Hole::State::unconfirmed;

    for (const HeightRange& heights : lacking_heights(need)) {
      // Nothing is lost that is due for pruning.
      if (state == Hole::State::lost && !is_base && heights.last < context_.first_to_keep())
        continue;
      if (holes.size() < Status::kHolesMax)
        holes.push_back({need.part, state, heights.first, heights.last});
    }
  }
  return holes;
}

std::string Repairer::error() const {
  for (const auto& [key, attempt] : failed_attempts_) {
    if (!attempt.error.empty()) return attempt.error;
  }
  return {};
}

}  // namespace paxledger::upkeep
