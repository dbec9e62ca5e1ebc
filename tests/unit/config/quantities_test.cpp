#include "network/config/quantities.hpp"

#include <gtest/gtest.h>

namespace paxledger::config {
namespace {

using std::chrono::hours;
using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

TEST(Quantities, ReadsDurationsWithTheirUnits) {
  EXPECT_EQ(*parse_duration("250us"), microseconds(250));
  EXPECT_EQ(*parse_duration("50ms"), milliseconds(50));
  EXPECT_EQ(*parse_duration("1s"), seconds(1));
  EXPECT_EQ(*parse_duration("2min"), minutes(2));
  EXPECT_EQ(*parse_duration("1h"), hours(1));
  EXPECT_EQ(*parse_duration("1.5s"), milliseconds(1500));
  EXPECT_EQ(*parse_duration("20 ms"), milliseconds(20));
  EXPECT_EQ(*parse_duration("5m"), minutes(5));
  EXPECT_EQ(*parse_duration("5 Minutes "), minutes(5));
  EXPECT_EQ(*parse_duration("1h30m"), minutes(90));
  EXPECT_EQ(*parse_duration("0"), seconds(0));
}

TEST(Quantities, RefusesADurationWithoutAUnit) {
  for (const char* text : {"50", "", "ms", "-5ms", "5 months", "1e3s", "1..5s", "5.s", "0x10ms",
                           "5M", "1s2h", "1,5s", "99999999999h"}) {
    const auto duration = parse_duration(text);
    ASSERT_FALSE(duration.ok()) << text;
    EXPECT_EQ(duration.error().code, ErrorCode::configuration);
    EXPECT_NE(duration.error().message.find(text), std::string::npos);
    EXPECT_NE(duration.error().message.find("expected a duration such as 50ms"), std::string::npos);
  }
}

TEST(Quantities, ReadsBinaryAndDecimalSizes) {
  EXPECT_EQ(*parse_size("512"), 512u);
  EXPECT_EQ(*parse_size("512B"), 512u);
  EXPECT_EQ(*parse_size("4KiB"), 4096u);
  EXPECT_EQ(*parse_size("64MiB"), 64u << 20);
  EXPECT_EQ(*parse_size("1GiB"), 1u << 30);
  EXPECT_EQ(*parse_size("10MB"), 10'000'000u);
  EXPECT_EQ(*parse_size("1.5KiB"), 1536u);
  EXPECT_EQ(*parse_size("1gb"), 1'000'000'000u);
  EXPECT_EQ(*parse_size("1KB"), 1000u);
  EXPECT_EQ(*parse_size("64mib"), 64u << 20);
  EXPECT_EQ(*parse_size("64Mi"), 64u << 20);
  EXPECT_EQ(*parse_size("4_096"), 4096u);
}

TEST(Quantities, RefusesASizeThatIsNone) {
  for (const char* text :
       {"", "MiB", "64M", "1 000", "1GB5MB", "-1", "1e6", "ten", "99999999999GiB"}) {
    EXPECT_FALSE(parse_size(text).ok()) << text;
  }
}

TEST(Quantities, WritesWhatItReads) {
  for (const char* text : {"250us", "50ms", "1s", "2min", "1h", "90s"}) {
    EXPECT_EQ(format_duration(*parse_duration(text)), text);
  }
  for (const char* text : {"1000B", "4KiB", "64MiB", "1GiB", "0B"}) {
    EXPECT_EQ(format_size(*parse_size(text)), text);
  }
}

}  // namespace
}  // namespace paxledger::config
