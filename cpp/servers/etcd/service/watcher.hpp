// One watch of a stream: it turns changes into events, and sends whole revisions.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "servers/etcd/server/call.hpp"
#include "servers/etcd/service/feed.hpp"

namespace paxledger::etcd {

// A watcher either follows the feed, or is *behind*. Then it only keeps its place, and its stream
// reads its changes page by page. It falls behind when its client reads too slowly.
class Watcher final : public Feed::Follower {
 public:
  // What it needs of its stream.
  struct Home {
    Backend& backend;
    Feed& feed;
    Call& call;
    std::function<void(std::int64_t id)> on_behind;
    std::size_t fragment_bytes;
  };

  // `present` is the state of the cluster when the watch was created.
  Watcher(const Home& home, std::int64_t id, const WatchCreateRequest& request, kv::KeyRange range,
          const Present& present);
  Watcher(const Watcher&) = delete;
  Watcher& operator=(const Watcher&) = delete;
  ~Watcher();

  [[nodiscard]] kv::ChangeQuery query() const { return {range_, next_, prev_kv_}; }
  [[nodiscard]] bool is_following() const { return handle_.has_value(); }
  // Returns whether a revision had more changes than fit into memory. The watch must then end.
  [[nodiscard]] bool has_overflowed() const { return has_overflowed_; }

  // Joins the feed, unless it would miss changes. `known`: a revision of the recent past.
  [[nodiscard]] bool try_to_follow(Revision known);
  // Takes the answer to query().
  void take_own(Feed::Changes changes, const kv::PastPlace& next);
  // Returns the revision up to which it has sent all events, or nothing if it must not report
  // progress.
  [[nodiscard]] std::optional<Revision> progress() const;
  // Returns whether it wants progress notifications and has sent nothing since the last call.
  [[nodiscard]] bool take_silence() { return std::exchange(is_silent_, true) && notifies_; }

  void take(Feed::Changes changes, const kv::PastPlace& next) override;
  void fall_behind() override;

 private:
  struct Unsent {
    std::pair<Revision, std::uint16_t> position;  // with kv::WatchedChange::order
    EncodedEvent event;
  };
  void send(Revision through);
  void check_invariants() const;

  const Home* home_;
  std::int64_t id_;
  kv::KeyRange range_;
  Revision start_;  // as the request names it
  Revision compacted_;
  bool wants_puts_;
  bool wants_deletes_;
  bool prev_kv_;
  bool fragments_;
  bool notifies_;

  // The place of the next change. While following, the feed's place counts if that is later.
  kv::PastPlace next_;
  std::optional<Feed::Handle> handle_;
  // Events that wait for the rest of their revision.
  std::vector<Unsent> unsent_;
  Memory::Share share_;  // accounts for the memory of `unsent_`
  bool has_overflowed_ = false;
  bool is_silent_ = true;
};

}  // namespace paxledger::etcd
