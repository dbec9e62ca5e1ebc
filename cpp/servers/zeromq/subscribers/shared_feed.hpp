// Reads one topic for all of its subscribers, each of which has a place of its own.
//
// Subscribers ask for the page after their place, when their socket has room. All that ask for one
// place share one read, and those a little behind find the page in a cache. So the nodes serve 100
// subscribers that keep up as they serve one, and a stalled subscriber costs no read at all.
//
// A *cursor* is a client::Feed at a place that somebody has asked for. It moves on with its reader.
// There are only a few, which bounds the memory of the reads. So subscribers that catch up from
// many places take turns, but the highest cursor stays for those that keep up. A cursor that waits
// for new messages also serves the places above it.
//
// Invariant: each place that has a waiter is in the queue, or has a wanted cursor.
#pragma once

#include <deque>
#include <map>

#include "client/bus/feed.hpp"
#include "client/bus/subscribers.hpp"
#include "servers/zeromq/logic/page_cache.hpp"
#include "servers/zeromq/logic/prefix_board.hpp"
#include "servers/zeromq/services.hpp"

namespace paxledger::zeromq {

class SharedFeed {
 public:
  // Gets the page that has arrived, or null if it should ask again. It must not call the feed.
  using Waiter = std::function<void(const std::shared_ptr<const Page>&)>;

  // `start` is the place of the only reader, if that is a named subscriber with a feed of its own.
  SharedFeed(Services& services, std::string topic, std::size_t cache_bytes,
             const client::StoredPlace& start = {});
  ~SharedFeed();

  // Returns the page that continues at this place. If that is null, it calls `waiter` later.
  // A further call of the same `reader` replaces the waiter. An error is one of
  // client::Feed::take().
  [[nodiscard]] Result<std::shared_ptr<const Page>> page_after(Revision place, const void* reader,
                                                               Waiter waiter);
  void forget(const void* reader) { waiters_.erase(reader); }
  void forget_pages() { cache_.clear(); }
  void tick();

  [[nodiscard]] PrefixBoard& prefixes() { return prefixes_; }

 private:
  struct Cursor {
    std::shared_ptr<client::Feed> feed;
    Instant since;                       // when it was last asked for, or delivered
    bool is_wanted = false;              // If not, it only reads ahead.
    std::optional<client::FeedGap> gap;  // for its next page
  };
  struct Wait {
    Revision place;
    Waiter waiter;
  };
  using Cursors = std::map<Revision, Cursor>;  // by place

  void want(Revision place, Cursor& cursor);
  void on_ready(Revision place, const client::Feed* feed);
  void move_on(Cursor cursor, const Page& page);
  void admit_queued();
  void open_cursor(Revision place);
  [[nodiscard]] bool make_room(Revision place);
  [[nodiscard]] Cursors::iterator find_spare_cursor(Revision place);
  Cursors::iterator drop(Cursors::iterator cursor);
  // Wakes those that the page serves, or without one, those at the place.
  void wake_waiters(Revision place, const std::shared_ptr<const Page>& page);

  Services& services_;
  const std::string topic_;
  const client::StoredPlace start_;
  Callbacks callbacks_{services_.loop};

  PageCache cache_;
  Cursors cursors_;
  std::deque<Revision> queue_;          // places that wait for a cursor
  std::map<Revision, Error> failures_;  // since the last tick
  std::map<const void*, Wait> waiters_;
  Instant used_at_;
  PrefixBoard prefixes_;
};

}  // namespace paxledger::zeromq
