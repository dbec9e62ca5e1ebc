#include "servers/zeromq/subscribers/shared_feed.hpp"

#include <algorithm>

#include "client/coordination/hold.hpp"

namespace paxledger::zeromq {
namespace {

constexpr std::ptrdiff_t kBusyCursorsMax = 8;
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
                                                           std::function<void()> waiter) {
  used_at_ = services_.loop.now();
  if (std::shared_ptr<const Page> page = cache_.find(place)) return page;
  if (const auto failed = failures_.find(place); failed != failures_.end()) return failed->second;

  waiters_.insert_or_assign(reader, std::move(waiter));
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
  } else if (*batch && (*batch)->through > place) {
    cache_.add(std::make_shared<const Page>(place, **batch, cursor.gap));
    services_.timeline.note((*batch)->through, services_.loop.now());
    move_on(std::move(cursors_.extract(found).mapped()), (*batch)->through);
  } else {
    cursor.is_wanted = false;
    return want(place, cursor);
  }
  wake_waiters();
  admit_queued();
}

// The new page may also have answered the readers of other cursors.
void SharedFeed::move_on(Cursor cursor, Revision place) {
  for (auto other = cursors_.begin(); other != cursors_.end() && other->first < place;) {
    other = cache_.find(other->first) ? drop(other) : std::next(other);
  }
  if (cursors_.contains(place) || cache_.find(place)) return cursor.feed->close();
  cursors_.emplace(place, Cursor{std::move(cursor.feed), services_.loop.now()});
}

void SharedFeed::admit_queued() {
  for (; !queue_.empty(); queue_.pop_front()) {
    const Revision place = queue_.front();
    if (cache_.find(place)) continue;  // Its waiters were woken when that page came.
    if (!cursors_.contains(place)) {
      if (!make_room()) return;
      const client::FeedQuery query{.topic = topic_,
                                    .since = {.revision = place},
                                    .kept_through = start_.kept_through,
                                    .skips_gaps = true,
                                    .received = start_.received};
      const auto feed = std::make_shared<client::Feed>(services_.client, query);
      feed->start(client::ignore_outcome);  // take() repeats its error.
      cursors_.emplace(place, Cursor{feed});
    }
    want(place, cursors_.at(place));
  }
}

bool SharedFeed::make_room() {
  const auto is_busy = [now = services_.loop.now()](const Cursors::value_type& each) {
    return !each.second.is_wanted || now - each.second.since < kCursorIdleAfter;
  };
  if (std::ranges::count_if(cursors_, is_busy) < kBusyCursorsMax) return true;
  const auto unwanted =
      std::ranges::find_if(cursors_, [](const auto& each) { return !each.second.is_wanted; });
  if (unwanted == cursors_.end()) return false;
  drop(unwanted);
  return true;
}

SharedFeed::Cursors::iterator SharedFeed::drop(Cursors::iterator cursor) {
  cursor->second.feed->close();
  return cursors_.erase(cursor);
}

void SharedFeed::wake_waiters() {
  for (const auto& [reader, waiter] : std::exchange(waiters_, {})) waiter();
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
