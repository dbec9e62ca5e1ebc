#include "base/os/replace_file.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <cstdlib>

#include "base/os/input_file.hpp"

namespace paxledger::os {
namespace {

class ReplaceFile : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(::mkdtemp(folder_.data()), nullptr);
    file_ = folder_ + "/file";
  }
  void TearDown() override {
    ::umask(old_umask_);
    std::filesystem::remove_all(folder_);
  }
  [[nodiscard]] std::ptrdiff_t count_files() const {
    return std::distance(std::filesystem::directory_iterator(folder_), {});
  }
  [[nodiscard]] int mode() const {
    return static_cast<int>(std::filesystem::status(file_).permissions());
  }

  std::string folder_ = testing::TempDir() + "replace-XXXXXX";
  std::string file_;
  mode_t old_umask_ = ::umask(022);
};

TEST_F(ReplaceFile, FollowsTheUmaskUnlessTheFileIsPrivate) {
  ASSERT_TRUE(replace_file(file_, "public").ok());
  EXPECT_EQ(mode(), 0644);
  ASSERT_TRUE(replace_file(file_, "secret", {.is_private = true}).ok());
  EXPECT_EQ(mode(), 0600);
  EXPECT_EQ(read_whole_file(file_).value(), "secret");
  EXPECT_EQ(count_files(), 1);
}

TEST_F(ReplaceFile, LeavesOnlyTheOldFileAfterAFailedWrite) {
  ASSERT_TRUE(replace_file(file_, "old").ok());
  const auto fail = [this](const std::string& path) -> Result<void> {
    EXPECT_THAT(path, testing::StartsWith(file_ + ".partial-"));
    EXPECT_EQ(count_files(), 2);
    return Error{ErrorCode::disk_full, "no room"};
  };
  EXPECT_EQ(replace_file_with(file_, fail).error().code, ErrorCode::disk_full);
  EXPECT_EQ(read_whole_file(file_).value(), "old");
  EXPECT_EQ(count_files(), 1);
}

TEST_F(ReplaceFile, NamesTheFileThatItCannotReplace) {
  std::filesystem::create_directory(file_);
  EXPECT_EQ(replace_file(file_, "new").error().message,
            "cannot write " + file_ + ": Is a directory");
  EXPECT_EQ(count_files(), 1);
}

}  // namespace
}  // namespace paxledger::os
