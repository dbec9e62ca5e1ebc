#include "undo/kube/objects/gap_store.hpp"

#include <gtest/gtest.h>

#include "client/history/known_period.hpp"
#include "unit/kube/memory_store.hpp"

namespace paxledger::kube {
namespace {

// The first copy ends at revision 3, and a gap lies between the revisions 4 and 9.
kv::Gaps one_gap() {
  return {{{Revision(0), Revision(3), Timestamp(0), Timestamp(100)},
           {Revision(4), Revision(9), Timestamp(200), Timestamp(300)}}};
}

TEST(GapStore, GivesEachKeyTheVersionThatAgreesWithItsRecordedChange) {
  auto memory = std::make_unique<MemoryStore>();
  for (const char* key : {"same", "changed", "deleted", "replaced"}) memory->put(key, "old");
  memory->put("changed", "unseen");
  memory->put("changed", "new");
  memory->remove("deleted");
  memory->remove("replaced");
  memory->put("replaced", "new");
  const auto store = across_gaps(std::move(memory), one_gap());
  const auto value_at = [&store](const char* key, std::uint64_t revision) {
    const std::optional<StoredObject> version = *store->get_at(key, Revision(revision));
    return std::string(version ? version->value.view() : "absent");
  };
  EXPECT_EQ(value_at("same", 5), "old");
  EXPECT_EQ(value_at("changed", 5), "old");
  EXPECT_EQ(value_at("changed", 6), "new");
  EXPECT_EQ(value_at("deleted", 4), "old");
  EXPECT_EQ(value_at("deleted", 5), "absent");
  EXPECT_EQ(value_at("replaced", 5), "absent");
}

TEST(KnownPeriod, GrowsToIncludeAGap) {
  const auto period = client::known_period(one_gap(), {{}, Timestamp(250)}, {Revision(8), {}});
  EXPECT_EQ(period.since.revision, Revision(4));
  EXPECT_EQ(period.until.revision, Revision(9));
  EXPECT_EQ(period.warnings.size(), 3U);
}

TEST(KnownPeriod, BeginsWithTheFirstStateOfAYoungMirror) {
  const auto period = client::known_period(one_gap(), {{}, Timestamp(50)}, {Revision(4), {}});
  EXPECT_EQ(period.since.revision, Revision(3));
  EXPECT_EQ(period.warnings.size(), 1U);
}

TEST(KnownPeriod, RefusesAnUndoThatBeginsOrEndsWithinAGap) {
  const auto refusal = [](const kv::Moment& since, const kv::Moment& until) {
    const Result<void> checked = client::check_undo_period(one_gap(), since, until);
    return checked ? std::string() : checked.error().message;
  };
  EXPECT_TRUE(refusal({{}, Timestamp(250)}, {})
                  .ends_with("Use --since 4 to take back all changes of the gap, or --since 9 to "
                             "keep them"));
  EXPECT_TRUE(refusal({Revision(3), {}}, {Revision(8), {}}).starts_with("--until is within a gap"));
  EXPECT_EQ(refusal({Revision(4), {}}, {Revision(9), {}}), "");
  EXPECT_EQ(refusal({{}, Timestamp(50)}, {}), "") << "before the first copy";
}

TEST(KnownPeriod, WarnsOnlyOfGapsThatItCrosses) {
  EXPECT_EQ(client::known_period(one_gap(), {Revision(4), {}}, {}).warnings.size(), 1U);
  EXPECT_TRUE(client::known_period(one_gap(), {Revision(9), {}}, {}).warnings.empty());
  EXPECT_TRUE(
      client::known_period(one_gap(), {Revision(3), {}}, {Revision(4), {}}).warnings.empty());
}

}  // namespace
}  // namespace paxledger::kube
