// Segments in files that earlier segments have filled.
#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "unit/storage/log_fixture.hpp"

namespace paxledger::storage {
namespace {

// A log whose blocks keep up, so that its segments are trimmed soon.
struct BusyLog {
  explicit BusyLog(bool reuses = true) {
    if (reuses) log->reuse_files();
  }

  void append(const paxos::DurableRecord& record) {
    ASSERT_TRUE(log->append(std::vector{record}).ok());
    expected.replay(record);
  }
  // Appends records until `segments` new segments have begun.
  void fill(int segments) {
    while (segments > 0) {
      const std::string before = head();
      append(accept_record(++slot, 1, 1200));
      ASSERT_TRUE(log->trim(Height(slot)).ok());
      if (head() != before) --segments;
    }
  }
  [[nodiscard]] std::string head() const { return disk->paths().back(); }
  [[nodiscard]] char mark() const { return disk->content(head())[kSectorContentBytes]; }
  [[nodiscard]] std::uint64_t end() const {
    return scan_log(*disk, kLogPlace)->segments.back().end;
  }
  [[nodiscard]] bool has(std::string_view text) const {
    return std::ranges::any_of(disk->paths(), [&](const std::string& path) {
      return join_sectors(disk->content(path)).find(text) != std::string::npos;
    });
  }
  [[nodiscard]] bool is_in(const LogReport& report) const {
    const Slot above = log->complete_above();
    return described(report.state, above) == described(expected, above);
  }

  std::unique_ptr<sim::SimulatedDisk> disk = new_log_disk();
  std::unique_ptr<Log> log = new_log(*disk, {kSmallSegments.segment_bytes, 0x5ec2e7});
  paxos::DurableState expected;
  std::uint64_t slot = 0;
};

TEST(LogReuse, WaitsUntilTheDirectoryAllowsIt) {
  BusyLog busy(false);
  busy.fill(4);
  EXPECT_EQ(busy.mark(), kSectorMark);
  EXPECT_EQ(busy.disk->paths().size(), busy.log->segment_count());
}

TEST(LogReuse, OpensWithoutANoticeHoweverOftenAFileWasUsed) {
  BusyLog busy;
  std::set<char> marks;
  int reused = 0;
  for (int segment = 0; segment < 200; ++segment) {
    busy.fill(1);
    marks.insert(busy.mark());
    reused += busy.mark() == kSectorMark ? 0 : 1;
    ASSERT_LE(busy.disk->paths().size(), busy.log->segment_count() + 3);
    const auto copy = busy.disk->copy();
    const auto opened = open_log(*copy);
    ASSERT_FALSE(opened.report.lost) << opened.report.damage;
    ASSERT_TRUE(opened.report.notices.empty()) << opened.report.notices.front().text;
    ASSERT_TRUE(busy.is_in(opened.report));
  }
  EXPECT_GT(reused, 190);
  EXPECT_EQ(marks.size(), 46U);
}

TEST(LogReuse, NeverLosesARecordSilentlyToAFlippedBit) {
  BusyLog busy;
  busy.fill(4);
  busy.append(accept_record(1000, 2, 700));
  ASSERT_NE(busy.mark(), kSectorMark);
  const std::string path = busy.head();
  const std::uint64_t end = busy.end();
  for (std::size_t offset = 0; offset < kSmallSegments.segment_bytes; ++offset) {
    const bool is_mark = offset % kSectorBytes == kSectorContentBytes;
    for (unsigned bit = 0; bit < 8; ++bit) {
      if (!is_mark && bit != offset % 8) continue;
      busy.disk->flip(path, offset, static_cast<unsigned char>(1U << bit));
      const LogReport report = scan_log(*busy.disk, kLogPlace)->report;
      ASSERT_TRUE(report.lost ? offset < end && !is_mark : busy.is_in(report)) << offset;
      busy.disk->flip(path, offset, static_cast<unsigned char>(1U << bit));
    }
  }
}

TEST(LogReuse, TakesNoOldValueForAFrame) {
  BusyLog busy;
  busy.fill(4);
  ASSERT_NE(busy.mark(), kSectorMark);
  std::string payload;
  for (const auto& part : encode_records(std::vector{promise_record(666)})) payload += part.view();
  // What a client can make who knows all but the secret, in a sector of an earlier segment.
  const auto sequence = *parse_segment_name(busy.head().substr(kLogPlace.directory.size() + 1));
  for (const std::uint32_t salt : {0U, static_cast<std::uint32_t>(sequence)}) {
    std::string data = busy.disk->content(busy.head());
    data.replace(busy.end(), kSectorBytes,
                 encode_log_frame(LogFrameKind::records, busy.log->next_sequence(), payload,
                                  {kSectorMark, salt}));
    const auto copy = busy.disk->copy();
    copy->overwrite(busy.head(), data);
    const auto opened = open_log(*copy);
    ASSERT_FALSE(opened.report.lost) << opened.report.damage;
    EXPECT_TRUE(busy.is_in(opened.report));
  }
}

TEST(LogReuse, KeepsNothingThatItWasToldToForget) {
  for (int segments = 1; segments <= 5; ++segments) {
    BusyLog busy;
    busy.fill(segments);
    const std::string secret = "value of slot " + std::to_string(busy.slot) + " ";
    ASSERT_TRUE(busy.has(secret));
    ASSERT_TRUE(*busy.log->forget(Height(1)));
    EXPECT_FALSE(busy.has("value of slot"));
    busy.fill(3);
    EXPECT_NE(busy.mark(), kSectorMark);
  }
}

}  // namespace
}  // namespace paxledger::storage
