#include "network/config/memory.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

#include <fstream>

namespace paxledger::config {
namespace {

constexpr std::uint64_t kMega = std::uint64_t{1} << 20;

// A made-up /proc and /sys.
class CgroupLimit : public testing::Test {
 protected:
  void TearDown() override { std::filesystem::remove_all(root_); }
  void write(const std::string& file, const std::string& text) const {
    std::filesystem::create_directories((root_ / file).parent_path());
    std::ofstream(root_ / file) << text << '\n';
  }

  std::filesystem::path root_ = testing::TempDir() + "cgroup-" + std::to_string(::getpid());
};

TEST_F(CgroupLimit, OfVersion2IsTheLowestOfTheGroupAndItsParents) {
  EXPECT_EQ(read_cgroup_limit(root_), std::nullopt);
  write("proc/self/cgroup", "0::/system.slice/db.service");
  write("proc/self/mountinfo", "30 24 0:26 / /sys/fs/cgroup rw shared:4 - cgroup2 cgroup2 rw");
  write("sys/fs/cgroup/system.slice/db.service/memory.max", "max");
  write("sys/fs/cgroup/other.slice/memory.max", "1");
  EXPECT_EQ(read_cgroup_limit(root_), std::nullopt);
  write("sys/fs/cgroup/system.slice/memory.max", "5000");
  EXPECT_EQ(read_cgroup_limit(root_), 5000U);
  write("sys/fs/cgroup/system.slice/db.service/memory.high", "4000");
  EXPECT_EQ(read_cgroup_limit(root_), 4000U);
}

TEST_F(CgroupLimit, OfVersion1IsFoundWhereAContainerMountsItsOwnGroup) {
  write("proc/self/cgroup", "5:cpu,cpuacct:/other\n4:memory:/docker/abc/inner\n0::/");
  write("proc/self/mountinfo",
        "1 0 0:1 /other /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu,cpuacct\n"
        "2 0 0:2 /docker/abc /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory");
  write("sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712");
  write("sys/fs/cgroup/memory/inner/memory.limit_in_bytes", "7000");
  EXPECT_EQ(read_cgroup_limit(root_), 7000U);
}

TEST(MemoryShare, DividesTheMachineAndTheCgroupButNotTheLimitOfTheProcess) {
  EXPECT_EQ(memory_share({900, {}, {}}, 0).bytes, 900U);
  EXPECT_EQ(memory_share({900, 600, {}}, 3).bytes, 200U);
  EXPECT_EQ(memory_share({900, 600, {}}, 3).source, "the cgroup, shared by 3 nodes");
  EXPECT_EQ(memory_share({900, {}, 250}, 3).bytes, 250U);
  EXPECT_GT(read_memory_limits().machine, kMega);
}

TEST(FitIntoMemory, GivesTheDataAQuarterAndLowersOnlyDefaults) {
  const Limits large = fit_into(4160 * kMega, {}, 0);
  EXPECT_EQ(large.data_bytes_max, 1024 * kMega);
  EXPECT_EQ(large.window_bytes, Limits().window_bytes);
  EXPECT_EQ(large.pending_bytes_max, Limits().pending_bytes_max);

  const Limits small = fit_into(192 * kMega, {.queue_bytes_max = 50 * kMega}, 0);
  EXPECT_EQ(small.data_bytes_max, 32 * kMega);
  EXPECT_EQ(small.window_bytes, 2 * kMega);
  EXPECT_EQ(small.queue_bytes_max, 50 * kMega);
  EXPECT_EQ(small.pending_bytes_max, 50 * kMega);

  EXPECT_EQ(fit_into(192 * kMega, {}, 99 * kMega).data_bytes_max, 99 * kMega);
  EXPECT_EQ(fit_into(kMega, {}, 0).data_bytes_max, kMega);
}

}  // namespace
}  // namespace paxledger::config
