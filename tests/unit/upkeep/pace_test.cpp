#include "disk/upkeep/pace.hpp"

#include <gtest/gtest.h>

namespace paxledger::upkeep {
namespace {

using namespace std::chrono_literals;

Situation voter_of_large_store(std::size_t rank, std::size_t voters) {
  return {.quorum = voters / 2 + 1,
          .voters = voters,
          .rank = rank,
          .data_bytes = SharedPace::kTurnDataBytesMin};
}

// The last of three voters. Its clock moves only in pauses, during which clients write.
class PacedHost final : public Host {
 public:
  explicit PacedHost(std::uint64_t bytes_per_us) : bytes_per_us_(bytes_per_us) {
    pace.follow(voter_of_large_store(2, 3), false);
    pass(0s);
  }

  void pass(Duration time) {
    elapsed += time;
    pace.note_write(now(), bytes_per_us_ * static_cast<std::uint64_t>(elapsed / 1us));
  }
  [[nodiscard]] Instant now() const override { return Instant(elapsed); }
  Result<void> pause(Lane /*lane*/, Duration time) override {
    pass(time);
    if (elapsed >= urgent_after) pace.follow(voter_of_large_store(2, 3), true);
    return {};
  }
  [[nodiscard]] bool is_signer_busy() const override { return signs; }

  void yield() override {}
  void run(Job /*job*/) override {}
  void send(NodeId /*to*/, paxos::UpkeepMessage /*message*/) override {}
  void tell_replica(engine::Input /*input*/) override {}
  void want_state() override {}
  bool renew_log(Height /*mark*/) override { return true; }
  [[nodiscard]] Slot awaited_slot() const override { return Slot(0); }
  [[nodiscard]] std::uint64_t free_bytes() const override { return 0; }
  void log(storage::Notice /*notice*/) override {}
  void publish(const Status& /*status*/) override {}
  void on_corrupt_memory() override {}
  void on_disk_failed(const Error& /*error*/) override {}

  SharedPace pace;
  Duration elapsed{0};
  Duration urgent_after = 1h;
  bool signs = false;

 private:
  std::uint64_t bytes_per_us_;
};

TEST(UpkeepPace, LeavesAMajorityFreeAndGivesEachVoterATurn) {
  for (std::size_t voters = 3; voters <= 9; ++voters) {
    std::vector<std::size_t> working(100);
    for (std::size_t rank = 0; rank < voters; ++rank) {
      // Each node has its own monotonic clock, and has had its tick at another moment.
      const Instant start(static_cast<int>(rank) * 777ms);
      Situation situation = voter_of_large_store(rank, voters);
      situation.wall = Timestamp(1'800'000'000'123'000 + rank * 70'000);
      situation.taken_at = start + static_cast<int>(rank) * 70ms;
      SharedPace pace;
      pace.follow(situation, false);
      Instant now = start + 1s;
      for (std::size_t& count : working) {
        now = now + 17ms;
        pace.note_write(now, 0);
        const Duration wait = pace.time_to_turn(now);
        if (wait == 0s) ++count;
        EXPECT_LE(wait, 3 * SharedPace::kTurn);
        EXPECT_EQ(pace.time_to_turn(now + wait), 0s);
      }
    }
    for (const std::size_t count : working) EXPECT_GT(voters - count, voters / 2);
  }
}

TEST(UpkeepPace, ChoresShareAThirdOfTheTimeWhereTurnsAreOfNoUse) {
  Situation small = voter_of_large_store(2, 3);
  --small.data_bytes;
  Situation non_voter = voter_of_large_store(2, 3);
  non_voter.rank.reset();
  for (const Situation& situation : {small, non_voter, voter_of_large_store(1, 2)}) {
    const Instant now(1400ms);
    SharedPace pace;
    pace.follow(situation, false);
    pace.note_write(now, 0);
    EXPECT_EQ(pace.time_to_step(now), 0s);
    pace.note_step(now, 10ms, 0);
    EXPECT_EQ(pace.time_to_step(now), 20ms);
    pace.note_step(now, 0ms, 640'000);
    EXPECT_EQ(pace.time_to_step(now), 50ms);
    pace.note_step(now, 1s, 0);
    EXPECT_EQ(pace.time_to_step(now), SharedPace::kTurn);
  }
}

TEST(UpkeepPace, DoesNotApplyWithoutWrites) {
  const PacedHost host(1);
  EXPECT_EQ(host.pace.time_to_step(Instant(600ms)), 400ms);
  EXPECT_EQ(host.pace.time_to_step(Instant(1200ms)), 0s);
}

TEST(UpkeepPace, UrgencyEndsAWait) {
  for (const bool signs : {false, true}) {
    PacedHost host(1);
    host.signs = signs;
    host.urgent_after = 100ms;
    Pacer pacer(host, host.pace, Lane::snapshots);
    ASSERT_TRUE(pacer.step(0).ok());
    EXPECT_EQ(pacer.waited(), 100ms);
  }
}

TEST(UpkeepPace, WorkOnScheduleStaysInItsTurns) {
  PacedHost host(3);
  Pacer pacer(host, host.pace, Lane::snapshots);
  for (int piece = 0; piece < 1000; ++piece) {
    ASSERT_TRUE(pacer.step(storage::kSnapshotPieceBytes).ok());
    ASSERT_EQ(host.pace.time_to_turn(host.now()), 0s);
  }
  EXPECT_GT(host.elapsed, 10s);
}

TEST(UpkeepPace, BoundsTheTimeAndTheBlocksDuringASnapshot) {
  constexpr std::uint64_t kSize = 300'000'000;
  for (const std::uint64_t bytes_per_us : {0U, 3U, 30U, 100U}) {
    for (const bool signs : {false, true}) {
      PacedHost host(bytes_per_us);
      host.signs = signs;
      Pacer pacer(host, host.pace, Lane::snapshots);
      for (std::uint64_t written = 0; written < kSize; written += storage::kSnapshotPieceBytes) {
        ASSERT_TRUE(pacer.step(storage::kSnapshotPieceBytes).ok());
      }
      EXPECT_LT(host.elapsed, 30s);
      EXPECT_LT(host.pace.appended_bytes(), kSize / 3);
    }
  }
}

TEST(UpkeepPace, BoundsTheTimeOfWorkWithoutASize) {
  PacedHost host(1);
  host.signs = true;
  Pacer pacer(host, host.pace, Lane::repair);
  for (int step = 0; step < 1000; ++step) {
    host.pass(10ms);
    ASSERT_TRUE(pacer.timed_step().ok());
  }
  EXPECT_EQ(host.elapsed - pacer.waited(), 10s);
  EXPECT_LT(host.elapsed, 60s);
}

}  // namespace
}  // namespace paxledger::upkeep
