// The two formats, and what their readers refuse.
#include "backup_fixture.hpp"
#include "base/os/input_file.hpp"
#include "operations/backup/files/file_kind.hpp"
#include "operations/backup/files/history_header.hpp"

namespace paxledger::backup {
namespace {

ledger::ClusterKeys keys_of_a_stranger() {
  return {TestLedger::kCluster, {{NodeId(1), ledger::public_key_of(ledger::sha256({"other"}))}}};
}

class PlainFile : public BackupFixture {
 protected:
  void SetUp() override {
    BackupFixture::SetUp();
    revision_ = ledger_.put(values_);
    ledger_.take_checkpoint();
    ASSERT_EQ(message_of(write_plain(ledger_.pages())), "");
    bytes_ = *os::read_whole_file(path_);
  }
  Result<BackupSummary> read(std::string_view bytes, const EntryVisitor& visit = {}) {
    write_file(path_, bytes);
    auto file = open_file();
    return read_backup(file, std::nullopt, observer_, visit);
  }

  const Values values_{{"a", "first value"}, {"b", "second value"}};
  Revision revision_;
  std::string bytes_;
};

TEST_F(PlainFile, HasAllKeysOfItsCheckpoint) {
  EXPECT_EQ(kind_of_file(bytes_), FileKind::backup);
  Values found;
  const auto summary = read(bytes_, collect_into(found));
  ASSERT_EQ(message_of(summary), "");
  EXPECT_EQ(found, values_);
  EXPECT_EQ(summary->keys, 2U);
  EXPECT_EQ(summary->revision, revision_);
}

TEST_F(PlainFile, IsReadableOnlyByItsOwner) {
  using std::filesystem::perms;
  EXPECT_EQ(std::filesystem::status(path_).permissions(), perms::owner_read | perms::owner_write);
}

TEST_F(PlainFile, IsRefusedWithAnyOtherLength) {
  for (std::size_t size = 0; size < bytes_.size(); ++size) {
    ASSERT_EQ(code_of(read(bytes_.substr(0, size))), ErrorCode::unverified) << size;
  }
  EXPECT_EQ(code_of(read(bytes_ + "x")), ErrorCode::unverified);
}

// A few bits of a zstd frame do not affect its content.
TEST_F(PlainFile, NeverGivesOtherDataAfterAFlippedBit) {
  for (std::size_t at = 0; at < bytes_.size(); at += 3) {
    std::string damaged = bytes_;
    damaged[at] ^= 1;
    Values found;
    if (!read(damaged, collect_into(found))) continue;
    ASSERT_EQ(found, values_) << at;
  }
}

TEST_F(PlainFile, IsRefusedUnderOtherKeys) {
  auto file = open_file();
  EXPECT_EQ(code_of(read_backup(file, keys_of_a_stranger(), observer_)), ErrorCode::unverified);
}

TEST_F(PlainFile, IsNotReplacedByOneThatLacksAPage) {
  const Values before = all_files();
  auto pages = ledger_.pages();
  pages.erase(pages.begin() + 1);
  EXPECT_EQ(code_of(write_plain(pages)), ErrorCode::unverified);
  EXPECT_EQ(all_files(), before);
}

TEST_F(PlainFile, RefusesAPageWithAChangedValue) {
  std::string page = ledger_.pages().front();
  page.at(page.find("first value")) = 'F';
  EXPECT_EQ(code_of(PageChecker(std::nullopt, {}).add(page)), ErrorCode::unverified);
}

class HistoryFile : public BackupFixture {
 protected:
  void SetUp() override {
    BackupFixture::SetUp();
    revision_ = ledger_.put({{"a", "1"}});
    write_history();
    bytes_ = *os::read_whole_file(path_);
  }
  Result<HistoryBackup> read() {
    auto file = open_file();
    return read_history_backup(file, ledger_.keys(), observer_);
  }
  Result<HistoryBackup> read(std::string_view bytes) {
    write_file(path_, bytes);
    return read();
  }

  Revision revision_;
  std::string bytes_;
};

TEST_F(HistoryFile, LeadsFromTheFirstBlockToItsCheckpoint) {
  EXPECT_EQ(kind_of_file(bytes_), FileKind::history_backup);
  const auto found = read();
  ASSERT_EQ(message_of(found), "");
  EXPECT_EQ(found->version, HistoryHeader::kVersionMax);
  EXPECT_EQ(found->first_block(), Height(1));
  EXPECT_EQ(found->end.checkpoint.height, ledger_.checkpoint_height());
  EXPECT_EQ(found->end.revision, revision_);
}

TEST_F(HistoryFile, IsRefusedWhereverItIsCut) {
  for (std::size_t size = 0; size < bytes_.size(); ++size) {
    ASSERT_EQ(code_of(read(bytes_.substr(0, size))), ErrorCode::unverified) << size;
  }
}

TEST_F(HistoryFile, IsRefusedWithADamagedHeaderOrRecord) {
  const std::size_t header_checksum = 28;
  const std::size_t record_kind = 32;
  for (const std::size_t at : {header_checksum, record_kind, bytes_.size() - 1}) {
    std::string damaged = bytes_;
    damaged[at] ^= 1;
    EXPECT_EQ(code_of(read(damaged)), ErrorCode::unverified) << at;
  }
}

TEST_F(HistoryFile, IgnoresWhatAnInterruptedRunHasAppended) {
  const auto found = read(bytes_ + "half a record");
  ASSERT_EQ(message_of(found), "");
  EXPECT_EQ(found->length, bytes_.size());
}

TEST_F(HistoryFile, IsRefusedIfABlockIsMissing) {
  for (const Height omitted : {ledger_.height().next(), Height(1), Height(2)}) {
    write_history({}, omitted);
    EXPECT_EQ(code_of(read()), ErrorCode::unverified) << omitted.value();
  }
}

TEST_F(HistoryFile, IsRefusedUnderOtherKeys) {
  auto file = open_file();
  EXPECT_EQ(code_of(read_history_backup(file, keys_of_a_stranger(), observer_)),
            ErrorCode::unverified);
}

TEST_F(HistoryFile, OfANewerFormatDoesNotCountAsDamaged) {
  bytes_.replace(0, HistoryHeader::kBytes, HistoryHeader{9, bytes_.size()}.encode());
  EXPECT_EQ(code_of(read(bytes_)), ErrorCode::configuration);
}

}  // namespace
}  // namespace paxledger::backup
