#include "operations/local_cluster/companions/supervisor.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <thread>

#include "unit/local_cluster/scripted_cluster.hpp"

namespace paxledger::local_cluster {
namespace {

// The only kind of companion here is a script that sleeps.
class SupervisorTest : public ScriptedClusterTest {
 protected:
  static constexpr Duration kTimeout = std::chrono::seconds(10);

  void SetUp() override {
    ScriptedClusterTest::SetUp();
    configuration_.data_dir = directory_;
    companion_.name = "test";
    companion_.label = "the sleeper";
    companion_.program = "/bin/sh";
    companion_.flags = {"-c", "exec sleep 60"};
    companion_.await = [this](const Process& process) {
      ran_beside_ = !started_.empty() && runs(started_.size() - 1);
      started_.push_back(process);
      return outcome_;
    };
  }
  void TearDown() override {
    EXPECT_TRUE(supervisor().stop(true).ok());
    for (std::size_t i = 0; i < started_.size(); ++i) EXPECT_FALSE(runs(i));
    ScriptedClusterTest::TearDown();
  }

  Supervisor supervisor() {
    const auto sleep = [] {
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
      return Result<void>();
    };
    CompanionKind kind;
    kind.prefix = "test.";
    kind.describe = [this](const CompanionHost&, Duration) -> Result<std::vector<Companion>> {
      return std::vector{companion_};
    };
    kind.holding = holding_;
    const auto note_loss = [this](const health::Losses& losses) { lost_ += losses.messages; };
    return Supervisor({configuration_, {}, false, [](const std::string&) {}, sleep, note_loss},
                      {kind});
  }
  [[nodiscard]] bool runs(std::size_t start) const {
    return started_.at(start).state() != ProcessState::stopped;
  }

  config::Configuration configuration_;
  Companion companion_;
  std::optional<CompanionKind::Holding> holding_;
  std::uint64_t lost_ = 0;
  Result<std::string> outcome_ = std::string();
  std::vector<Process> started_;
  bool ran_beside_ = false;  // whether the previous process still ran at the last start
};

TEST_F(SupervisorTest, AStartLeavesARunningCompanionAlone) {
  ASSERT_TRUE(supervisor().start(kTimeout).ok());
  ASSERT_TRUE(supervisor().start(kTimeout).ok());
  EXPECT_EQ(started_.size(), 1u);
}

TEST_F(SupervisorTest, ARestartEndsACompanionThatHoldsMessagesOnlyIfTheLossIsAccepted) {
  holding_ = CompanionKind::Holding{.check_may_end =
                                        [](const CompanionHost&) {
                                          return Error{ErrorCode::io, "it holds 7"};
                                        },
                                    .count_losses =
                                        [](const config::Configuration&) {
                                          return [](const std::vector<pid_t>& ended) {
                                            return health::Losses{7 * ended.size()};
                                          };
                                        }};
  ASSERT_TRUE(supervisor().start(kTimeout).ok());
  EXPECT_FALSE(supervisor().restart(kTimeout, DataLoss::refuse).ok());
  EXPECT_TRUE(runs(0));
  EXPECT_EQ(lost_, 0u);
  ASSERT_TRUE(supervisor().restart(kTimeout, DataLoss::accept).ok());
  EXPECT_FALSE(runs(0));
  EXPECT_EQ(lost_, 7u);
}

TEST_F(SupervisorTest, ARestartOverlapsOnlyIfTheCompanionAsksForIt) {
  ASSERT_TRUE(supervisor().start(kTimeout).ok());
  for (const bool overlaps : {false, true}) {
    companion_.overlaps = overlaps;
    ASSERT_TRUE(supervisor().restart(kTimeout, DataLoss::refuse).ok());
    EXPECT_EQ(ran_beside_, overlaps);
    EXPECT_FALSE(runs(started_.size() - 2));
    EXPECT_TRUE(runs(started_.size() - 1));
  }
}

TEST_F(SupervisorTest, TheOldProcessStaysIfTheNewOneDoesNotServe) {
  companion_.overlaps = true;
  ASSERT_TRUE(supervisor().start(kTimeout).ok());
  outcome_ = Error{ErrorCode::timeout, "does not listen"};
  const auto failed = supervisor().restart(kTimeout, DataLoss::refuse);
  ASSERT_FALSE(failed.ok());
  EXPECT_TRUE(failed.error().message.starts_with("the sleeper does not listen. Its log"));
  EXPECT_TRUE(runs(0) && !runs(1));
  EXPECT_TRUE(supervisor().start(kTimeout).ok());
  EXPECT_EQ(started_.size(), 2u);
}

TEST_F(SupervisorTest, TheNextStartFinishesAnInterruptedOverlap) {
  companion_.overlaps = true;
  ASSERT_TRUE(supervisor().start(kTimeout).ok());
  outcome_ = Error{ErrorCode::shutting_down, "interrupted"};
  ASSERT_FALSE(supervisor().restart(kTimeout, DataLoss::refuse).ok());
  EXPECT_TRUE(runs(0) && runs(1));
  outcome_ = std::string();
  ASSERT_TRUE(supervisor().start(kTimeout).ok());
  EXPECT_TRUE(!runs(0) && !runs(1) && runs(2));
}

TEST_F(SupervisorTest, ARestartStopsWhatIsNoLongerDescribed) {
  ASSERT_TRUE(supervisor().start(kTimeout).ok());
  companion_.name = "test.2";
  ASSERT_TRUE(supervisor().restart(kTimeout, DataLoss::refuse).ok());
  EXPECT_TRUE(!runs(0) && runs(1));
}

}  // namespace
}  // namespace paxledger::local_cluster
