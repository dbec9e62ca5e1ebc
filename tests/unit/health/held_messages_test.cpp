#include "operations/health/bus/held_messages.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>

#include "network/net/status/status_server.hpp"
#include "servers/zeromq/monitor/listeners.hpp"

namespace paxledger::health {
namespace {

using testing::HasSubstr;

class LossCountTest : public testing::Test {
 protected:
  void SetUp() override {
    std::string folder = testing::TempDir() + "losses-XXXXXX";
    ASSERT_NE(::mkdtemp(folder.data()), nullptr);
    configuration_.data_dir = folder;
  }
  void TearDown() override { std::filesystem::remove_all(configuration_.data_dir); }

  static zeromq::Report holding(pid_t pid, std::uint64_t messages) {
    return {.version = "0.7.0", .pid = pid, .entries = {{.buffered_messages = messages}}};
  }
  [[nodiscard]] std::filesystem::path file() const {
    return configuration_.data_dir / "zeromq.last-reports";
  }
  void leave(const zeromq::Report& report) const {
    zeromq::leave_last_report(configuration_.data_dir, report);
  }
  // Counts the losses of a front that answers with this report, and then leaves none.
  [[nodiscard]] Losses losses_without_last_report(const zeromq::Report& report) const {
    net::StatusServer front([&](net::StatusPage) { return Result<std::string>(report.json()); });
    auto listener = zeromq::listen_at_file(configuration_.zeromq_socket());
    EXPECT_TRUE(listener && front.open(std::move(*listener)));
    return LossCount(configuration_).read({report.pid});
  }

  config::Configuration configuration_;
};

TEST_F(LossCountTest, AddsTheLastReportsOfTheFrontsThatHaveEnded) {
  LossCount count(configuration_);
  leave(holding(1, 3));
  leave(holding(2, 4));
  leave(holding(9, 100));
  const Losses losses = count.read({1, 2});
  EXPECT_EQ(losses.messages, 7U);
  EXPECT_FALSE(losses.is_uncounted);
  EXPECT_THAT(losses.warning, HasSubstr("has LOST 7 messages"));
}

TEST_F(LossCountTest, AFrontThatHasStoredAllLeavesNoWarningAndNoFile) {
  {
    LossCount count(configuration_);
    leave(holding(1, 0));
    const Losses losses = count.read({1});
    EXPECT_FALSE(losses.is_failure());
    EXPECT_EQ(losses.warning, "");
  }
  leave(holding(2, 0));
  EXPECT_FALSE(std::filesystem::exists(file()));
}

TEST_F(LossCountTest, AnEarlierOrTornReportProvesNothing) {
  const std::string line = holding(1, 0).json();
  std::ofstream(file()) << line << "\n";
  LossCount count(configuration_);
  std::ofstream(file(), std::ios::app) << line.substr(0, line.size() - 1);
  const Losses losses = count.read({1});
  EXPECT_TRUE(losses.is_failure());
  EXPECT_THAT(losses.warning, HasSubstr("may have LOST messages"));
}

TEST_F(LossCountTest, WithoutALastReportTheAnswerBeforeItProvesNothing) {
  EXPECT_TRUE(losses_without_last_report(holding(1, 0)).is_uncounted);
  const Losses losses = losses_without_last_report(holding(1, 5));
  EXPECT_EQ(losses.messages, 5U);
  EXPECT_THAT(losses.warning, HasSubstr("held 5 messages before"));
}

TEST_F(LossCountTest, AFrontOfTheLastReleaseFailsOnlyIfItsMessagesWereStuck) {
  zeromq::Report report = holding(1, 5);
  report.version = "0.6.0";
  const Losses losses = losses_without_last_report(report);
  EXPECT_FALSE(losses.is_failure());
  EXPECT_THAT(losses.warning, HasSubstr("zeromq.log"));
  report.entries.at(0).buffered_s = 2;
  EXPECT_TRUE(losses_without_last_report(report).is_failure());
  report.entries.at(0).buffered_s = 0;
  report.cluster_problem = "no majority";
  EXPECT_TRUE(losses_without_last_report(report).is_failure());
}

}  // namespace
}  // namespace paxledger::health
