// The recent events of a node, which tracers read page by page (docs/decisions/0117).
//
// The node keeps no state for a reader. It numbers its events, and a reader names the number that
// it wants next. A number that the buffer lacks is reported as a gap.
//
// Invariants:
//  1. Every event gets a number, also if it is not kept. So each gap has an exact size.
//  2. The events take at most kBytesMax. The oldest make room.
//  3. Events are kept only until kLinger after the last read. Apart from that, the first
//     kFirstEvents of the process are kept until kLinger after its start, so that a tracer misses
//     nothing of a restart.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "core/trace/event.hpp"
#include "core/trace/page.hpp"

namespace paxledger::node {

class TraceBuffer {
 public:
  static constexpr std::size_t kBytesMax = std::size_t{4} << 20;
  static constexpr std::size_t kPageBytesGoal = std::size_t{128} << 10;
  static constexpr std::uint64_t kFirstEvents = 1000;
  static constexpr Duration kLinger = std::chrono::seconds(10);

  TraceBuffer(NodeId self, Instant now, Timestamp wall)
      : self_(self), started_(now), started_wall_(wall), polled_at_(now) {}

  // Frees the events if nobody has read for kLinger. Call it in each poll. The time between two
  // calls counts as a second at most: nobody can read from a node that is paused or still starts.
  void expire(Instant now);
  // Whether add() would keep an event. If not, skip() saves the work of describing it.
  [[nodiscard]] bool is_keeping() const { return next_ < keeps_below_; }
  void add(trace::Event event);
  void skip(std::size_t count) { next_ += count; }

  [[nodiscard]] trace::Page read(const trace::Query& query, Instant now, Timestamp wall);

  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  struct Numbered {
    std::uint64_t number = 0;
    trace::Event event;
  };

  // Returns a page whose cursor names the first event that the reader is to get.
  [[nodiscard]] trace::Page begin_page(const trace::Query& query, Instant now,
                                       Timestamp wall) const;

  NodeId self_;
  Instant started_;
  Timestamp started_wall_;
  Instant polled_at_;  // the last call of expire()
  Duration unread_for_{0};
  std::uint64_t keeps_below_ = kFirstEvents;  // events with lower numbers are kept
  std::uint64_t next_ = 0;
  std::deque<Numbered> events_;  // by rising number
  std::size_t bytes_ = 0;
};

}  // namespace paxledger::node
