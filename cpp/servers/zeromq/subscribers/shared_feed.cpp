#include "servers/zeromq/subscribers/shared_feed.hpp"

#include <algorithm>

#include "client/coordination/hold.hpp"

namespace paxledger::zeromq {
namespace {

constexpr std::size_t kCursorsMax = 4;
// A wanted cursor that has delivered nothing for this time counts as waiting for new messages.
constexpr Duration kCursorIdleAfter = std::chrono::milliseconds(250);
constexpr Duration kUnwantedCursorTimeMax = std::chrono::seconds(1);
constexpr Duration kUnusedCacheTimeMax = std::chrono::seconds(30);

}  // namespace

SharedFeed::SharedFeed(Services& services, std::string topic, std::size_t cache_bytes,
                       const client::StoredPlace& start)
    : services_(services), topic_(std::move(topic)), start_(start), cache_(cache_bytes) {}

SharedFeed::~SharedFeed() {
  while (!cursors_.empty()) drop(cursors_.begin());
}

Result<std::shared_ptr<const Page>> SharedFeed::page_after(Revision place, const void* reader,
                                                           Waiter waiter) {
  used_at_ = services_.loop.now();
  if (std::shared_ptr<const Page> page = cache_.find(place)) return page;
  if (const auto failed = failures_.find(place); failed != failures_.end()) return failed->second;

  waiters_.insert_or_assign(reader, Wait{place, std::move(waiter)});
  if (const auto cursor = cursors_.find(place); cursor != cursors_.end()) {
    want(place, cursor->second);
  } else if (std::ranges::find(queue_, place) == queue_.end()) {
    queue_.push_back(place);
    admit_queued();
  }
  return std::shared_ptr<const Page>();
}

void SharedFeed::want(Revision place, Cursor& cursor) {
  if (std::exchange(cursor.is_wanted, true)) return;
  cursor.since = services_.loop.now();
  const client::Feed* const feed = cursor.feed.get();
  cursor.feed->when_ready(callbacks_.posted([this, place, feed] { on_ready(place, feed); }));
}

void SharedFeed::on_ready(Revision place, const client::Feed* feed) {
  const auto found = cursors_.find(place);
  if (found == cursors_.end() || found->second.feed.get() != feed) return;
  Cursor& cursor = found->second;
  const auto batch = cursor.feed->take();
  if (batch && *batch && (*batch)->gap) cursor.gap = (*batch)->gap;
  if (!batch) {
    // A wiped cluster gives the same places to other messages.
    cache_.clear();
    failures_.insert_or_assign(place, batch.error());
    drop(found);
    wake_waiters(place, nullptr);
  } else if (*batch && (*batch)->through > place) {
    const auto page = std::make_shared<const Page>(place, **batch, cursor.gap);
    cache_.add(page);
    services_.timeline.note(page->through, services_.loop.now());
    move_on(std::move(cursors_.extract(found).mapped()), *page);
    wake_waiters(place, page);
  } else {
    cursor.is_wanted = false;
    return want(place, cursor);
  }
  admit_queued();
}

// The new page may also have answered the readers of other places.
void SharedFeed::move_on(Cursor cursor, const Page& page) {
  std::erase_if(queue_, [&page](Revision place) { return page.covers(place); });
  for (auto other = cursors_.begin(); other != cursors_.end();) {
    other = page.covers(other->first) ? drop(other) : std::next(other);
  }
  if (cursors_.contains(page.through) || cache_.find(page.through)) return cursor.feed->close();
  cursors_.emplace(page.through, Cursor{std::move(cursor.feed), services_.loop.now()});
}

void SharedFeed::admit_queued() {
  for (const Revision place : std::exchange(queue_, {})) {
    if (!cursors_.contains(place) && make_room(place)) open_cursor(place);
    if (const auto cursor = cursors_.find(place); cursor != cursors_.end()) {
      want(place, cursor->second);
    } else {
      queue_.push_back(place);
    }
  }
}

void SharedFeed::open_cursor(Revision place) {
  const client::FeedQuery query{.topic = topic_,
                                .since = {.revision = place},
                                .kept_through = start_.kept_through,
                                .skips_gaps = true,
                                .received = start_.received};
  const auto feed = std::make_shared<client::Feed>(services_.client, query);
  feed->start(client::ignore_outcome);  // take() repeats its error.
  cursors_.emplace(place, Cursor{feed});
}

bool SharedFeed::make_room(Revision place) {
  if (services_.reader_memory.is_full()) return false;
  if (cursors_.size() < kCursorsMax) return true;
  const auto spare = find_spare_cursor(place);
  if (spare == cursors_.end()) return false;
  if (spare->second.is_wanted) queue_.push_back(spare->first);
  drop(spare);
  return true;
}

// An idle cursor is spare if a lower one serves its place. Only a place that none of them serves
// may take it, or the highest place, which must not depend on a read that may hang in the history.
SharedFeed::Cursors::iterator SharedFeed::find_spare_cursor(Revision place) {
  const auto highest = std::prev(cursors_.end());
  const auto is_unwanted = [](const Cursors::value_type& each) { return !each.second.is_wanted; };
  const auto unwanted = std::find_if(cursors_.begin(), highest, is_unwanted);
  if (unwanted != highest) return unwanted;

  const auto is_idle = [now = services_.loop.now()](const Cursors::value_type& each) {
    return now - each.second.since >= kCursorIdleAfter;
  };
  const auto lowest_idle = std::find_if(cursors_.begin(), highest, is_idle);
  if (lowest_idle == highest) return cursors_.end();
  if (place > lowest_idle->first && place < highest->first) return cursors_.end();
  const auto second_idle = std::find_if(std::next(lowest_idle), highest, is_idle);
  return second_idle == highest ? cursors_.end() : second_idle;
}

SharedFeed::Cursors::iterator SharedFeed::drop(Cursors::iterator cursor) {
  cursor->second.feed->close();
  return cursors_.erase(cursor);
}

void SharedFeed::wake_waiters(Revision place, const std::shared_ptr<const Page>& page) {
  for (auto each = waiters_.begin(); each != waiters_.end();) {
    const Revision wanted = each->second.place;
    if (page ? page->covers(wanted) : wanted == place) {
      waiters_.extract(each++).mapped().waiter(page);
    } else {
      ++each;
    }
  }
}

void SharedFeed::tick() {
  const Instant now = services_.loop.now();
  failures_.clear();
  for (auto each = cursors_.begin(); each != cursors_.end();) {
    const Cursor& cursor = each->second;
    const bool is_left = !cursor.is_wanted && now - cursor.since > kUnwantedCursorTimeMax;
    each = is_left ? drop(each) : std::next(each);
  }
  admit_queued();
  if (now - used_at_ > kUnusedCacheTimeMax) cache_.clear();
}

}  // namespace paxledger::zeromq
