// What a damaged backup with history still gives.
#include "backup_fixture.hpp"
#include "base/os/input_file.hpp"
#include "base/try.hpp"
#include "operations/backup/files/file_kind.hpp"
#include "operations/backup/files/history_header.hpp"
#include "operations/backup/replay/backup_keys.hpp"
#include "operations/backup/replay/backup_replay.hpp"
#include "operations/backup/restore/restore_backup.hpp"

namespace paxledger::backup {
namespace {

using testing::HasSubstr;

// The file has three runs. Each sets the key "run" to its number.
class DamagedHistory : public BackupFixture {
 protected:
  struct SealedRun {
    Revision revision;
    Timestamp time;
    std::size_t end = 0;  // in the file
  };

  void SetUp() override {
    BackupFixture::SetUp();
    for (const char* const number : {"0", "1", "2"}) {
      const Revision revision = ledger_.put({{"run", number}});
      if (runs_.empty()) {
        write_history();
      } else {
        continue_history();
      }
      const Timestamp time = ledger_.block(ledger_.checkpoint_height()).header.proposal.timestamp;
      runs_.push_back({revision, time, std::filesystem::file_size(path_)});
    }
    bytes_ = *os::read_whole_file(path_);
  }

  void flip(std::size_t at) {
    std::string damaged = bytes_;
    damaged.at(at) ^= 1;
    write_file(path_, damaged);
  }
  // All blocks of the last run can still be read.
  void damage_last_seal() { flip(bytes_.size() - 1); }

  Result<HistoryBackup> intact_part() {
    auto file = open_file();
    return read_intact_part(file, ledger_.keys(), observer_);
  }
  // Returns the revision of the last run that ends at or before this place, or else 0.
  [[nodiscard]] Revision sealed_before(std::size_t at) const {
    Revision revision;
    for (const SealedRun& run : runs_) {
      if (run.end <= at) revision = run.revision;
    }
    return revision;
  }

  Result<Values> restored_at(const kv::Moment& moment) {
    auto file = open_file();
    ASSIGN_OR_RETURN(source, open_history_backup(file, ledger_.keys(), moment, observer_));
    Values values;
    RETURN_IF_ERROR(source.visit(collect_into(values)));
    return values;
  }
  Result<BackupAnswer> diff_until(const kv::Moment& until) {
    auto file = open_file();
    const kv::DiffQuery query{.since = {.revision = runs_[0].revision}, .until = until};
    return query_backup(file, ledger_.keys(), query, observer_);
  }
  Result<BackupKeys> keys_at(const kv::Moment& moment) {
    return read_backup_keys({.file = path_, .moment = moment}, observer_);
  }

  std::vector<SealedRun> runs_;
  std::string bytes_;
};

TEST_F(DamagedHistory, EndsAtTheLastSealBeforeACut) {
  for (std::size_t size = 0; size < bytes_.size(); size += 7) {
    write_file(path_, bytes_.substr(0, size));
    const auto part = intact_part();
    ASSERT_EQ(part ? part->end.revision : Revision(0), sealed_before(size)) << size;
    ASSERT_TRUE(part ? part->damage.has_value() : code_of(part) == ErrorCode::unverified) << size;
  }
}

// A few bits of a zstd frame do not affect its content.
TEST_F(DamagedHistory, EndsAtTheLastSealBeforeAFlippedBit) {
  for (std::size_t at = HistoryHeader::kBytes; at < bytes_.size(); at += 7) {
    flip(at);
    const auto part = intact_part();
    const Revision expected = part && !part->damage ? runs_[2].revision : sealed_before(at);
    ASSERT_EQ(part ? part->end.revision : Revision(0), expected) << at;
  }
}

TEST_F(DamagedHistory, KeepsAllRunsIfOnlyItsHeaderIsDamaged) {
  for (std::size_t at = 0; at < HistoryHeader::kBytes; ++at) {
    flip(at);
    ASSERT_EQ(kind_of_file(*os::read_whole_file(path_)), FileKind::history_backup) << at;
    const auto part = intact_part();
    ASSERT_EQ(message_of(part), "") << at;
    EXPECT_EQ(part->end.revision, runs_[2].revision);
    EXPECT_THAT(message_of(part->check_intact()), HasSubstr("its header is damaged"));
  }
}

TEST_F(DamagedHistory, AnswersForANamedMomentBeforeTheDamage) {
  damage_last_seal();
  const std::vector<kv::Moment> moments = {{.revision = runs_[1].revision},
                                           {.time = runs_[1].time}};
  for (const kv::Moment& moment : moments) {
    EXPECT_EQ(*restored_at(moment), (Values{{"run", "1"}}));
    EXPECT_EQ(diff_until(moment)->rows.at(0).last.value->view(), "1");
    EXPECT_EQ(keys_at(moment)->items.at(0).value.view(), "1");
  }
  EXPECT_THAT(notes_, testing::SizeIs(6));
  EXPECT_THAT(notes_, testing::Each(HasSubstr("using its intact part")));
}

TEST_F(DamagedHistory, RefusesAnyOtherMomentAndNamesTheLastGoodOne) {
  damage_last_seal();
  const std::string named =
      "last good moment is revision " + std::to_string(runs_[1].revision.value());
  const Timestamp later(runs_[1].time.microseconds() + 1);
  const std::vector<kv::Moment> moments = {{}, {.revision = runs_[2].revision}, {.time = later}};
  for (const kv::Moment& moment : moments) {
    EXPECT_EQ(code_of(restored_at(moment)), ErrorCode::unverified);
    EXPECT_THAT(message_of(restored_at(moment)), HasSubstr(named));
    EXPECT_THAT(message_of(diff_until(moment)), HasSubstr(named));
    EXPECT_THAT(message_of(keys_at(moment)), HasSubstr(named));
  }
}

TEST_F(DamagedHistory, NeedsTheSignaturesOfItsLastGoodSeal) {
  damage_last_seal();
  const ledger::ClusterKeys other{TestLedger::kCluster,
                                  {{NodeId(1), ledger::public_key_of(ledger::sha256({"other"}))}}};
  auto file = open_file();
  EXPECT_EQ(code_of(read_intact_part(file, other, observer_)), ErrorCode::unverified);
}

TEST_F(DamagedHistory, LosesOnlyTheChangesOfADamagedRange) {
  Beginning beginning = begin_here();
  beginning.ranges = {{Revision(0), runs_[1].revision}, {runs_[1].revision, runs_[2].revision}};
  const Revision last = ledger_.put({{"run", "3"}});
  write_history(beginning);
  bytes_ = *os::read_whole_file(path_);
  std::size_t end = HistoryHeader::kBytes;
  for (std::size_t records = 0; records <= beginning.pages.size(); ++records) {
    end += 5 + read_le<std::uint32_t>(bytes_, end + 1);
  }
  flip(end - 1);

  EXPECT_EQ(*restored_at({.revision = last}), (Values{{"run", "3"}}));
  auto file = open_file();
  const auto part = read_intact_part(file, std::nullopt, observer_);
  EXPECT_TRUE(part->damage.has_value());
  EXPECT_EQ(part->history_revision(), runs_[1].revision);
}

}  // namespace
}  // namespace paxledger::backup
