#include "servers/node/tracing/trace_buffer.hpp"

#include <gtest/gtest.h>

namespace paxledger::node {
namespace {

class TraceBufferTest : public testing::Test {
 protected:
  void add_blocks(std::uint64_t count) {
    for (std::uint64_t each = 0; each < count; ++each) {
      buffer.add({.kind = trace::EventKind::block,
                  .summary = {.slot = Slot(++height), .commands = std::string(500, 'x')}});
    }
  }
  // Reads all pages, through their encoding.
  std::vector<trace::Event> read_all() {
    std::vector<trace::Event> events;
    for (bool more = true; more;) {
      const auto asked = trace::parse_query(trace::encode_query(query));
      const std::string text = trace::encode_page(buffer.read(*asked, now, Timestamp(9)));
      EXPECT_LT(text.size(), 2 * TraceBuffer::kPageBytesGoal);
      const auto page = trace::parse_page(text);
      events.insert(events.end(), page->events.begin(), page->events.end());
      query.cursor = page->cursor;
      more = page->more;
    }
    return events;
  }

  Instant now = Instant() + std::chrono::seconds(1);
  TraceBuffer buffer{NodeId(2), Instant(), Timestamp(5)};
  trace::Query query;
  std::uint64_t height = 0;
};

TEST_F(TraceBufferTest, ANewReaderGetsOnlyNewEventsAndHeartbeatsOnlyIfItAsks) {
  add_blocks(3);
  EXPECT_TRUE(read_all().empty());
  const trace::Cursor before = query.cursor;
  add_blocks(1);
  buffer.add(trace::event_of(trace::EventKind::message, NodeId(1), paxos::Heartbeat{}));
  const auto events = read_all();
  ASSERT_EQ(events.size(), 1U);
  EXPECT_EQ(events[0].summary.slot, Slot(4));
  EXPECT_EQ(events[0].node, NodeId(2));

  query = {.cursor = before, .heartbeats = true};
  EXPECT_EQ(read_all().back().name, "Heartbeat");
}

TEST_F(TraceBufferTest, IsBoundedAndTellsASlowReaderHowManyEventsItDropped) {
  static_cast<void>(read_all());
  add_blocks(20'000);
  EXPECT_LE(buffer.bytes(), TraceBuffer::kBytesMax);
  const auto events = read_all();
  ASSERT_EQ(events.front().kind, trace::EventKind::gap);
  EXPECT_EQ(events.front().id + events.size() - 1, 20'000U);
  EXPECT_EQ(events[1].summary.slot, Slot(events.front().id + 1));
}

TEST_F(TraceBufferTest, AReaderOfAnEarlierProcessGetsTheFirstEventsOfThisOne) {
  add_blocks(TraceBuffer::kFirstEvents + 7);
  query = {.cursor = {Timestamp(1), 400}, .age_us = 2'000'000};
  const auto events = read_all();
  ASSERT_EQ(events.size(), TraceBuffer::kFirstEvents + 2);
  EXPECT_EQ(events[0].name, "start");
  EXPECT_EQ(events[1].summary.slot, Slot(1));
  EXPECT_EQ(events.back().kind, trace::EventKind::gap);
  EXPECT_EQ(events.back().id, 7U);
}

TEST_F(TraceBufferTest, KeepsNothingOnceItsReaderHasGone) {
  static_cast<void>(read_all());
  add_blocks(5);
  now = now + std::chrono::hours(1);  // The node was paused.
  buffer.expire(now);
  EXPECT_TRUE(buffer.is_keeping());
  for (const Instant end = now + TraceBuffer::kLinger; now < end;) {
    now = now + std::chrono::milliseconds(50);
    buffer.expire(now);
  }
  add_blocks(2);
  EXPECT_FALSE(buffer.is_keeping());
  EXPECT_EQ(buffer.bytes(), 0U);
  const auto events = read_all();
  ASSERT_EQ(events.size(), 1U);
  EXPECT_EQ(events[0].id, 7U);
}

}  // namespace
}  // namespace paxledger::node
