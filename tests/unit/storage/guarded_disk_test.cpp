#include "disk/storage/disk/guarded_disk.hpp"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>

namespace paxledger::storage {
namespace {

// A data directory with an open log.
class GuardedDiskTest : public testing::Test {
 protected:
  static std::string make_root() {
    std::string pattern = (std::filesystem::temp_directory_path() / "paxledger-XXXXXX").string();
    return ::mkdtemp(pattern.data());
  }

  void SetUp() override {
    ASSERT_TRUE(disk_.make_directories(node_ + "/log"));
    ASSERT_TRUE(disk_.open(segment_, Disk::Access::create));
    log_ = std::move(*disk_.open(segment_, Disk::Access::write));
    ASSERT_FALSE(disk_.check_deleted());
  }
  void TearDown() override { std::filesystem::remove_all(root_); }

  std::string root_ = make_root();
  std::string node_ = root_ + "/node";
  std::string segment_ = node_ + "/log/1";
  GuardedDisk disk_{node_ + "/log"};
  std::unique_ptr<File> log_;
};

TEST_F(GuardedDiskTest, AFailedOperationNoticesTheDeletionAtOnce) {
  std::filesystem::remove_all(node_);
  EXPECT_EQ(disk_.open(node_ + "/new", Disk::Access::create).error().code, ErrorCode::disk_full);
  EXPECT_EQ(log_->write_at(0, "vote").error().code, ErrorCode::disk_full);
}

TEST_F(GuardedDiskTest, DoesNotCreateTheDirectoryAgain) {
  std::filesystem::remove_all(node_);
  EXPECT_FALSE(disk_.make_directories(node_ + "/quarantine"));
  EXPECT_FALSE(std::filesystem::exists(node_));
}

TEST_F(GuardedDiskTest, LeavesACopyAtTheOldPathAlone) {
  std::filesystem::rename(node_, root_ + "/old");
  std::filesystem::copy(root_ + "/old", node_, std::filesystem::copy_options::recursive);
  EXPECT_TRUE(disk_.check_deleted());
  EXPECT_FALSE(disk_.remove(segment_));
  EXPECT_TRUE(std::filesystem::exists(segment_));
}

TEST_F(GuardedDiskTest, NoticesASegmentThatIsClosedBetweenTwoChecks) {
  std::filesystem::remove(segment_);
  log_.reset();
  EXPECT_TRUE(disk_.is_deleted());
}

TEST_F(GuardedDiskTest, OtherFailuresAndTheRemovalOfAClosedSegmentAreNoDeletion) {
  EXPECT_EQ(disk_.remove(node_ + "/missing").error().code, ErrorCode::io);
  log_.reset();
  EXPECT_TRUE(disk_.remove(segment_));
  EXPECT_FALSE(disk_.check_deleted());
}

}  // namespace
}  // namespace paxledger::storage
