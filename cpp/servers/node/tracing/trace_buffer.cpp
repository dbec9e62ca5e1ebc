#include "servers/node/tracing/trace_buffer.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "base/invariant.hpp"

namespace paxledger::node {
namespace {

trace::Event gap_of(std::uint64_t count, Timestamp time) {
  return {.kind = trace::EventKind::gap,
          .time = time,
          .id = count,
          .summary = {.note = "dropped " + std::to_string(count) +
                              " events, because the trace did not fetch them in time"}};
}

}  // namespace

void TraceBuffer::expire(Instant now) {
  if (keeps_below_ == 0) return;
  unread_for_ += std::min<Duration>(now - std::exchange(polled_at_, now), std::chrono::seconds(1));
  if (unread_for_ < kLinger) return;
  keeps_below_ = 0;
  events_ = std::deque<Numbered>();
  bytes_ = 0;
}

void TraceBuffer::add(trace::Event event) {
  if (!is_keeping()) return skip(1);
  bytes_ += event.bytes();
  events_.push_back({next_++, std::move(event)});
  while (bytes_ > kBytesMax) {
    invariant(!events_.empty(), "the bytes of a trace buffer are those of its events");
    bytes_ -= events_.front().event.bytes();
    events_.pop_front();
  }
}

trace::Page TraceBuffer::begin_page(const trace::Query& query, Instant now, Timestamp wall) const {
  trace::Page page{.node = self_, .now = wall, .cursor = {started_wall_, next_}};
  const auto age = std::chrono::duration_cast<std::chrono::microseconds>(now - started_);
  if (query.cursor.started == started_wall_) {
    page.cursor.next = std::min(query.cursor.next, next_);
  } else if (std::cmp_less(age.count(), query.age_us)) {
    page.cursor.next = 0;
    page.events.push_back({.kind = trace::EventKind::fault,
                           .time = started_wall_,
                           .name = "start",
                           .summary = {.note = "starts"}});
  }
  return page;
}

trace::Page TraceBuffer::read(const trace::Query& query, Instant now, Timestamp wall) {
  keeps_below_ = UINT64_MAX;
  polled_at_ = now;
  unread_for_ = {};

  trace::Page page = begin_page(query, now, wall);
  std::uint64_t& wanted = page.cursor.next;
  std::size_t bytes = 0;
  auto each = std::ranges::lower_bound(events_, wanted, {}, &Numbered::number);
  for (; each != events_.end() && bytes < kPageBytesGoal; ++each) {
    if (each->number > wanted) {
      page.events.push_back(gap_of(each->number - wanted, each->event.time));
    }
    wanted = each->number + 1;
    if (each->event.is_heartbeat && !query.heartbeats) continue;
    bytes += each->event.bytes();
    page.events.push_back(each->event);
  }
  page.more = each != events_.end();
  if (!page.more && wanted < next_) {
    page.events.push_back(gap_of(next_ - wanted, wall));
    wanted = next_;
  }
  return page;
}

}  // namespace paxledger::node
