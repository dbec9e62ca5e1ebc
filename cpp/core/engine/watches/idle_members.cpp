#include "core/engine/watches/idle_members.hpp"

#include <algorithm>

#include "core/kv/topics/reading.hpp"

namespace paxledger::engine {

void IdleMembers::add(ClientRead read) {
  const Poll& poll = std::get<Poll>(read.what);
  by_end_[{poll.waits_until, ++tickets_}] = poll.query.range.from;
  Line& line = lines_[poll.query.range.from];
  line.waiting.emplace(tickets_, std::move(read));
}

void IdleMembers::note_key(std::string_view key, bool is_deleted) {
  const std::string_view topic = kv::topic_of(key);
  const bool is_of_group = !kv::group_of(key).empty();
  if (topic.empty() || (is_deleted && !is_of_group)) return;
  const auto prefix = key.substr(0, key.find('#', topic.size() + (is_of_group ? 1 : 0)) + 1);
  if (!touched_.contains(prefix)) touched_.emplace(prefix);
}

void IdleMembers::note(const kv::BlockRecord& record) {
  if (lines_.empty()) return;
  for (std::size_t i = 0; i < record.changes.size(); ++i)
    note_key(record.changes.key(i), record.changes[i].deleted);
  // A topic between the ends of a range has lost its messages, too.
  for (const auto& [revision, keys] : record.deleted) {
    for (const bool last : {false, true}) note_key(keys.walk({}, last).next()->key, false);
  }
}

void IdleMembers::call(const kv::Tree& tree, Instant now, std::vector<ClientRead>& called) {
  while (!touched_.empty()) {
    const std::string prefix = std::move(touched_.extract(touched_.begin()).value());
    while (!touched_.empty() && touched_.begin()->starts_with(prefix))
      touched_.erase(touched_.begin());
    for (auto line = lines_.lower_bound(prefix);
         line != lines_.end() && line->first.starts_with(prefix);)
      look(line++, tree, now, called);
  }
  while (!unserved_.empty() && unserved_.begin()->first <= now)
    look(lines_.find(unserved_.begin()->second), tree, now, called);
}

void IdleMembers::look(Lines::iterator line, const kv::Tree& tree, Instant now,
                       std::vector<ClientRead>& called) {
  constexpr auto kPause = std::chrono::milliseconds(20);
  Line& its = line->second;
  const std::size_t wanted =
      std::min(its.ready.size() + its.waiting.size(), kv::kMessagesAtOnceMax);
  const auto before =
      std::exchange(its.ready, kv::ready_messages(tree, kv::GroupKeys::of(line->first), wanted));
  auto count = static_cast<std::size_t>(std::ranges::count_if(
      its.ready, [&](Revision each) { return !std::ranges::binary_search(before, each); }));
  if (count == its.ready.size()) {  // all earlier ones were taken
    its.calls_next = 1;
    schedule(line, count == 0 ? Instant::never() : now + kPause);
  } else if (its.calls_at <= now) {
    count += std::exchange(its.calls_next, std::min(2 * its.calls_next, its.waiting.size()));
    schedule(line, now + kPause);
  }
  for (count = std::min(count, its.waiting.size()); count > 0; --count)
    called.push_back(take(line, its.waiting.begin()->first));
}

void IdleMembers::schedule(Lines::iterator line, Instant at) {
  unserved_.erase({std::exchange(line->second.calls_at, at), line->first});
  if (at != Instant::never()) unserved_.emplace(at, line->first);
}

ClientRead IdleMembers::take(Lines::iterator line, std::uint64_t ticket) {
  ClientRead read = std::move(line->second.waiting.extract(ticket).mapped());
  Poll& poll = std::get<Poll>(read.what);
  poll.has_waited = true;
  by_end_.erase({poll.waits_until, ticket});
  if (!line->second.waiting.empty()) return read;
  schedule(line, Instant::never());
  lines_.erase(line);
  return read;
}

void IdleMembers::take_due(Instant now, std::vector<ClientRead>& due) {
  while (!by_end_.empty() && by_end_.begin()->first.first <= now)
    due.push_back(take(lines_.find(by_end_.begin()->second), by_end_.begin()->first.second));
}

Instant IdleMembers::next_deadline() const {
  if (by_end_.empty()) return Instant::never();
  return std::min(by_end_.begin()->first.first,
                  unserved_.empty() ? Instant::never() : unserved_.begin()->first);
}

}  // namespace paxledger::engine
