// One watch of a stream: it turns changes into events, and sends whole revisions.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "etcd/server/call.hpp"
#include "etcd/service/feed.hpp"

namespace paxledger::etcd {

// It follows the feed, or is behind: then it is only a place, and its stream asks for its changes.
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

  // `present`: when it was created.
  Watcher(const Home& home, std::int64_t id, const WatchCreateRequest& request, kv::KeyRange range,
          const Present& present);
  Watcher(const Watcher&) = delete;
  Watcher& operator=(const Watcher&) = delete;
  ~Watcher();

  [[nodiscard]] kv::ChangeQuery query() const { return {range_, next_, prev_kv_}; }
  [[nodiscard]] bool is_following() const { return handle_.has_value(); }
  // A revision had more changes than fit into memory. It can only be cancelled.
  [[nodiscard]] bool has_overflowed() const { return has_overflowed_; }

  // Joins the feed, unless it would miss changes. `known`: a revision of the recent past.
  [[nodiscard]] bool try_to_follow(Revision known);
  // An answer to query().
  void take_own(Feed::Changes changes, const kv::PastPlace& next);
  // The revision up to which it has sent all, if that may be told as its progress.
  [[nodiscard]] std::optional<Revision> progress() const;
  // Whether it wants progress notifications and has sent nothing since the last call.
  [[nodiscard]] bool take_silence() { return std::exchange(is_silent_, true) && notifies_; }

  void take(Feed::Changes changes, const kv::PastPlace& next) override;
  void fall_behind() override;

 private:
  struct Unsent {
    std::pair<Revision, std::uint16_t> position;  // with kv::WatchedChange::order
    EncodedEvent event;
  };
  void send(Revision through);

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

  kv::PastPlace next_;  // while it follows, the feed's place if that is later
  std::optional<Feed::Handle> handle_;
  std::vector<Unsent> unsent_;
  Memory::Share share_;  // for those
  bool has_overflowed_ = false;
  bool is_silent_ = true;
};

}  // namespace paxledger::etcd
