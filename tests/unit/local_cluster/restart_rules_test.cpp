#include "operations/local_cluster/supervision/restart_rules.hpp"

#include <gtest/gtest.h>
#include <sys/wait.h>

#include <chrono>
#include <csignal>

namespace paxledger::local_cluster {
namespace {

TEST(RestartRulesTest, ThePauseDoublesUpToTenSeconds) {
  using std::chrono::milliseconds;
  EXPECT_EQ(pause_after(1), milliseconds(100));
  EXPECT_EQ(pause_after(2), milliseconds(200));
  EXPECT_EQ(pause_after(7), milliseconds(6400));
  EXPECT_EQ(pause_after(8), milliseconds(10'000));
  EXPECT_EQ(pause_after(UINT64_MAX), milliseconds(10'000));
}

TEST(RestartRulesTest, OnlyARequestedEndIsClean) {
  for (const int status : {W_EXITCODE(0, 0), W_EXITCODE(0, SIGTERM), W_EXITCODE(0, SIGINT)}) {
    EXPECT_FALSE(is_crash("node-1.pid", status)) << status;
  }
  for (const int status : {W_EXITCODE(74, 0), W_EXITCODE(0, SIGKILL), W_EXITCODE(0, SIGABRT)}) {
    EXPECT_TRUE(is_crash("node-1.pid", status)) << status;
  }
}

}  // namespace
}  // namespace paxledger::local_cluster
