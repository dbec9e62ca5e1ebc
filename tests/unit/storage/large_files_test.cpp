#include "disk/storage/disk/large_files.hpp"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "disk/storage/disk/posix_disk.hpp"

namespace paxledger::storage {
namespace {

class RemoveSteadily : public testing::Test {
 protected:
  static constexpr std::uint64_t kBytes = std::uint64_t{4} << 20;

  RemoveSteadily() {
    std::string pattern = (std::filesystem::temp_directory_path() / "paxledger-XXXXXX").string();
    root_ = ::mkdtemp(pattern.data());
    path_ = root_ + "/large";
    std::ofstream(path_) << std::string(kBytes, 'x');
  }
  void TearDown() override { std::filesystem::remove_all(root_); }

  // Returns the number of steps.
  int remove() {
    int steps = 0;
    EXPECT_TRUE(remove_steadily(disk_, path_, [&steps] {
      ++steps;
      return Result<void>();
    }));
    EXPECT_FALSE(std::filesystem::exists(path_));
    return steps;
  }

  PosixDisk disk_;
  std::string root_;
  std::string path_;
};

TEST_F(RemoveSteadily, FreesAFileThatNobodyReadsInSteps) {
  const int probe = ::open(path_.c_str(), O_RDWR);
  const bool has_leases = ::fcntl(probe, F_SETLEASE, F_WRLCK) == 0;
  ::close(probe);
  EXPECT_EQ(remove(), has_leases ? 3 : 0);
}

TEST_F(RemoveSteadily, LeavesAnOpenFileWhole) {
  const auto reader = disk_.open(path_, Disk::Access::read);
  ASSERT_TRUE(reader);
  remove();
  EXPECT_EQ(*(*reader)->size(), kBytes);
}

TEST_F(RemoveSteadily, LeavesAHardLinkWhole) {
  std::filesystem::create_hard_link(path_, root_ + "/link");
  remove();
  EXPECT_EQ(std::filesystem::file_size(root_ + "/link"), kBytes);
}

}  // namespace
}  // namespace paxledger::storage
