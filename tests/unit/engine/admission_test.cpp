// What a replica does when the data reaches its limit, and when keys are deep.
#include "core/engine/writes/admission.hpp"

#include <gtest/gtest.h>

#include <string>

#include "core/engine/replica.hpp"
#include "core/engine/writes/data_limit.hpp"
#include "core/kv/user.hpp"
#include "unit/engine/three_replicas.hpp"
#include "unit/kv/deep_keys.hpp"

namespace paxledger::engine {
namespace {

using kv::CommandKind;

constexpr std::uint64_t kLimit = std::uint64_t{1} << 20;
constexpr std::size_t kTenth = kLimit / 10;

class LimitedData : public ThreeReplicas {
 protected:
  // Leaves less room than kTenth.
  void fill() {
    for (int i = 0; i < 9; ++i) {
      ASSERT_EQ(run(CommandKind::put, std::to_string(i), kTenth), ErrorCode::ok);
    }
  }
};

class FullData : public LimitedData {
 protected:
  void SetUp() override { start({kLimit, kLimit, kLimit}); }
};

TEST_F(FullData, RefusesOnlyWhatGrowsItAndRecoversByItself) {
  fill();
  EXPECT_TRUE(status(leader()).data_full);
  const Height height = status(leader()).head.height;
  EXPECT_EQ(run(CommandKind::put, "new", kTenth), ErrorCode::too_large);
  EXPECT_EQ(run(CommandKind::compare_and_put, "new", kTenth), ErrorCode::too_large);
  EXPECT_EQ(run(CommandKind::put, "1", 2 * kTenth), ErrorCode::too_large);
  EXPECT_EQ(status(leader()).head.height, height);

  EXPECT_EQ(run(CommandKind::put, "1", kTenth), ErrorCode::ok);
  EXPECT_EQ(run(CommandKind::put, std::string(kv::kUserPrefix) + "u", kTenth), ErrorCode::ok);
  EXPECT_GT(status(leader()).data_bytes, kLimit);
  EXPECT_EQ(run(CommandKind::put, "new"), ErrorCode::too_large);
  EXPECT_EQ(run(CommandKind::put, "2", kTenth - 1), ErrorCode::ok);
  EXPECT_EQ(run(CommandKind::read, "2"), ErrorCode::ok);
  EXPECT_EQ(result(submit(leader(), {open_session()})).code, ErrorCode::ok);
  for (const char* key : {"3", "4"}) EXPECT_EQ(run(CommandKind::remove, key), ErrorCode::ok);
  EXPECT_FALSE(status(leader()).data_full);
  EXPECT_EQ(run(CommandKind::put, "new", kTenth), ErrorCode::ok);
}

TEST_F(FullData, CountsTinyKeysAndWritesInFlight) {
  for (int burst = 0; burst < 3; ++burst) {
    std::vector<SharedBytes> puts;
    puts.reserve(3000);
    while (puts.size() < 3000)
      puts.push_back(command(CommandKind::put, std::to_string(sequence_.value())));
    submit(leader(), puts);
  }
  EXPECT_EQ(result(requests_).code, ErrorCode::too_large);
  pass(100ms);
  EXPECT_LE(status(leader()).data_bytes, kLimit);
  EXPECT_NEAR(static_cast<double>(status(leader()).keys), kLimit / 148.0, 20);
}

TEST_F(LimitedData, RefuseAnIncrementWithoutRoom) {
  start({kLimit, kLimit, kLimit});
  EXPECT_EQ(run(CommandKind::increment, "old"), ErrorCode::ok);
  ASSERT_EQ(run(CommandKind::put, std::string(kv::kUserPrefix) + "u", kLimit), ErrorCode::ok);
  for (const char* key : {"old", "new"}) {
    EXPECT_EQ(result(submit(follower(), {command(CommandKind::increment, key)})).reason,
              Reason::data_limit);
  }
}

TEST_F(FullData, ExplainsTheRefusalThroughAFollower) {
  fill();
  const auto request = submit(follower(), {command(CommandKind::put, "new", kTenth)});
  EXPECT_EQ(result(request).code, ErrorCode::too_large);
  EXPECT_TRUE(reply(request).message.starts_with("the data has reached its limit"));
  EXPECT_EQ(result(request).reason, Reason::data_limit);
}

TEST_F(FullData, RefusesALateCopyOfARefusedWriteAlthoughThereIsRoom) {
  fill();
  const SharedBytes put = command(CommandKind::put, "new", kTenth);
  EXPECT_EQ(result(submit(leader(), {put})).code, ErrorCode::too_large);
  EXPECT_EQ(run(CommandKind::remove, "1"), ErrorCode::ok);
  EXPECT_EQ(result(submit(follower(), {put})).code, ErrorCode::too_large);
}

TEST_F(FullData, GivesTheResultToTheRetryOfAWriteThatExpiredInFlight) {
  const SharedBytes put = command(CommandKind::put, "large", 6 * kTenth);
  const NodeId node = leader();
  const auto first = submit(node, {put}, 10ms);
  now_ = now_ + 10ms;
  step(node, TimerFired{});
  EXPECT_EQ(result(first).code, ErrorCode::timeout);
  // The batch is full, so the leader judges the retry at once.
  const auto retry = submit(node, {put, command(CommandKind::put, "x", 6 * kTenth)}) - 1;
  EXPECT_EQ(result(retry).code, ErrorCode::ok);
}

TEST_F(FullData, DoesNotSayNoEffectOfAWriteThatAnEarlierLeaderGot) {
  fill();
  const NodeId asked = follower();
  cut_off_ = leader();
  const auto request = submit(asked, {command(CommandKind::put, "new", kTenth)});
  const Instant began = now_;
  EXPECT_EQ(result(request).code, ErrorCode::timeout);
  EXPECT_LT(now_ - began, 3s);
}

TEST_F(LimitedData, KeepToTheLowestLimitEvenWhileThatNodeIsDown) {
  start({100 * kLimit, 0, kLimit});
  cut_off_ = NodeId(3);
  pass(2s);
  fill();
  const auto request = submit(leader(), {command(CommandKind::put, "new", kTenth)});
  EXPECT_NE(reply(request).message.find("node 3 allows 1 MiB"), std::string::npos);
  EXPECT_EQ(status(NodeId(1)).data_bytes_max, kLimit);
  EXPECT_EQ(status(NodeId(2)).data_limit_node, NodeId(3));
}

TEST(DataLimit, OfANodeThatDoesNotVoteDoesNotCount) {
  DataLimit limit(NodeId(1), 2 * kLimit);
  limit.hear(NodeId(2), kLimit);
  EXPECT_EQ(limit.lowest({NodeId(2)}).bytes, kLimit);
  EXPECT_EQ(limit.lowest({NodeId(3)}).bytes, 2 * kLimit);
}

TEST(Admission, BoundsTheDeepNodesInFlightAndCountsEachOnce) {
  constexpr std::size_t kPaths = 80;
  constexpr std::size_t kDepth = 800;
  kv::StateMachine store;
  std::vector<std::string> deepest;
  for (std::size_t path = 0; path < kPaths; ++path) {
    const auto keys = kv::deep_keys(std::to_string(path) + "/", kDepth / 8);
    for (const std::string& key : keys) store.put_state(key, "");
    deepest.push_back(keys.back());
  }
  const Limits limits;
  Requests requests(limits, 1);
  Admission admission;
  std::uint64_t count = 0;
  const auto enqueue = [&](const std::string& key) {
    const CommandKey id{SessionId(1), Sequence(++count)};
    const SharedBytes bytes(kv::encode_command({kv::Remove{key}, id.session, id.sequence}));
    requests.enqueue(
        requests.add(RequestKey(count), bytes, *kv::parse_command(bytes.view()), at(1000)));
  };
  const auto cut = [&](std::uint64_t applied, std::uint64_t slot) {
    return admission.cut_batch(requests, limits, {&store, Slot(applied), Slot(slot)})
        .commands.size();
  };
  for (int i = 0; i < 500; ++i) enqueue(deepest.front());
  EXPECT_EQ(cut(0, 1), 500U);
  for (const std::string& key : deepest) enqueue(key);
  const std::size_t first = cut(1, 2);
  EXPECT_GE(first, Admission::kStepsMax / kDepth);
  EXPECT_LT(first, kPaths);
  EXPECT_EQ(cut(1, 3), 0U);
  EXPECT_EQ(cut(2, 3), kPaths - first);
}

class DeepReads : public LimitedData {
 protected:
  static constexpr std::uint64_t kReads = 200;

  void SetUp() override {
    start({0, 0, 0});
    std::vector<SharedBytes> puts;
    puts.reserve(keys_.size());
    for (const std::string& key : keys_) puts.push_back(command(CommandKind::put, key));
    ASSERT_EQ(result(submit(leader(), puts)).code, ErrorCode::ok);
    most_replies_ = 0;
  }
  void read(const decltype(ClientRead::what)& what, Duration timeout = 5s) {
    ReadsRequested input;
    for (std::uint64_t i = 0; i < kReads; ++i) {
      input.reads.push_back(
          {RequestKey(++requests_), kv::Consistency::linearizable, what, now_ + timeout});
    }
    step(leader(), std::move(input));
  }
  [[nodiscard]] Scan last_scan() const { return {SharedBytes(keys_.back()), {}, 1, 1000}; }

  std::vector<std::string> keys_ = kv::deep_keys("d/", 400);
};

TEST_F(DeepReads, ScansAreAnsweredAFewAtATime) {
  read(last_scan());
  EXPECT_EQ(std::get<kv::ScanPage>(reply(requests_).what).items.size(), 1U);
  EXPECT_LT(most_replies_, 20U);
}

TEST_F(DeepReads, ProofsThatWaitedForACheckpointAreAnsweredAFewAtATime) {
  read(Prove{.range = kv::KeyRange::of_key(keys_.back()), .bytes_max = 1000});
  for (std::uint64_t i = 0; i < kReads; ++i) EXPECT_EQ(result(requests_ - i).code, ErrorCode::ok);
  EXPECT_LT(most_replies_, 10U);
}

TEST_F(DeepReads, DoNotDelayTheChecksOfWatches) {
  read(last_scan());
  const std::uint64_t scan = requests_;
  read(Poll{.query = {kv::KeyRange::of_key("k")}});
  EXPECT_TRUE(std::holds_alternative<kv::ChangePage>(reply(requests_).what));
  EXPECT_FALSE(replies_.contains(scan));
}

TEST_F(DeepReads, ThatDoNotGetTheirTurnAreRefusedInTime) {
  read(last_scan(), 5ms);
  pass(5ms);
  EXPECT_EQ(std::get<kv::CommandResult>(replies_.at(requests_).what).code, ErrorCode::overloaded);
}

}  // namespace
}  // namespace paxledger::engine
