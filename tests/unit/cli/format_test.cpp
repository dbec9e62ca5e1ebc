#include "tools/cli/terminal.hpp"

#include <gtest/gtest.h>

namespace paxledger::cli {
namespace {

TEST(Format, AlignsTablesByWidth) {
  EXPECT_EQ(format_table({{"A", "B"}, {"日", "x"}, {"abc", ""}}), "A    B\n日   x\nabc\n");
}

TEST(Format, ALongCellWidensOnlyItsOwnRow) {
  const std::string wide(81, 'x');
  EXPECT_EQ(format_table({{"AB", "C"}, {wide, "1"}, {"y", "2"}}),
            "AB  C\n" + wide + "  1\ny   2\n");
}

TEST(Format, SizesAndTimes) {
  EXPECT_EQ(format_size(950), "950 B");
  EXPECT_EQ(format_size(12 * 1024 + 300), "12.3 KiB");
  EXPECT_EQ(format_time(1769860800123456), "2026-01-31T12:00:00.123456Z");
}

}  // namespace
}  // namespace paxledger::cli
