#include "operations/local_cluster/companions/companions.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <thread>

#include "unit/local_cluster/scripted_cluster.hpp"

namespace paxledger::local_cluster {
namespace {

// The only kind of companion here is a script that sleeps.
class CompanionsTest : public ScriptedClusterTest {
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
    EXPECT_TRUE(companions().stop(true).ok());
    for (std::size_t i = 0; i < started_.size(); ++i) EXPECT_FALSE(runs(i));
    ScriptedClusterTest::TearDown();
  }

  Companions companions() {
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
    const auto ignore = [](const std::string&) {};
    return Companions({configuration_, {}, false, ignore, sleep, ignore}, {kind});
  }
  [[nodiscard]] bool runs(std::size_t start) const {
    return started_.at(start).state() != ProcessState::stopped;
  }

  config::Configuration configuration_;
  Companion companion_;
  std::optional<CompanionKind::Holding> holding_;
  Result<std::string> outcome_ = std::string();
  std::vector<Process> started_;
  bool ran_beside_ = false;  // whether the previous process still ran at the last start
};

TEST_F(CompanionsTest, AStartLeavesARunningCompanionAlone) {
  ASSERT_TRUE(companions().start(kTimeout).ok());
  ASSERT_TRUE(companions().start(kTimeout).ok());
  EXPECT_EQ(started_.size(), 1u);
}

TEST_F(CompanionsTest, ARestartEndsTheOnlyCopyOfMessagesOnlyIfTheLossIsAccepted) {
  holding_.emplace();
  holding_->check_may_end = [](const CompanionHost&) { return Error{ErrorCode::io, "it holds 7"}; };
  holding_->end_with = [](const CompanionHost&, const auto& step) { return step(); };
  ASSERT_TRUE(companions().start(kTimeout).ok());
  EXPECT_FALSE(companions().restart(kTimeout).ok());
  EXPECT_TRUE(runs(0));
  ASSERT_TRUE(companions().restart(kTimeout, {.loss = DataLoss::accept}).ok());
  EXPECT_FALSE(runs(0));
}

TEST_F(CompanionsTest, ARestartKeepsAProcessThatReloadsUnlessItIsForced) {
  Result<bool> reloaded = true;
  companion_.reload = [&reloaded](const Process&) { return reloaded; };
  ASSERT_TRUE(companions().start(kTimeout).ok());
  ASSERT_TRUE(companions().restart(kTimeout).ok());
  reloaded = Error{ErrorCode::configuration, "refused"};
  EXPECT_FALSE(companions().restart(kTimeout).ok());
  EXPECT_TRUE(runs(0));
  ASSERT_TRUE(companions().restart(kTimeout, {.is_forced = true}).ok());
  EXPECT_TRUE(!runs(0) && runs(1));
  reloaded = false;
  ASSERT_TRUE(companions().restart(kTimeout).ok());
  EXPECT_TRUE(!runs(1) && runs(2));
}

TEST_F(CompanionsTest, ARestartOverlapsOnlyIfTheCompanionAsksForIt) {
  ASSERT_TRUE(companions().start(kTimeout).ok());
  for (const bool overlaps : {false, true}) {
    companion_.overlaps = overlaps;
    ASSERT_TRUE(companions().restart(kTimeout).ok());
    EXPECT_EQ(ran_beside_, overlaps);
    EXPECT_FALSE(runs(started_.size() - 2));
    EXPECT_TRUE(runs(started_.size() - 1));
  }
}

TEST_F(CompanionsTest, TheOldProcessStaysIfTheNewOneDoesNotServe) {
  companion_.overlaps = true;
  ASSERT_TRUE(companions().start(kTimeout).ok());
  outcome_ = Error{ErrorCode::timeout, "does not listen"};
  const auto failed = companions().restart(kTimeout);
  ASSERT_FALSE(failed.ok());
  EXPECT_TRUE(failed.error().message.starts_with("the sleeper does not listen. Its log"));
  EXPECT_TRUE(runs(0) && !runs(1));
  EXPECT_TRUE(companions().start(kTimeout).ok());
  EXPECT_EQ(started_.size(), 2u);
}

TEST_F(CompanionsTest, TheNextStartFinishesAnInterruptedOverlap) {
  companion_.overlaps = true;
  ASSERT_TRUE(companions().start(kTimeout).ok());
  outcome_ = Error{ErrorCode::shutting_down, "interrupted"};
  ASSERT_FALSE(companions().restart(kTimeout).ok());
  EXPECT_TRUE(runs(0) && runs(1));
  outcome_ = std::string();
  ASSERT_TRUE(companions().start(kTimeout).ok());
  EXPECT_TRUE(!runs(0) && !runs(1) && runs(2));
}

TEST_F(CompanionsTest, ARestartStopsWhatIsNoLongerDescribed) {
  ASSERT_TRUE(companions().start(kTimeout).ok());
  companion_.name = "test.2";
  ASSERT_TRUE(companions().restart(kTimeout).ok());
  EXPECT_TRUE(!runs(0) && runs(1));
}

}  // namespace
}  // namespace paxledger::local_cluster
