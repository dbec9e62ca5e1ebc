#include "network/config/moments.hpp"

#include <gtest/gtest.h>

#include "network/config/quantities.hpp"

namespace paxledger::config {
namespace {

constexpr std::uint64_t kMonday = 1'770'000'000'000'000;  // 2026-02-02 02:40:00 UTC

void expect_time(std::uint64_t expected, std::initializer_list<const char*> texts) {
  const std::chrono::system_clock::time_point now{std::chrono::microseconds(kMonday)};
  for (const char* text : texts) {
    const auto time = parse_time(text, now);
    ASSERT_TRUE(time.ok()) << time.error().message;
    EXPECT_EQ(time->microseconds(), expected) << text;
  }
}

// Sets the zone of this process while it lives.
class LocalZone {
 public:
  explicit LocalZone(const char* rule) {
    if (const char* const zone = std::getenv("TZ")) before_ = zone;
    ::setenv("TZ", rule, 1);
  }
  ~LocalZone() {
    ::unsetenv("TZ");
    if (before_) ::setenv("TZ", before_->c_str(), 1);
  }

 private:
  std::optional<std::string> before_;
};

TEST(Moments, AWholeSecondIncludesItsEndInEverySpelling) {
  const LocalZone utc("UTC0");
  expect_time(kMonday + 999'999,
              {"2026-02-02T02:40:00Z", "2026-02-02 02:40:00", "2026-02-02T03:40:00+0100",
               "2026-02-02 03:40:00 +01", "2026-02-01T23:10:00-03:30",
               "Mon 2026-02-02 03:40:00 CET", "Mon Feb  2 02:40:00 UTC 2026",
               "Sun Feb  1 09:40:00 PM EST 2026", "Mon Feb 2 03:40:00 2026 +0100",
               "Mon, 02 Feb 2026 02:40:00 GMT", "2026-02-02 03:40:00 +0100 CET",
               "Mon  2 Feb 02:40:00 GMT 2026", "Monday 02 February 2026 02:40:00 AM UTC",
               "Mon, 02 Feb 2026 08:10:00 +0530", "02:40:00Z", " @1770000000\n"});
}

TEST(Moments, OtherTimesAreExact) {
  const LocalZone utc("UTC0");
  expect_time(kMonday, {"now", "2026-02-02 02:40", "2026/2/2 2:40", "Feb 2, 2026 2:40 am",
                        "2 February 2026 02:40", "2026-02-02T02:40:00.Z"});
  expect_time(kMonday + 120'000, {"@1770000000.12", "2026-02-02T02:40:00,120000999+00:00"});
  expect_time(kMonday - 9'600'000'000,
              {"2026-02-02", "today", "12:00 AM", "2h 40m ago", "2h40m", "-160min"});
  expect_time(kMonday - 86'400'000'000,
              {"yesterday 02:40", "yesterday 03:40 CET", "Yesterday 12:40 +10:00", "1 day ago"});
  expect_time(kMonday, {"21:40 -05", "today 21:40 EST"});  // It is still Sunday there.
  expect_time(0, {"1969-12-31", "9000w ago"});
}

TEST(Moments, TheLocalZoneHasItsLocalMeaning) {
  const LocalZone india("IST-5:30");
  expect_time(kMonday + 999'999, {"Mon Feb  2 08:10:00 IST 2026", "08:10:00 IST", "02:40:00Z",
                                  "2026-02-01 19:40:00 MST"});
  // The name tells the two halves of a repeated hour apart.
  const LocalZone chicago("CST6CDT,M3.2.0,M11.1.0");
  EXPECT_EQ(*parse_time("2026-11-01 01:30 CDT"), *parse_time("2026-11-01 06:30Z"));
  EXPECT_EQ(*parse_time("2026-11-01 01:30 CST"), *parse_time("2026-11-01 07:30Z"));
  EXPECT_FALSE(parse_time("2026-07-01 12:00 CST").ok());
}

TEST(Moments, ANameOfSeveralZonesCountsOnlyWhereItIsTheLocalOne) {
  {
    const LocalZone manila("PST-8");
    expect_time(kMonday + 999'999, {"Mon Feb  2 10:40:00 PST 2026"});
  }
  const LocalZone los_angeles("PST8PDT,M3.2.0,M11.1.0");
  expect_time(kMonday + 999'999, {"Sun Feb  1 18:40:00 PST 2026"});
}

TEST(Moments, RefusesWithTheCause) {
  const LocalZone utc("UTC0");
  for (const auto& [text, cause] : std::initializer_list<std::pair<const char*, const char*>>{
           {"", "another form"},
           {"01/02/2026", "year first"},
           {"01/02/26", "year first"},
           {"26-02-01", "year first"},
           {"1.2.2026", "year first"},
           {"Feb 2026", "year first"},
           {"Feb 02 12:00:00", "year first"},
           {"So 1. Feb 13:00:00 CET 2026", "year first"},
           {"2026-02-30", "no such day"},
           {"2026-02-02 24:00", "out of range"},
           {"2026-02-02 12:60", "out of range"},
           {"2026-02-02 12:00:60", "out of range"},
           {"2026-02-02 12:00 +25:00", "out of range"},
           {"2026-02-02-12:00", "another form"},
           {"2026-02-02 12:00 CST", "offset"},
           {"2026-02-02 12:00 PST", "offset"},
           {"2026-02-02 12:00 +02:00 CET", "offset"},
           {"12:00 +01 yesterday", "unknown"},
           {"13:00 PM", "unknown"},
           {"Tue 2026-02-02", "day of the week"},
           {"Tue Feb 2 02:40:00 UTC 2026", "day of the week"},
           {"1770000000", "with @"},
           {"@1770000000000", "milliseconds"},
           {"0", "another form"},
           {"10 ago", "unit is missing"},
           {"1M ago", "unknown"},
           {"12:00 13:00", "another form"}}) {
    const auto time = parse_time(text);
    ASSERT_FALSE(time.ok()) << text;
    EXPECT_NE(time.error().message.find(cause), std::string::npos) << time.error().message;
  }
}

TEST(Moments, ANumberAloneIsARevision) {
  EXPECT_EQ(parse_moment("811")->revision, Revision(811));
  EXPECT_EQ(parse_moment("@811.0")->time, Timestamp(811'000'000));
}

TEST(Moments, DurationsMayBeWeeksOrBareSeconds) {
  EXPECT_EQ(format_duration(*parse_duration_or_seconds("1w")), "7d");
  EXPECT_EQ(format_duration(*parse_duration_or_seconds("1.5")), "1500ms");
  EXPECT_FALSE(parse_duration_or_seconds("1h30").ok());
}

}  // namespace
}  // namespace paxledger::config
