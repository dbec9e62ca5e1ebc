// Reads one topic for all of its subscribers, each of which has a place of its own.
//
// Subscribers ask for the page after their place, when their socket has room. All that ask for one
// place share one read, and those a little behind find the page in a cache. So the nodes serve 100
// subscribers that keep up as they serve one, and a stalled subscriber costs no read at all.
//
// A *cursor* is a client::Feed at a place that somebody has asked for. It moves on with its reader.
// Subscribers that catch up from many places take turns, which bounds the memory of the reads. A
// cursor that waits for new messages holds nothing, and does not count.
//
// Invariant: each place that has a waiter is in the queue, or has a wanted cursor.
#pragma once

#include <deque>
#include <map>

#include "client/bus/feed.hpp"
#include "client/bus/subscribers.hpp"
#include "servers/zeromq/logic/page_cache.hpp"
#include "servers/zeromq/services.hpp"

namespace paxledger::zeromq {

class SharedFeed {
 public:
  // `start` is the place of the only reader, if that is a named subscriber with a feed of its own.
  SharedFeed(Services& services, std::string topic, std::size_t cache_bytes,
             const client::StoredPlace& start = {});
  ~SharedFeed();

  // Returns the page that continues at this place. If that is null, it calls `waiter` when it is
  // worth asking again. A later call of the same `reader` replaces the waiter. An error is one of
  // client::Feed::take().
  [[nodiscard]] Result<std::shared_ptr<const Page>> page_after(Revision place, const void* reader,
                                                               std::function<void()> waiter);
  void forget(const void* reader) { waiters_.erase(reader); }
  void forget_pages() { cache_.clear(); }
  void tick();

 private:
  struct Cursor {
    std::shared_ptr<client::Feed> feed;
    Instant since;                       // when it was last asked for, or delivered
    bool is_wanted = false;              // If not, it only reads ahead.
    std::optional<client::FeedGap> gap;  // for its next page
  };
  using Cursors = std::map<Revision, Cursor>;  // by place

  void want(Revision place, Cursor& cursor);
  void on_ready(Revision place, const client::Feed* feed);
  void move_on(Cursor cursor, Revision place);
  void admit_queued();
  [[nodiscard]] bool make_room();
  Cursors::iterator drop(Cursors::iterator cursor);
  void wake_waiters();

  Services& services_;
  const std::string topic_;
  const client::StoredPlace start_;
  Callbacks callbacks_{services_.loop};

  PageCache cache_;
  Cursors cursors_;
  std::deque<Revision> queue_;          // places that wait for a cursor
  std::map<Revision, Error> failures_;  // since the last tick
  std::map<const void*, std::function<void()>> waiters_;
  Instant used_at_;
};

}  // namespace paxledger::zeromq
