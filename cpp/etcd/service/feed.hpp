// One poll at the cluster for all watches that keep up.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <tuple>
#include <vector>

#include "etcd/service/backend.hpp"
#include "etcd/service/change.hpp"
#include "kv/changes/range_index.hpp"

namespace paxledger::etcd {

[[nodiscard]] inline bool operator<(const kv::PastPlace& a, const kv::PastPlace& b) {
  return std::tie(a.revision, a.key) < std::tie(b.revision, b.key);
}
[[nodiscard]] inline bool is_before(const kv::WatchedChange& change, const kv::PastPlace& place) {
  return change.entry.revision == place.revision ? change.entry.key < place.key
                                                 : change.entry.revision < place.revision;
}

// It polls the longest prefix that has all their ranges, which is therefore within the user's.
//
// Invariant: each follower was given all changes of its range from its joining up to place().
class Feed {
 public:
  using Handle = kv::RangeIndex::Handle;
  using Changes = std::span<const Change* const>;

  // Its functions may call leave() for itself, and nothing else of the feed.
  class Follower {
   public:
    // Its changes from place() up to `next`. If that is within a revision, a call follows.
    virtual void take(Changes changes, const kv::PastPlace& next) = 0;
    // The feed cannot go on. It must leave, and ask for itself.
    virtual void fall_behind() = 0;

   protected:
    ~Follower() = default;
  };

  explicit Feed(Backend& backend) : backend_(&backend) {}

  // Nothing while nobody follows.
  [[nodiscard]] const std::optional<kv::PastPlace>& place() const { return place_; }

  // It gets the changes from place() on. If there is none, `from` becomes that.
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
