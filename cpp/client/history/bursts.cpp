#include "client/history/bursts.hpp"

#include <algorithm>
#include <vector>

namespace paxledger::client {
namespace {

bool is_surge(std::uint64_t changes, std::uint64_t around) {
  constexpr std::uint64_t kChangesMin = 50;
  constexpr std::uint64_t kFactor = 10;
  return changes >= kChangesMin && changes >= kFactor * around;
}

bool is_mass_deletion(std::uint64_t deleted, std::uint64_t deleted_before) {
  constexpr std::uint64_t kFactor = 10;
  return deleted >= kMassDeletionMin && deleted >= kFactor * deleted_before;
}

bool has_only_deletions(const kv::Tally& tally) {
  return tally.deleted == tally.count();
}

std::uint64_t deleted_just_before(const kv::Tally& later, const kv::Tally& earlier) {
  return kv::second_of(earlier.to) + 1 == kv::second_of(later.from) ? earlier.deleted : 0;
}

}  // namespace

void Bursts::Open::take_oldest() {
  rest.add(oldest);
  peak = std::max(peak, oldest.count());
  ++seconds;
}

bool Bursts::is_pause(Timestamp earlier, Timestamp later) const {
  const auto gap = static_cast<std::uint64_t>(gap_ / std::chrono::microseconds(1));
  return later > earlier && later.microseconds() - earlier.microseconds() > gap;
}

void Bursts::add(const kv::Tally& tally) {
  if (kv::second_of(tally.to) != second_) {
    second_ = kv::second_of(tally.to);
    const Timestamp end_of_second((second_ + 1) * 1'000'000);
    end_if([&](const Open& open) { return is_pause(end_of_second, open.oldest.from); });
  }
  if (open_.size() == kOpenMax) finish();
  Open& open = open_[{tally.user, std::string(grouping_.group_of(tally.prefix))}];
  // Two pages may each have a part of one second.
  if (open.oldest.count() == 0 || kv::second_of(open.oldest.to) == second_) {
    open.oldest.add(tally);
  } else if (is_pause(tally.to, open.oldest.from)) {
    std::vector<kv::Tally> ended;
    close(std::exchange(open, {tally}), ended);
    for (kv::Tally& burst : ended) report(std::move(burst));
  } else if (open.deletion.count() > 0 ||
             is_mass_deletion(open.oldest.deleted, deleted_just_before(open.oldest, tally))) {
    follow_deletion(open, tally);
  } else {
    extend(open, tally);
  }
}

// A deletion of single keys may have begun in the second before, and one in batches even earlier.
void Bursts::follow_deletion(Open& open, const kv::Tally& earlier) {
  const bool is_uninterrupted = has_only_deletions(open.oldest);
  const bool may_begin_earlier = (deleted_just_before(open.oldest, earlier) > 0 &&
                                  (is_uninterrupted || open.deletion.count() == 0)) ||
                                 (is_uninterrupted && has_only_deletions(earlier));
  if (may_begin_earlier) {
    open.deletion.add(std::exchange(open.oldest, earlier));
    return;
  }
  report(take_deletion(open));
  if (open.oldest.count() == 0) {
    open.oldest = earlier;
  } else {
    extend(open, earlier);
  }
}

// Returns the burst that the mass deletion begins, and leaves the changes before it open.
kv::Tally Bursts::take_deletion(Open& open) const {
  open.deletion.add(open.oldest);
  DividedTally parts =
      has_only_deletions(open.deletion) ? DividedTally{{}, open.deletion} : divide_(open.deletion);
  kv::Tally burst = std::exchange(open, {std::move(parts.before)}).rest;
  burst.add(parts.deletion);
  return burst;
}

void Bursts::close(Open open, std::vector<kv::Tally>& ended) const {
  if (open.deletion.count() > 0 || is_mass_deletion(open.oldest.deleted, 0)) {
    ended.push_back(take_deletion(open));
  }
  if (open.oldest.count() == 0) return;
  open.take_oldest();
  ended.push_back(std::move(open.rest));
}

void Bursts::extend(Open& open, const kv::Tally& earlier) {
  const bool leaves_surge = is_surge(open.peak, std::max(open.oldest.count(), earlier.count()));
  if (leaves_surge) {
    open.take_oldest();
    report(std::exchange(open, {earlier}).rest);
    return;
  }
  const bool enters_surge = open.seconds >= 2 && is_surge(earlier.count(), open.peak);
  if (enters_surge) report(std::exchange(open, {open.oldest}).rest);
  open.take_oldest();
  open.oldest = earlier;
}

void Bursts::finish() {
  end_if([](const Open& /*open*/) { return true; });
}

void Bursts::end_if(const std::function<bool(const Open&)>& has_ended) {
  std::vector<kv::Tally> ended;
  for (auto each = open_.begin(); each != open_.end();) {
    if (!has_ended(each->second)) {
      ++each;
      continue;
    }
    close(std::move(each->second), ended);
    each = open_.erase(each);
  }
  std::ranges::stable_sort(ended, std::greater(), &kv::Tally::since);
  for (kv::Tally& burst : ended) report(std::move(burst));
}

// The common start of keys mostly ends within a name, so this cuts it back to a folder.
void Bursts::report(kv::Tally burst) const {
  const std::size_t slash = burst.prefix.rfind('/');
  if (slash != std::string::npos && slash > 0) {
    burst.prefix = burst.prefix.substr(0, std::max(slash + 1, grouping_.prefix_size));
  }
  if (sink_) sink_(burst);
}

}  // namespace paxledger::client
