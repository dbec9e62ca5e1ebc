// The polls of watches that wait for a change (docs/decisions/0043).
#pragma once

#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/state_hasher.hpp"
#include "core/engine/io.hpp"
#include "core/engine/watches/idle_members.hpp"
#include "core/kv/changes/range_index.hpp"
#include "core/kv/changes/recent_changes.hpp"

namespace paxledger::engine {

// Invariant: nothing in the range of a waiting poll has changed from its place on. So when it stops
// waiting, its place moves up to the present, however much else was written.
class Watches {
 public:
  [[nodiscard]] std::size_t size() const { return by_end_.size() + idle_members.size(); }
  // Limits the wait of a new poll. Returns whether it can be answered without a majority.
  [[nodiscard]] bool begin_poll(Poll& poll, Instant deadline, Revision newest, Instant now);
  // Precondition: it is a Poll, and has no changes yet.
  void add(ClientRead read);
  // For each block.
  void wake(const kv::BlockRecord& record);
  // Takes the watches that wake() has found.
  [[nodiscard]] std::vector<ClientRead> take_woken() { return std::exchange(woken_, {}); }
  // Takes the watches whose time to wait ends by `now`.
  [[nodiscard]] std::vector<ClientRead> take_due(Instant now, Revision newest);
  [[nodiscard]] Instant next_deadline() const {
    return std::min(idle_members.next_deadline(),
                    by_end_.empty() ? Instant::never() : by_end_.begin()->first);
  }

  // As RecentChanges::page(). Watches that keep pace with each other share one encoded page.
  [[nodiscard]] const kv::ChangePage& page(const Poll& poll, const kv::RecentChanges& recent,
                                           Revision newest, std::uint64_t& work);

  // Whether clients have watched here lately. The leader then tells of each decision at once.
  [[nodiscard]] bool is_watched(Instant now) const { return size() > 0 || now < watched_until_; }

  // No exploration watches.
  void hash_into(StateHasher& hasher) const { hasher.add(size()); }

  IdleMembers idle_members;  // wake(), take_due() and the counts include them

 private:
  ClientRead take(kv::RangeIndex::Handle handle, Revision unchanged_through);

  kv::RangeIndex index_;
  std::vector<std::optional<ClientRead>> waiting_;  // by handle
  std::set<std::pair<Instant, kv::RangeIndex::Handle>> by_end_;
  std::vector<ClientRead> woken_;
  Instant watched_until_;
  struct Encoded {
    kv::ChangeQuery query;
    Revision newest;
    kv::ChangePage page;
  } last_;
};

}  // namespace paxledger::engine
