// Sessions: exactly once, how long they are remembered, and their bounds.
#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/prng.hpp"
#include "unit/kv/machine_client.hpp"

namespace paxledger::kv {
namespace {

using StateMachineSessions = StateMachineTest;

TEST_F(StateMachineSessions, ARepeatedCommandGivesItsFirstResultAndChangesNothing) {
  const Layout put = client.command(CommandKind::put, "k", "mine");
  const CommandResult first = client.apply(put);
  Client(machine).open().put("k", "theirs");
  EXPECT_EQ(client.apply(put), first);
  EXPECT_EQ(value_of("k"), "theirs") << "the repetition has overwritten a later write";
  EXPECT_EQ(machine.revision(), Revision(2));
}

TEST_F(StateMachineSessions, ARepeatedCommandGivesItsFirstFailureToo) {
  const Layout remove = client.command(CommandKind::remove, "k");
  EXPECT_EQ(client.apply(remove).code, ErrorCode::not_found);
  client.put("k", "v");
  EXPECT_EQ(client.apply(remove).code, ErrorCode::not_found);
  EXPECT_EQ(value_of("k"), "v");
}

TEST_F(StateMachineSessions, ARepeatedReadReadsAgainAndPinsNothing) {
  client.put("k", "old");
  const Layout read = client.command(CommandKind::read, "k");
  const CommandResult first = client.apply(read);
  client.put("k", "new");
  EXPECT_EQ(first.value.view(), "old");
  EXPECT_EQ(client.apply(read).value.view(), "new");
  EXPECT_EQ(machine.known_result(client.session(), read.sequence), std::nullopt);
  EXPECT_EQ(machine.result_count(), 2u) << "results of reads are kept";
}

TEST_F(StateMachineSessions, PipelinedCommandsMayArriveInAnyOrder) {
  std::vector<Layout> commands;
  const std::string keys = "abcdefgh";
  for (std::size_t i = 0; i < keys.size(); ++i) {
    commands.push_back(client.command(CommandKind::put, std::string_view(keys).substr(i, 1), "v"));
  }
  for (auto command = commands.rbegin(); command != commands.rend(); ++command) {
    EXPECT_EQ(client.apply(*command).code, ErrorCode::ok);
  }
  for (const Layout& command : commands) client.apply(command);
  EXPECT_EQ(machine.revision(), Revision(8));
}

TEST_F(StateMachineSessions, ResultsAreKnownUntilAcknowledged) {
  const CommandResult first = client.put("a", "1");
  const CommandResult second = client.put("b", "2");
  EXPECT_EQ(machine.known_result(client.session(), Sequence(1)), first);
  EXPECT_EQ(machine.known_result(client.session(), Sequence(3)), std::nullopt);
  client.acknowledge(Sequence(1));
  client.put("c", "3");
  EXPECT_EQ(machine.known_result(client.session(), Sequence(1)), std::nullopt);
  EXPECT_EQ(machine.known_result(client.session(), Sequence(2)), second);
  EXPECT_EQ(machine.known_result(SessionId(99), Sequence(2)), std::nullopt);
}

TEST_F(StateMachineSessions, AnAcknowledgedCommandIsNotAppliedAgain) {
  const Layout early = client.command(CommandKind::put, "k", "early");
  client.apply(early);
  client.acknowledge(Sequence(1));
  client.put("k", "late");
  EXPECT_EQ(client.apply(early).code, ErrorCode::bad_request);
  EXPECT_EQ(value_of("k"), "late");
}

TEST_F(StateMachineSessions, AnAcknowledgedCommandThatNeverCameIsNotAppliedLater) {
  const Layout lost = client.command(CommandKind::put, "k", "lost");
  client.acknowledge(Sequence(1));
  client.put("other", "v");
  EXPECT_EQ(client.apply(lost).code, ErrorCode::bad_request);
  EXPECT_EQ(machine.find("k"), std::nullopt);
}

TEST_F(StateMachineSessions, AClientTooFarAheadIsOverloadedAndMayTryAgain) {
  Layout far = client.command(CommandKind::put, "k", "v");
  far.sequence = Sequence(kSessionWindow + 1);
  EXPECT_EQ(client.apply(far).code, ErrorCode::overloaded);
  EXPECT_EQ(machine.find("k"), std::nullopt);
  far.acknowledged = Sequence(1);
  EXPECT_EQ(client.apply(far).code, ErrorCode::ok);
}

TEST_F(StateMachineSessions, AWholeWindowOfResultsIsKept) {
  for (std::uint64_t i = 0; i < kSessionWindow; ++i) {
    ASSERT_EQ(client.put("k", "v").code, ErrorCode::ok);
  }
  for (std::uint64_t i = 1; i <= kSessionWindow; ++i) {
    ASSERT_EQ(machine.known_result(client.session(), Sequence(i))->revision, Revision(i));
  }
  EXPECT_EQ(machine.result_count(), kSessionWindow);
}

// One result too many ends the session that was silent longest of those that keep many. A session
// that acknowledges, or keeps few, stays.
TEST_F(StateMachineSessions, OneResultTooManyEndsTheLongestSilentHoarder) {
  for (std::uint64_t i = 0; i < kResultsLight; ++i) client.put("mine", "v");
  const std::size_t mine = machine.result_count();
  std::vector<Client> hoarders((kResultsMax - mine) / kSessionWindow, Client(machine));
  for (Client& hoarder : hoarders) {
    hoarder.open();
    for (std::uint64_t i = 0; i < kSessionWindow; ++i) hoarder.put("k", "v");
  }
  hoarders[0].read("k");  // the second one is now silent longest

  Client last(machine);
  last.open();
  while (machine.result_count() < kResultsMax) last.put("k", "v");
  EXPECT_TRUE(machine.has_session(hoarders[1].session()));
  EXPECT_EQ(last.put("k", "w").code, ErrorCode::ok);
  EXPECT_FALSE(machine.has_session(hoarders[1].session()));
  EXPECT_TRUE(machine.has_session(hoarders[0].session()));
  ASSERT_TRUE(machine.has_session(client.session())) << "silent longer, but it keeps few";
  EXPECT_EQ(machine.known_result(client.session(), Sequence(1))->revision, Revision(1));
  EXPECT_EQ(hoarders[1].put("k", "late").code, ErrorCode::session_expired);
  EXPECT_EQ(value_of("k"), "w");
}

TEST_F(StateMachineSessions, CommandsOfAnUnknownSessionAreExpired) {
  EXPECT_EQ(Client(machine).open().session(), client.session().next());
  Layout put = client.command(CommandKind::put, "k", "v");
  put.session = SessionId(77);
  EXPECT_EQ(client.apply(put).code, ErrorCode::session_expired);
  EXPECT_EQ(machine.find("k"), std::nullopt);
}

TEST_F(StateMachineSessions, ClosingMayBeRepeated) {
  client.put("k", "v");
  EXPECT_EQ(client.close().code, ErrorCode::ok);
  EXPECT_EQ(machine.session_count(), 0u);
  EXPECT_EQ(machine.result_count(), 0u);
  EXPECT_EQ(client.close().code, ErrorCode::ok);
  EXPECT_EQ(client.put("k", "w").code, ErrorCode::session_expired);
  EXPECT_EQ(value_of("k"), "v") << "what a session wrote outlives it";
}

// However late it is, and whichever way the session ended: by a close, or in silence.
TEST_F(StateMachineSessions, LateCopiesOfAnOpeningAndItsWriteChangeNothing) {
  for (const bool closes : {true, false}) {
    const Layout open = Client::opening(1'000);
    Client brief(machine);
    brief.open(1'000);
    const Layout put = brief.command(CommandKind::put, "k", "old");
    brief.apply(put);
    if (closes) brief.close();
    Client(machine).open().put("k", "new");
    machine.advance_time(seconds(closes ? 10 : 1'000'000));

    EXPECT_EQ(brief.apply(open).code, ErrorCode::ok);
    EXPECT_EQ(brief.apply(put).code, ErrorCode::session_expired);
    EXPECT_EQ(value_of("k"), "new") << "a write was applied twice";
  }
}

TEST_F(StateMachineSessions, EveryOpeningGivesAnIdThatNoSessionHadBefore) {
  SessionId last = client.session();
  for (int i = 0; i < 10; ++i) {
    Client next(machine);
    next.open();
    EXPECT_GT(next.session(), last);
    last = next.session();
    next.close();
  }
  EXPECT_EQ(machine.session_count(), 1u);
}

TEST_F(StateMachineSessions, ASilentSessionExpiresByClusterTime) {
  machine.advance_time(seconds(10));
  Client silent(machine);
  silent.open(5'000);
  const Layout put = silent.command(CommandKind::put, "k", "v");
  for (std::uint64_t second = 14; second < 100; second += 4) {
    machine.advance_time(seconds(second));
    ASSERT_EQ(silent.apply(put).code, ErrorCode::ok) << "a repeated command is a sign of life";
  }
  machine.advance_time(seconds(98 + 5));
  EXPECT_TRUE(machine.has_session(silent.session())) << "silent for as long as it asked for";
  machine.advance_time(ClusterTime(seconds(98 + 5).value() + 1));
  EXPECT_FALSE(machine.has_session(silent.session()));
  EXPECT_EQ(silent.put("k", "v").code, ErrorCode::session_expired);
}

TEST_F(StateMachineSessions, TheTimeToLiveIsHeldWithinItsLimits) {
  for (const auto& [asked, given] : {std::pair{std::uint64_t{0}, kSessionMillisecondsMin},
                                     {UINT64_MAX, kSessionMillisecondsMax}}) {
    StateMachine fresh;
    Client one(fresh);
    one.open(asked);
    fresh.advance_time(ClusterTime(given * 1000));
    EXPECT_TRUE(fresh.has_session(one.session()));
    fresh.advance_time(ClusterTime(given * 1000 + 1));
    EXPECT_FALSE(fresh.has_session(one.session()));
  }
}

// Whether they keep few results or many: what counts is the silence, in the order of the commands.
TEST_F(StateMachineSessions, GiveTheirPlacesInTheOrderOfTheirSilence) {
  Client laden(machine);
  laden.open();
  for (std::size_t i = 0; i <= kResultsLight; ++i) laden.put("k", "v");
  Client busy(machine);
  busy.open();
  while (machine.session_count() < kSessionsMax) Client(machine).open();
  busy.put("k", "v");
  Client(machine).open();
  EXPECT_FALSE(machine.has_session(client.session()));
  EXPECT_TRUE(machine.has_session(laden.session()));
  Client(machine).open();
  EXPECT_FALSE(machine.has_session(laden.session()));
  EXPECT_EQ(machine.result_count(), 1u) << "a session that gives its place frees its results";
  Client(machine).open();
  EXPECT_TRUE(machine.has_session(busy.session()));
  EXPECT_EQ(machine.session_count(), kSessionsMax);
}

TEST_F(StateMachineSessions, ExpireByTheSameRuleAsAPlainOne) {
  struct Plain {
    Client client;
    std::uint64_t silence_max;
    std::uint64_t heard;
  };
  std::vector<Plain> plain;
  Prng prng(Seed{3});
  machine = StateMachine();
  std::uint64_t now = 0;
  for (int round = 0; round < 20'000; ++round) {
    now += prng.below(500'000);
    machine.advance_time(ClusterTime(now));
    std::erase_if(plain, [&](const Plain& one) { return one.heard + one.silence_max < now; });
    ASSERT_EQ(machine.session_count(), plain.size()) << "round " << round;
    if (plain.empty() || prng.chance(1, 4)) {
      const std::uint64_t milliseconds = prng.between(1'000, 9'000);
      plain.push_back({Client(machine).open(milliseconds), milliseconds * 1000, now});
      continue;
    }
    const std::size_t which = prng.below(plain.size());
    if (prng.chance(1, 10)) {
      plain[which].client.close();
      plain.erase(plain.begin() + static_cast<std::ptrdiff_t>(which));
    } else {
      ASSERT_EQ(plain[which].client.put("k", "v").code, ErrorCode::ok) << "round " << round;
      plain[which].heard = now;
    }
  }
}

}  // namespace
}  // namespace paxledger::kv
