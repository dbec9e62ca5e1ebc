#include "disk/storage/disk/archive_disk.hpp"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <future>
#include <optional>
#include <thread>

#include "base/os/task_thread.hpp"
#include "base/watchdog/watchdog.hpp"
#include "disk/storage/disk/atomic_write.hpp"
#include "disk/storage/disk/posix_disk.hpp"

namespace paxledger::storage {
namespace {

// Opening a named pipe hangs until somebody opens its other end.
class HangingArchive : public testing::Test {
 protected:
  HangingArchive() {
    std::string pattern = (std::filesystem::temp_directory_path() / "paxledger-XXXXXX").string();
    root_ = ::mkdtemp(pattern.data());
    pipe_ = root_ + "/pipe";
    ::mkfifo(pipe_.c_str(), 0600);
  }
  void TearDown() override {
    let_answer();
    archive_.reset();
    while (has_archive_thread()) std::this_thread::sleep_for(std::chrono::milliseconds(1));
    ::close(other_end_);
    std::filesystem::remove_all(root_);
  }

  static bool has_archive_thread() {
    return std::ranges::count(watchdog::threads(), "archive", &watchdog::ThreadState::name) > 0;
  }
  static void await_hang() {
    while (watchdog::state_of("archive").wait < std::chrono::milliseconds(20)) {
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
  }
  void start(std::chrono::milliseconds timeout) {
    archive_.emplace(std::make_shared<PosixDisk>(), timeout);
  }
  void let_answer() {
    if (other_end_ < 0) other_end_ = ::open(pipe_.c_str(), O_RDWR);
  }
  ErrorCode open_pipe() {
    const auto file = archive_->open(pipe_, Disk::Access::read);
    return file ? ErrorCode::ok : file.error().code;
  }

  std::string root_;
  std::string pipe_;
  int other_end_ = -1;
  std::optional<ArchiveDisk> archive_;
};

TEST_F(HangingArchive, OtherFilesAreWrittenAndReadAsOnAnyDisk) {
  start(std::chrono::minutes(1));
  ASSERT_TRUE(write_atomically(*archive_, root_ + "/file", "content"));
  EXPECT_EQ(*read_file(*archive_, root_ + "/file"), "content");
  EXPECT_EQ(*archive_->list(root_), (std::vector<std::string>{"file", "pipe"}));
  EXPECT_EQ(archive_->remove(root_ + "/none").error().code, ErrorCode::io);
}

TEST_F(HangingArchive, NoOperationOvertakesOneThatWasAbandoned) {
  start(std::chrono::milliseconds(50));
  EXPECT_EQ(open_pipe(), ErrorCode::io);
  await_hang();
  EXPECT_FALSE(archive_->make_directories(root_ + "/early"));

  let_answer();
  while (!archive_->make_directories(root_ + "/late")) std::this_thread::yield();
  EXPECT_FALSE(std::filesystem::exists(root_ + "/early"));
}

TEST_F(HangingArchive, TheTimeoutDoublesForAnArchiveThatIsOnlySlow) {
  constexpr std::chrono::milliseconds kTimeout(50);
  start(kTimeout);
  EXPECT_EQ(open_pipe(), ErrorCode::io);
  let_answer();
  while (!archive_->exists(root_)) std::this_thread::yield();
  pipe_ += "2";
  ::mkfifo(pipe_.c_str(), 0600);
  ::close(std::exchange(other_end_, -1));

  const auto began = watchdog::Clock::now();
  EXPECT_EQ(open_pipe(), ErrorCode::io);
  EXPECT_GE(watchdog::Clock::now() - began, 2 * kTimeout);
}

TEST_F(HangingArchive, NeitherAThreadThatStopsNorTheDestructorWaits) {
  start(std::chrono::hours(1));
  os::TaskThread thread(os::background_work("snapshots"));
  ErrorCode code = ErrorCode::ok;
  thread.post([&] { code = open_pipe(); });
  await_hang();
  EXPECT_EQ(watchdog::state_of("snapshots").wait.count(), 0) << "only the archive is to blame";

  thread.stop();
  EXPECT_EQ(code, ErrorCode::shutting_down);
  archive_.reset();
  EXPECT_TRUE(has_archive_thread());
}

}  // namespace
}  // namespace paxledger::storage
