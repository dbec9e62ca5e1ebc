// One poll at the cluster for all watches that keep up.
//
// A poll for each of thousands of watches would overload the nodes. So the feed has one place in
// the history, asks for the changes from there on, and hands each change to the *followers* whose
// ranges have its key. The feed never waits for a follower. A watch that is too slow leaves, reads
// its own pages (watches.cpp), and joins again when it has caught up.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <tuple>
#include <vector>

#include "core/kv/changes/range_index.hpp"
#include "servers/etcd/service/backend.hpp"
#include "servers/etcd/service/change.hpp"

namespace paxledger::etcd {

[[nodiscard]] inline bool operator<(const kv::PastPlace& a, const kv::PastPlace& b) {
  return std::tie(a.revision, a.key) < std::tie(b.revision, b.key);
}
[[nodiscard]] inline bool is_before(const kv::WatchedChange& change, const kv::PastPlace& place) {
  return change.entry.revision == place.revision ? change.entry.key < place.key
                                                 : change.entry.revision < place.revision;
}

// A feed polls the longest prefix that covers the ranges of all its followers. That prefix is
// therefore within the user's.
//
// Invariant: each follower was given all changes of its range from its joining up to place().
class Feed {
 public:
  using Handle = kv::RangeIndex::Handle;
  using Changes = std::span<const Change* const>;

  // A follower's functions may call leave() for that follower, and nothing else of the feed.
  class Follower {
   public:
    // Takes the follower's changes from place() up to `next`. If `next` lies within a revision,
    // another call follows.
    virtual void take(Changes changes, const kv::PastPlace& next) = 0;
    // Says that the feed cannot continue. The follower must leave, and read its changes itself.
    virtual void fall_behind() = 0;

   protected:
    ~Follower() = default;
  };

  explicit Feed(Backend& backend) : backend_(&backend) {}

  // Returns where the next changes begin, or nothing while the feed does not poll.
  [[nodiscard]] const std::optional<kv::PastPlace>& place() const { return place_; }

  // The follower gets the changes from place() on. A feed without a place begins at `from`.
  Handle join(Follower& follower, const kv::KeyRange& range, const kv::PastPlace& from);
  void leave(Handle handle);
  // Moves place() to the present, or by one page. Changes outside of the prefix end no poll.
  Async<bool> advance();
  // Returns the oldest revision at which a watch can begin, after the nodes have refused a query.
  Async<Result<Revision>> find_oldest(const kv::ChangeQuery& pruned, const Present& present);

 private:
  struct Member {
    Follower* follower = nullptr;
    std::vector<const Change*> changes;
    bool is_due = false;
  };

  Detached poll(std::uint64_t generation);
  Async<Result<void>> ask(Duration wait);
  void check_invariants() const;
  void mark_due(Handle handle);
  void hand_out(const std::vector<Change>& changes, const kv::PastPlace& next);

  Backend* backend_;
  Revision oldest_;  // The nodes have said that the revision before it is pruned.
  std::optional<kv::PastPlace> place_;
  std::string prefix_;
  std::uint64_t generation_ = 0;  // rises when answers to earlier polls must not count
  kv::RangeIndex index_;
  std::vector<Member> members_;  // by handle
  std::vector<Handle> due_;
};

}  // namespace paxledger::etcd
