#include "client/history/outage_detector.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace paxledger::client {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

Timestamp at_second(std::uint64_t second) {
  return Timestamp(second * 1'000'000);
}

kv::Moment named_second(std::uint64_t second) {
  return {{}, at_second(second)};
}

// The first copy is revision 10, at second 100. The mirror is down from second 110 to 200, and lags
// from 210 to 230.
Outages outages_of(const kv::Moment& since, const kv::Moment& until = {},
                   Revision start_revision = Revision(10)) {
  const kv::Gaps gaps{{{Revision(0), Revision(10), Timestamp(), at_second(100)}}};
  OutageDetector detector(gaps, start_revision, since, until);
  const auto report = [&](std::uint64_t second, std::uint64_t lag) {
    // The clock of the mirror's process differs from that of the blocks.
    detector.add_report({at_second(second + 5000), at_second(second + 5000 - lag)},
                        at_second(second));
  };
  const auto arrive = [&](std::uint64_t revision, std::uint64_t second) {
    detector.add_revision(Revision(revision), at_second(second));
  };
  detector.add_connection(at_second(99));
  arrive(10, 100);
  arrive(11, 101);
  arrive(12, 102);
  report(110, 0);
  arrive(13, 110);
  detector.add_connection(at_second(200));
  detector.add_report({.time = at_second(5200)}, at_second(200));
  arrive(14, 201);
  arrive(15, 201);
  arrive(15, 202);
  report(210, 0);
  arrive(16, 211);
  report(229, 19);
  arrive(17, 230);
  return detector.finish(false);
}

// A star marks an outage with a named time.
std::vector<std::string> outage_texts(const Outages& outages) {
  std::vector<std::string> texts;
  texts.reserve(outages.all.size());
  for (const Outage& each : outages.all) {
    texts.push_back(std::to_string(each.after.value()) + ".." + std::to_string(each.until.value()) +
                    (each.has_named_time ? "*" : ""));
  }
  return texts;
}

TEST(OutageDetector, FindsTheRevisionsThatArrivedLate) {
  EXPECT_THAT(outage_texts(outages_of(named_second(50))), ElementsAre("13..15", "16..17"));
  EXPECT_THAT(outage_texts(outages_of({Revision(14), {}}, {Revision(16), {}})),
              ElementsAre("14..15"));
  EXPECT_THAT(outage_texts(outages_of(named_second(50), named_second(109))), IsEmpty());
}

TEST(OutageDetector, ATimeWithinAnOutageGivesAWarning) {
  const Outages outages = outages_of(named_second(150));
  EXPECT_THAT(outage_texts(outages), ElementsAre("13..15*", "16..17"));
  EXPECT_TRUE(outages.check_times().ok());
  EXPECT_THAT(outages.warnings(), ElementsAre(testing::HasSubstr("--since 13 --until 15"),
                                              testing::HasSubstr("unknown for revision 17")));
  EXPECT_THAT(outage_texts(outages_of({Revision(15), {}}, named_second(220))),
              ElementsAre("16..17*"));
}

TEST(OutageDetector, ATimeIsRefusedUntilTheMirrorHasTheRevisionsFromBeforeItsStart) {
  const Revision start(12);
  EXPECT_FALSE(outages_of(named_second(50), {}, start).check_times().ok());
  EXPECT_FALSE(outages_of(named_second(101), {}, start).check_times().ok());
  EXPECT_TRUE(outages_of(named_second(102), {}, start).check_times().ok());
  const Outages by_revision = outages_of({Revision(10), {}}, {Revision(13), {}}, start);
  EXPECT_TRUE(by_revision.check_times().ok());
  EXPECT_THAT(outage_texts(by_revision), ElementsAre("10..12"));
}

}  // namespace
}  // namespace paxledger::client
