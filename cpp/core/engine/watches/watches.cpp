#include "core/engine/watches/watches.hpp"

#include <algorithm>

namespace paxledger::engine {

bool Watches::begin_poll(Poll& poll, Instant deadline, Revision newest, Instant now) {
  const Duration left = std::max(deadline - now, Duration::zero());
  const Duration for_confirming = std::min<Duration>(std::chrono::seconds(2), left / 3);
  poll.waits_until = std::min(poll.waits_until, deadline - for_confirming);
  if (poll.waits_until <= now || !poll.query.from) return false;
  watched_until_ = now + std::chrono::seconds(5);
  return poll.query.from->revision <= newest.next();
}

void Watches::add(ClientRead read) {
  const Poll& poll = std::get<Poll>(read.what);
  const kv::RangeIndex::Handle handle = index_.insert(poll.query.range);
  by_end_.emplace(poll.waits_until, handle);
  if (waiting_.size() <= handle) waiting_.resize(handle + 1);
  waiting_[handle] = std::move(read);
}

ClientRead Watches::take(kv::RangeIndex::Handle handle, Revision unchanged_through) {
  ClientRead read = *std::exchange(waiting_[handle], std::nullopt);
  Poll& poll = std::get<Poll>(read.what);
  index_.erase(handle);
  by_end_.erase({poll.waits_until, handle});
  if (poll.query.from->revision <= unchanged_through) {
    poll.query.from = {unchanged_through.next(), {}};
  }
  poll.has_waited = true;
  return read;
}

void Watches::wake(const kv::BlockRecord& record) {
  idle_members.note(record);
  if (index_.empty()) return;
  const Revision before = kv::revision_before(record.outcomes);
  std::vector<kv::RangeIndex::Handle> found;
  const auto wake_around = [&](std::string_view first, std::string_view last) {
    found.clear();
    index_.find(first, last, found);
    for (const kv::RangeIndex::Handle handle : found) woken_.push_back(take(handle, before));
  };
  for (std::size_t i = 0; i < record.changes.size() && !index_.empty(); ++i) {
    wake_around(record.changes.key(i), record.changes.key(i));
  }
  for (const auto& [revision, keys] : record.deleted) {
    wake_around(keys.walk({}).next()->key, keys.walk({}, true).next()->key);
  }
}

std::vector<ClientRead> Watches::take_due(Instant now, Revision newest) {
  std::vector<ClientRead> due;
  idle_members.take_due(now, due);
  while (!by_end_.empty() && by_end_.begin()->first <= now) {
    due.push_back(take(by_end_.begin()->second, newest));
  }
  return due;
}

const kv::ChangePage& Watches::page(const Poll& poll, const kv::RecentChanges& recent,
                                    Revision newest, std::uint64_t& work) {
  if (last_.newest != newest || last_.query != poll.query) {
    last_ = {poll.query, newest, recent.page(poll.query, newest, poll.bytes_goal, work)};
  }
  return last_.page;
}

}  // namespace paxledger::engine
