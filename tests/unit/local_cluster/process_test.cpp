#include "operations/local_cluster/process.hpp"

#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <thread>

#include "operations/local_cluster/logs.hpp"

namespace paxledger::local_cluster {
namespace {

class ProcessTest : public testing::Test {
 protected:
  void SetUp() override {
    std::string pattern = (std::filesystem::temp_directory_path() / "paxledger.XXXXXX").string();
    ASSERT_NE(mkdtemp(pattern.data()), nullptr);
    directory_ = pattern;
  }
  void TearDown() override { std::filesystem::remove_all(directory_); }

  // Starts a daemon that does what `script` says.
  Process start(const std::string& script) {
    const auto file = directory_ / "paxledgerd";
    std::ofstream(file) << "#!/bin/sh\n" << script << "\n";
    std::filesystem::permissions(file, std::filesystem::perms::owner_all);
    const auto pid = spawn({file, {}}, directory_ / "log");
    EXPECT_TRUE(pid.ok());
    return Process::find(*pid);
  }

  static std::string wait_for_end(const Process& process) {
    while (process.state() != ProcessState::stopped) {
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
    return process.reap().value_or("");
  }

  std::filesystem::path directory_;
};

TEST_F(ProcessTest, TellsHowItEndedAndWhatItWroteLast) {
  EXPECT_EQ(wait_for_end(start("echo one; echo two; echo three >&2; exit 3")), "exit code 3");
  EXPECT_EQ(last_lines(directory_ / "log", 2), "two\nthree\n");
  EXPECT_TRUE(wait_for_end(start("kill -9 $$")).starts_with("signal 9"));
  EXPECT_FALSE(spawn({directory_ / "missing", {}}, directory_ / "log").ok());
}

TEST_F(ProcessTest, IsFoundByItsPidFile) {
  const auto file = directory_ / "node-1.pid";
  EXPECT_FALSE(read_pid_file(file));
  Process process = start("exec sleep 60");
  process.stopping = true;
  ASSERT_TRUE(write_pid_file(file, process).ok());
  const auto found = read_pid_file(file);
  ASSERT_TRUE(found);
  EXPECT_EQ(found->pid, process.pid);
  EXPECT_EQ(found->state(), ProcessState::running);
  EXPECT_TRUE(found->is_stopping());
  ::kill(process.pid, SIGKILL);
  (void)wait_for_end(process);
  for (const char* text : {"", "x", "12", "-5 1 boot", "12 1 other-boot"}) {
    std::ofstream(file) << text;
    EXPECT_FALSE(read_pid_file(file)) << text;
  }
}

TEST_F(ProcessTest, AnotherProcessWithTheSamePidIsNotTakenForIt) {
  Process process = Process::find(getpid());
  EXPECT_EQ(process.state(), ProcessState::running);
  --process.start_time;
  EXPECT_EQ(process.state(), ProcessState::stopped);
}

TEST_F(ProcessTest, ALargeLogIsRotated) {
  const auto log = directory_ / "log";
  std::ofstream(log) << "old\n";
  EXPECT_EQ(last_lines(log, 5, rotate_log(log)), "") << "lines of an earlier run";
  std::filesystem::resize_file(log, kLogBytesMax + 1);
  EXPECT_EQ(rotate_log(log), 0u);
  EXPECT_TRUE(std::filesystem::exists(directory_ / "log.1"));
}

TEST_F(ProcessTest, TheControlLockIsReleasedThoughANewProcessHasTheFileOpen) {
  const auto file = directory_ / "control.lock";
  pid_t child = 0;
  {
    const auto lock = ControlLock::acquire(file);
    ASSERT_TRUE(lock.ok());
    EXPECT_EQ(ControlLock::acquire(file).error().code, ErrorCode::bad_request);
    child = ::fork();
    if (child == 0) {
      for (;;) ::pause();
    }
  }
  EXPECT_TRUE(ControlLock::acquire(file).ok());
  ::kill(child, SIGKILL);
  EXPECT_EQ(::waitpid(child, nullptr, 0), child);
}

TEST(ReadAll, GivesNothingIfAReadFails) {
  EXPECT_EQ(read_all("/"), "");  // it opens, as the file of a process that then ends
}

}  // namespace
}  // namespace paxledger::local_cluster
