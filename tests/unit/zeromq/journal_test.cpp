#include "servers/zeromq/journal/journal.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

#include <fstream>

#include "base/byte_reader.hpp"
#include "base/os/input_file.hpp"
#include "disk/storage/disk/crc32c.hpp"

namespace paxledger::zeromq {
namespace {

namespace fs = std::filesystem;

class JournalTest : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(root.open().ok());
    std::ignore = root.measure_room(0);
  }
  void TearDown() override {
    root.finish();
    fs::remove_all(dir);
  }

  // Writes a record for each value, and then ends as a crash does.
  void crash_after(const std::vector<std::string>& values, std::uint64_t confirmed = 0) {
    Journal journal(root, JournalEntry{77, "topic", "tcp://127.0.0.1:1"});
    for (const std::string& value : values) {
      journal.confirm(confirmed);
      journal.append(value);
      journal.write();
    }
  }

  // Returns what the next front finds, with "?" for each message that it knows to be lost.
  std::string recover() {
    std::vector<JournalRemains> remains = root.take_remains();
    if (remains.empty()) return "nothing";
    Journal journal(root, std::move(remains.front()));
    std::string found;
    std::uint64_t next = journal.confirmed();
    while (const std::optional<Journal::Record> record = *journal.read()) {
      found.append(record->first - next, '?');
      for (ByteReader in(record->values.view()); !in.empty();) found += in.varint_sized().front();
      next = record->first + record->count;
    }
    EXPECT_EQ(journal.unread_bytes(), 0U);
    return found;
  }

  static void rewrite(const fs::path& file, const std::string& bytes) {
    fs::remove(file);
    std::ofstream(file, std::ios::binary) << bytes;
  }

  const fs::path dir = fs::path(testing::TempDir()) / ("journal-" + std::to_string(::getpid()));
  const fs::path segment = dir / "1" / segment_name(0);
  JournalRoot root{{.dir = dir, .bytes_max = 1 << 20}};
};

TEST_F(JournalTest, TheNextFrontFindsWhatWasNotConfirmed) {
  crash_after({"a", "b", "c", "d"}, 2);
  EXPECT_EQ(recover(), "cd");
  EXPECT_EQ(fs::status(segment).permissions(), fs::perms::owner_read | fs::perms::owner_write);
}

TEST_F(JournalTest, AJournalThatIsInUseIsNotAdopted) {
  Journal journal(root, JournalEntry{77, "topic", "address"});
  journal.append("a");
  journal.write();
  EXPECT_EQ(recover(), "nothing");
}

TEST_F(JournalTest, ATornEndIsCutOffWhereverItIsTorn) {
  crash_after({"a", "b", "ccccc"});
  const std::string whole = *os::read_whole_file(segment);
  for (std::size_t size = 2 * (RecordHead::kBytes + 2); size < whole.size(); ++size) {
    rewrite(segment, whole.substr(0, size));
    ASSERT_EQ(recover(), "ab") << size;
  }
  rewrite(segment, whole + std::string(4096, '\0'));
  EXPECT_EQ(recover(), "abc");
  std::ignore = root.take_remains();
  EXPECT_EQ(root.problem(), "");
}

TEST_F(JournalTest, ADamagedByteCostsItsRecordAndIsReported) {
  crash_after({"a", "b", "c"});
  const std::string whole = *os::read_whole_file(segment);
  for (std::size_t at = 0; at < whole.size(); ++at) {
    std::string damaged = whole;
    damaged[at] = static_cast<char>(damaged[at] ^ 0x10);
    rewrite(segment, damaged);
    std::string expected = "abc";
    expected[at / (whole.size() / 3)] = '?';
    ASSERT_EQ(recover(), expected) << at;
  }
  std::ignore = root.take_remains();
  EXPECT_NE(root.problem().find(".damaged"), std::string::npos);
}

TEST_F(JournalTest, AMissingSegmentIsAGap) {
  const std::size_t size = root.segment_bytes();
  crash_after({std::string(size, 'a'), std::string(size, 'b'), std::string(size, 'c')});
  fs::remove(dir / "1" / segment_name(1));
  EXPECT_EQ(recover(), "a?c");
}

TEST_F(JournalTest, ALaterFormatIsLeftAloneAndNamed) {
  crash_after({"a"});
  std::string entry = *os::read_whole_file(dir / "1" / kJournalEntryFile);
  entry.resize(entry.size() - 4);
  entry[8] = 2;
  append_le(entry, storage::crc32c(entry));
  rewrite(dir / "1" / kJournalEntryFile, entry);
  EXPECT_EQ(recover(), "nothing");
  EXPECT_NE(root.problem().find("format 2"), std::string::npos);
  EXPECT_TRUE(fs::exists(segment));
}

TEST_F(JournalTest, ConfirmedMessagesLeaveTheDisk) {
  Journal journal(root, JournalEntry{77, "topic", "address"});
  for (int i = 0; i < 100; ++i) {
    journal.append(std::string(10'000, 'x'));
    journal.write();
    journal.confirm(journal.end());
    ASSERT_LE(journal.file_bytes(), root.segment_bytes());
  }
  for (int tick = 0; tick < 20; ++tick) journal.tick();
  EXPECT_EQ(journal.file_bytes(), 0U);
  bool is_removed = false;
  journal.close([&is_removed] { is_removed = true; });
  root.finish();
  EXPECT_TRUE(is_removed);
  EXPECT_FALSE(fs::exists(dir));
}

TEST_F(JournalTest, TheRoomEndsAtTheReserveOfTheDisk) {
  EXPECT_EQ(root.measure_room(0), 1U << 20);
  root.set_reserve({fs::space(dir).capacity});
  EXPECT_EQ(root.measure_room(0), 0U);
}

}  // namespace
}  // namespace paxledger::zeromq
