// The parts that fetch the history from before the first state.
#include "backup_fixture.hpp"
#include "operations/backup/save/range_reader.hpp"
#include "operations/backup/save/timeouts.hpp"

namespace paxledger::backup {
namespace {

HistoryRange::Change change_of(std::string_view key, std::uint64_t revision, const char* value) {
  kv::PastChange change{.key = SharedBytes::copy_of(key), .revision = Revision(revision)};
  if (value != nullptr) change.value = SharedBytes::copy_of(value);
  return {{std::nullopt, change}};
}

TEST(KnownValues, HasTheNewestValuesOnlyAtTheEndOfUnbrokenRanges) {
  KnownValues known;
  known.add({Revision(0), Revision(2), {}, {change_of("b", 2, "2"), change_of("a", 1, "1")}});
  known.add({Revision(2), Revision(4), {}, {change_of("b", 4, nullptr), change_of("b", 3, "3")}});
  EXPECT_EQ((*known.find("a", Revision(4)))->value.view(), "1");
  EXPECT_FALSE(known.find("b", Revision(4))->has_value());
  EXPECT_EQ(known.find("c", Revision(4)), nullptr);
  EXPECT_EQ(known.find("a", Revision(5)), nullptr);
  known.add({Revision(5), Revision(6), {}, {change_of("c", 6, "6")}});
  EXPECT_EQ(known.find("a", Revision(6)), nullptr) << "it may have changed in the gap";
}

TEST(NodeChoice, AsksOthersFirstAndGivesUpAfterThreeTimeoutsWithDoubledTimes) {
  NodeChoice choice({0, 1}, std::chrono::seconds(1));
  NodeChoice::Answered answered;
  std::vector<std::string> asked;
  while (const auto call = choice.next(answered)) {
    asked.push_back(std::to_string(*call->endpoint) + " for " +
                    std::to_string(*call->deadline / std::chrono::seconds(1)));
    const ErrorCode code = call->endpoint == 0U ? ErrorCode::timeout : ErrorCode::pruned;
    choice.note(*call, Result<void>(Error{code, "no"}), answered);
  }
  EXPECT_THAT(asked, testing::ElementsAre("0 for 1", "1 for 1", "0 for 2", "0 for 4"));
  EXPECT_TRUE(choice.silence().has_value());
  EXPECT_THAT(choice.calls({}), testing::SizeIs(1));
}

}  // namespace
}  // namespace paxledger::backup
