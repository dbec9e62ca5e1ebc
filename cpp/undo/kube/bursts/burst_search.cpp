#include "undo/kube/bursts/burst_search.hpp"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>

#include "base/try.hpp"
#include "undo/kube/bursts/burst_join.hpp"

namespace paxledger::kube {
namespace {

constexpr std::uint64_t kBurstChangesReadAtOnce = 4000;
// One second can have any number of changes. A kind with more than this is only counted.
constexpr std::uint64_t kBurstChangesOfKindMax = 10'000;

Revision since_of_step(const BurstStep& step) {
  return step.part.changes.since;
}

}  // namespace

Result<bool> BurstSearch::add(const Kinds& kinds, const kv::Tally& tally) {
  if (is_bookkeeping(kinds, tally.prefix)) return false;
  const std::optional<ObjectName> name = name_in(kinds, tally);
  const std::string namespace_name = name ? name->namespace_name : "";
  if (!query_.namespace_name.empty() && !namespace_name.empty() &&
      namespace_name != query_.namespace_name)
    return false;

  // The revisions of two reads must not overlap, so each has whole seconds.
  const std::uint64_t second = kv::second_of(tally.to);
  const bool is_full = unread_changes_ >= kBurstChangesReadAtOnce ||
                       steps_.size() + unread_changes_ >= query_.steps_max;
  if (std::exchange(second_, second) != second && is_full) {
    RETURN_IF_ERROR(read_all_kinds());
    if (steps_.size() >= query_.steps_max) give_out(place_of_cut());
  }
  if (!name || is_made_by_controllers(name->kind)) {
    keep(counted_steps(kinds, tally));
  } else {
    Unread& unread = unread_[kinds.prefix() + name->kind.folder];
    unread.kinds = &kinds;
    unread.is_always_read = name->is(kNamespaces) || name->is(kDefinitions);
    unread.tallies.push_back(tally);
    unread_changes_ += tally.count();
  }
  return query_.namespace_name.empty() || !namespace_name.empty() ||
         tally.prefix == kinds.key_of(kNamespaces, "", query_.namespace_name);
}

Result<void> BurstSearch::finish() {
  RETURN_IF_ERROR(read_all_kinds());
  give_out(0);
  return {};
}

Result<void> BurstSearch::read_all_kinds() {
  for (const auto& [folder, unread] : unread_) RETURN_IF_ERROR(read_kind(unread));
  unread_.clear();
  unread_changes_ = 0;
  std::ranges::stable_sort(steps_, {}, since_of_step);
  return {};
}

Result<void> BurstSearch::read_kind(const Unread& unread) {
  kv::Tally span;
  std::set<std::string> users;
  for (const kv::Tally& tally : unread.tallies) {
    span.add(tally);
    users.insert(tally.user);
  }
  if (span.count() <= kBurstChangesOfKindMax) {
    const auto time_max =
        static_cast<std::uint64_t>(query_.read_time_max / std::chrono::microseconds(1));
    const std::uint64_t began = store_.now().microseconds();
    const std::uint64_t left = time_max - std::min(time_max, read_microseconds_);
    const Timestamp deadline(unread.is_always_read ? UINT64_MAX : began + left);
    ASSIGN_OR_RETURN(steps, read_steps(store_, *unread.kinds, span, users, deadline));
    read_microseconds_ += std::max(began, store_.now().microseconds()) - began;
    if (steps) {
      keep(std::move(*steps));
      return {};
    }
  }
  only_counted_to_ = std::max(only_counted_to_.value_or(span.to), span.to);
  for (const kv::Tally& tally : unread.tallies) keep(counted_steps(*unread.kinds, tally));
  return {};
}

void BurstSearch::keep(std::vector<BurstStep> steps) {
  std::ranges::move(steps, std::back_inserter(steps_));
}

// The oldest steps stay, since their bursts may have begun earlier. If it can, the cut avoids the
// inside of an incident.
std::size_t BurstSearch::place_of_cut() const {
  Revision cut = since_of_step(steps_[steps_.size() / 4]);
  for (const Burst& burst : join_steps(steps_, query_.gap)) {
    const kv::Tally& changes = burst.changes;
    if (!burst.is_routine && changes.since < cut) cut = std::max(cut, changes.until);
  }
  const auto place = std::ranges::lower_bound(steps_, cut, {}, since_of_step) - steps_.begin();
  return std::min(static_cast<std::size_t>(place), steps_.size() * 3 / 4);
}

void BurstSearch::give_out(std::size_t first_step) {
  const std::vector<Burst> bursts = join_steps(std::span(steps_).subspan(first_step), query_.gap);
  steps_.resize(first_step);
  for (const Burst& burst : std::views::reverse(bursts)) {
    // A deleted definition has its burst outside namespaces, and takes objects of this one along.
    const bool is_asked_for = query_.namespace_name.empty() ||
                              burst.namespace_name == query_.namespace_name ||
                              (burst.namespace_name.empty() && burst.has_namespaced);
    if (is_asked_for) sink_(burst);
  }
}

}  // namespace paxledger::kube
