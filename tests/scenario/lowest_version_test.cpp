// A node answers nothing below the lowest version, and announces the next one only when it is ready
// for it (version_gate.hpp).
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <string>
#include <utility>

#include "core/engine/membership/membership_change.hpp"
#include "core/engine/replica.hpp"
#include "core/engine/writes/batch.hpp"
#include "scenario/play.hpp"

namespace paxledger::sim {
namespace {

using std::chrono::seconds;

TEST(NewCluster, HasTheNewestVersionInItsFirstBlockAlthoughANodeIsMissing) {
  Play play(nodes(3));
  play.world().kill(kThree, nullptr);
  play.elect(kOne);
  play.open(kTwo);
  EXPECT_EQ(play.world().versions().at(Height(1)), kv::kVersionMax);
  const kv::Command grant{kv::GrantLease(5000), kSession, Sequence(1)};
  EXPECT_TRUE(play.done(play.world().propose(kTwo, grant, seconds(5))));
  play.expect_no_violations();
}

TEST(NewCluster, AnswersEvenALocalReadOnlyWithItsVersion) {
  Play play(nodes(3));
  play.loses = is<paxos::Accept>;
  const RequestKey read = play.world().read(kTwo, "key", kv::Consistency::local, seconds(30));
  play.run(seconds(2));
  EXPECT_EQ(play.world().open_requests(), 1U);
  play.loses = {};
  (void)play.reply_to(read);
  EXPECT_EQ(play.world().status(kTwo).versions.cluster, kv::kVersionMax);
  play.expect_no_violations();
}

// An older program could otherwise start on the directory, after the cluster has gone ahead.
TEST(NextVersion, IsAnnouncedOnlyOnceTheDirectoryHasIt) {
  const ClusterId cluster(5);
  Instant now{seconds(5)};
  const engine::Settings settings{
      .self = kOne, .cluster = cluster, .program_version = kNextVersion};
  const paxos::Membership voters = paxos::Membership::of(1);
  engine::Recovered recovered(cluster);
  const SharedBytes first_block = engine::encode_batch(
      {}, 0, {engine::encode_change(voters), kv::leader_command(kv::RaiseVersion{kVersionMin})});
  (void)recovered.applied.apply_batch(*engine::decode_batch(first_block));
  engine::Replica replica(voters, settings, std::move(recovered), Seed{1}, now);
  bool wants_directory = false;
  const auto run_after = [&](engine::Input first) {
    std::deque<engine::Input> inputs;
    inputs.push_back(std::move(first));
    for (const Instant end = now + seconds(10); now < end; inputs.pop_front()) {
      if (inputs.empty()) {
        now = std::max(now, replica.next_deadline());
        inputs.emplace_back(engine::TimerFired{});
      }
      engine::Output out;
      replica.step(std::move(inputs.front()), now, out);
      if (!out.persist.empty()) inputs.emplace_back(engine::Persisted{out.persist.ticket, {}});
      wants_directory = wants_directory || out.raise_directory == kNextVersion;
    }
    return replica.status(now).versions;
  };

  const paxos::Versions before = run_after(engine::TimerFired{});
  ASSERT_TRUE(wants_directory);
  EXPECT_EQ(before.directory, kVersionMin);
  EXPECT_EQ(before.cluster, kVersionMin);
  const paxos::Versions after = run_after(engine::DirectoryRaised{kNextVersion});
  EXPECT_EQ(after.directory, kNextVersion);
  EXPECT_EQ(after.cluster, kNextVersion);
}

// The only node of a ledger of version 1, which has requests before it leads.
TEST(OldLedger, GetsTheLowestVersionBeforeAnyAnswer) {
  const ClusterId cluster(5);
  const paxos::Membership voters = paxos::Membership::of(1);
  engine::Recovered recovered(cluster);
  const SharedBytes first = engine::encode_batch({}, 0, {engine::encode_change(voters)});
  (void)recovered.applied.apply_batch(*engine::decode_batch(first));
  Instant now{seconds(5)};
  engine::Settings settings{.self = kOne, .cluster = cluster};
  settings.limits.batch_commands_max = 1;  // a full batch does not wait for the log
  engine::Replica replica(voters, settings, std::move(recovered), Seed{1}, now);

  const SharedBytes opening(kv::encode_command({kv::OpenSession{3'600'000}, kSession}));
  const engine::Lookup lookup{SharedBytes(std::string("key"))};
  std::deque<engine::Input> inputs;
  inputs.emplace_back(engine::CommandsReceived{{{RequestKey(1), opening, now + seconds(60)}}});
  inputs.emplace_back(engine::ReadsRequested{
      {{RequestKey(2), kv::Consistency::local, lookup, now + seconds(60)},
       {RequestKey(3), kv::Consistency::linearizable, lookup, now + seconds(60)}}});
  for (std::size_t answers = 0; answers < 3;) {
    if (inputs.empty()) {
      now = std::max(now, replica.next_deadline());
      inputs.emplace_back(engine::TimerFired{});
    }
    engine::Output out;
    replica.step(std::move(inputs.front()), now, out);
    inputs.pop_front();
    if (!out.persist.empty()) inputs.emplace_back(engine::Persisted{out.persist.ticket, {}});
    for (const engine::Reply& reply : out.replies) {
      ++answers;
      EXPECT_EQ(reply.height, Height(reply.request == RequestKey(1) ? 4 : 3));
      EXPECT_EQ(replica.status(now).versions.cluster, kVersionMin);
    }
  }
}

}  // namespace
}  // namespace paxledger::sim
