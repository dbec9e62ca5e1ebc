// Points in time, and questions about the past.
#include "backup_fixture.hpp"
#include "base/try.hpp"
#include "operations/backup/replay/backup_replay.hpp"
#include "operations/backup/restore/restore_backup.hpp"

namespace paxledger::backup {
namespace {

class Replay : public BackupFixture {
 protected:
  Result<Values> values_at(const kv::Moment& moment) {
    auto file = open_file();
    ASSIGN_OR_RETURN(source, open_history_backup(file, ledger_.keys(), moment, observer_));
    Values values;
    RETURN_IF_ERROR(source.visit(collect_into(values)));
    return values;
  }

  Result<BackupAnswer> ask(const kv::DiffQuery& query,
                           const std::optional<ledger::ClusterKeys>& keys = std::nullopt) {
    auto file = open_file();
    return query_backup(file, keys, query, observer_);
  }

  // Shows each row as "key: before > after".
  static std::vector<std::string> rows_of(const Result<BackupAnswer>& answer) {
    if (!answer) return {answer.error().message};
    std::vector<std::string> rows;
    for (const auto& [before, last] : answer->rows) {
      std::string& row = rows.emplace_back(last.key.view());
      row += ": ";
      row += before ? before->value.view() : "none";
      row += " > ";
      row += last.value ? last.value->view() : "none";
    }
    return rows;
  }
};

TEST_F(Replay, StopsAtARevisionWithinABlock) {
  const Revision first = ledger_.put({{"a", "1"}});
  ledger_.put({{"a", "2"}, {"b", "2"}});
  write_history();
  EXPECT_EQ(*values_at({.revision = first}), (Values{{"a", "1"}}));
  EXPECT_EQ(*values_at({.revision = first.next()}), (Values{{"a", "2"}}));
  EXPECT_EQ(*values_at({}), (Values{{"a", "2"}, {"b", "2"}}));
}

TEST_F(Replay, RefusesANewerClusterVersionInTheBlocksAndInTheFirstState) {
  ledger_.raise_version(kv::kVersionMax.next());
  for (const Beginning& beginning : {Beginning(), begin_here()}) {
    ledger_.put({{"a", "1"}});
    write_history(beginning);
    const auto values = values_at({});
    EXPECT_EQ(code_of(values), ErrorCode::configuration);
    EXPECT_THAT(message_of(values), testing::HasSubstr("the ledger has cluster version"));
  }
}

TEST_F(Replay, StopsAtTheLastBlockThatIsNotYoungerThanATime) {
  ledger_.put({{"a", "1"}});
  ledger_.put({{"a", "2"}});
  const Timestamp time = ledger_.time();
  ledger_.put({{"a", "3"}});
  write_history();
  EXPECT_EQ(*values_at({.time = time}), (Values{{"a", "2"}}));
  EXPECT_EQ(*values_at({.time = Timestamp(time.microseconds() - 1)}), (Values{{"a", "1"}}));
  EXPECT_THAT(notes_, testing::IsEmpty());
}

TEST_F(Replay, RestoresNoLaterMomentAndWarnsOfOneInAQuestion) {
  const Revision last = ledger_.put({{"a", "1"}});
  write_history();
  EXPECT_EQ(code_of(values_at({.revision = last.next()})), ErrorCode::bad_request);
  const kv::Moment later{.time = Timestamp(ledger_.time().microseconds() + 1'000'000)};
  EXPECT_EQ(code_of(values_at(later)), ErrorCode::bad_request);
  EXPECT_THAT(rows_of(ask({.since = later})), testing::IsEmpty());
  EXPECT_THAT(notes_, testing::ElementsAre(testing::HasSubstr("ends earlier")));
}

TEST_F(Replay, BeginsAtTheFirstStateOfTheFile) {
  const Revision early = ledger_.put({{"a", "1"}});
  const Revision start = ledger_.put({{"a", "2"}});
  const Beginning beginning = begin_here();
  ledger_.put({{"b", "3"}});
  write_history(beginning);
  EXPECT_EQ(code_of(values_at({.revision = early})), ErrorCode::pruned);
  EXPECT_EQ(*values_at({.revision = start}), (Values{{"a", "2"}}));
  EXPECT_EQ(*values_at({}), (Values{{"a", "2"}, {"b", "3"}}));
}

TEST_F(Replay, TellsARestoreOfTheRevisionsAfterItsMoment) {
  const Revision first = ledger_.put({{"a", "1"}});
  const Revision last = ledger_.put({{"b", "2"}});
  write_history();
  auto file = open_file();
  const auto source = open_history_backup(file, std::nullopt, {.revision = first}, observer_);
  ASSERT_EQ(message_of(source), "");
  EXPECT_EQ(source->at, first);
  EXPECT_EQ(source->summary.revision, last);
}

TEST_F(Replay, ShowsAKeyThatWasChangedBackOnlyInTheHistory) {
  const kv::Moment since{.revision = ledger_.put({{"a", "1"}})};
  ledger_.put({{"a", "2"}, {"b", "2"}});
  ledger_.put({{"a", "1"}});
  write_history();
  EXPECT_THAT(rows_of(ask({.since = since})), testing::ElementsAre("b: none > 2"));
  EXPECT_THAT(rows_of(ask({.since = since, .every_change = true})),
              testing::ElementsAre("a: 2 > 1", "b: none > 2", "a: 1 > 2"));
}

TEST_F(Replay, LeavesOutUnsignedEarlierChangesIfItHasKeys) {
  const Revision first = ledger_.put({{"a", "1"}});
  HistoryRange range{Revision(0), first};
  const kv::PastChange change{SharedBytes::copy_of("a"), SharedBytes::copy_of("1"), first, first,
                              1};
  range.changes.push_back({{std::nullopt, change}});
  Beginning beginning = begin_here();
  beginning.ranges.push_back(range);
  ledger_.put({{"a", "2"}});
  write_history(beginning);

  const kv::DiffQuery all{.since = {.revision = Revision(0)}, .every_change = true};
  EXPECT_THAT(rows_of(ask(all)), testing::ElementsAre("a: 1 > 2", "a: none > 1"));
  const auto checked = ask(all, ledger_.keys());
  ASSERT_THAT(rows_of(checked), testing::ElementsAre("a: 1 > 2"));
  EXPECT_FALSE(checked->is_complete);
}

}  // namespace
}  // namespace paxledger::backup
