#include "servers/etcd/service/feed.hpp"

#include <algorithm>
#include <numeric>

#include "base/try.hpp"
#include "client/coordination/watch.hpp"

namespace paxledger::etcd {
namespace {

// Returns the longest beginning of `prefix` that all keys of the range have.
std::string_view shared_prefix(std::string_view prefix, const kv::KeyRange& range) {
  while (!prefix.empty() && !range.is_within(prefix)) prefix.remove_suffix(1);

  return prefix;
}

}  // namespace

Feed::Handle Feed::join(Follower& follower, const kv::KeyRange& range, const kv::PastPlace& from) {
  const Handle handle = index_.insert(range);
  if (handle >= members_.size()) members_.resize(handle + 1);
  members_[handle].follower = &follower;

  const std::string prefix(shared_prefix(place_ ? prefix_ : range.from, range));
  if (place_ && prefix == prefix_) return handle;
  prefix_ = prefix;
  if (!place_) place_ = from;
  poll(++generation_);
  return handle;
}

void Feed::leave(Handle handle) {
  invariant(members_.at(handle).follower != nullptr, "a follower leaves the feed once");
  check_invariants();
  index_.erase(handle);
  members_[handle].follower = nullptr;
}

// A poll cannot be withdrawn. So it continues without followers until it is answered, and watches
// that come and go do not pile up polls.
Detached Feed::poll(std::uint64_t generation) {
  while (generation == generation_ && !index_.empty()) {
    const auto asked = co_await ask(client::poll_wait(client::Host::real()));
    if (asked || generation != generation_) continue;
    if (client::is_retryable(asked.error().code)) {
      co_await pause_for(backend_->loop(), std::chrono::milliseconds(100));
      continue;
    }
    for (const Member& member : members_) {
      if (member.follower != nullptr) member.follower->fall_behind();
    }
  }
  if (generation != generation_) co_return;
  ++generation_;
  place_.reset();
}

Async<bool> Feed::advance() {
  if (!place_) co_return false;
  const auto asked = co_await ask(Duration::zero());
  co_return asked.ok();
}

// Nodes say only whether they have a revision, so this bisects. It first tries its last result,
// which mostly still holds.
Async<Result<Revision>> Feed::find_oldest(const kv::ChangeQuery& pruned, const Present& present) {
  Revision high = present.revision.next();
  Revision low = std::max({pruned.from->revision.next(), present.compacted, oldest_});
  kv::ChangeQuery probe{kv::KeyRange::of_key(pruned.range.from), kv::PastPlace{low, {}}};
  Revision& tried = probe.from->revision;
  while (low < high) {
    const auto page = co_await backend_->changes(probe, Duration::zero());
    if (page) {
      high = tried;
    } else if (page.error().code == ErrorCode::pruned) {
      low = tried.next();
      oldest_ = std::max(oldest_, low);
    } else {
      co_return page.error();
    }
    tried = Revision(std::midpoint(low.value(), high.value()));
  }
  co_return high;
}

Async<Result<void>> Feed::ask(Duration wait) {
  const std::uint64_t generation = generation_;
  const kv::ChangeQuery query{kv::KeyRange::of_prefix(prefix_), place_, true};
  CO_ASSIGN_OR_RETURN(page, co_await backend_->changes(query, wait));
  if (generation != generation_ || !(*place_ < page.next)) co_return {};
  CO_ASSIGN_OR_RETURN(changes, Change::all_of(page));
  hand_out(changes, page.next);
  place_ = page.next;
  check_invariants();
  co_return {};
}

void Feed::check_invariants() const {
  invariant(index_.empty() || place_.has_value(), "a feed with followers has a place");
  invariant(due_.size() <= members_.size(), "a follower is due at most once");
}

void Feed::mark_due(Handle handle) {
  if (!std::exchange(members_[handle].is_due, true)) due_.push_back(handle);
}

void Feed::hand_out(const std::vector<Change>& changes, const kv::PastPlace& next) {
  std::vector<Handle> found;
  for (const Change& change : changes) {
    if (is_before(change, *place_)) continue;  // another answer had it
    found.clear();
    index_.find(change.entry.key, change.entry.key, found);
    for (const Handle handle : found) {
      members_[handle].changes.push_back(&change);
      mark_due(handle);
    }
  }
  for (const Handle handle : std::exchange(due_, {})) {
    Member& member = members_[handle];
    member.is_due = false;
    const auto its_changes = std::exchange(member.changes, {});
    if (member.follower != nullptr) member.follower->take(its_changes, next);
    if (member.follower != nullptr && !next.key.empty()) mark_due(handle);
  }
}

}  // namespace paxledger::etcd
