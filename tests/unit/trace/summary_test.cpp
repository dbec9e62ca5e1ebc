#include "core/trace/summary.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/engine/writes/batch.hpp"
#include "core/kv/commands/command.hpp"
#include "core/kv/user.hpp"
#include "core/trace/command_text.hpp"

namespace paxledger::trace {
namespace {

using testing::HasSubstr;
using testing::Not;

constexpr paxos::Ballot kBallot{Epoch(1), Round(2), NodeId(3)};

SharedBytes command(const kv::Operation& operation) {
  return SharedBytes(kv::encode_command({operation, SessionId(1), Sequence(1)}));
}

SharedBytes put(std::string_view key, std::string_view value) {
  return command(kv::Put{.key = key, .value = value});
}

paxos::Value batch(const std::vector<SharedBytes>& commands) {
  return engine::encode_batch({}, 0, commands);
}

ledger::Block block_with(const SharedBytes& only) {
  const auto decoded = engine::decode_batch(batch({only}));
  return {.header = {.op_count = 1,
                     .height = Height(7),
                     .ops_root = ledger::ops_root(decoded->commands)},
          .ops = decoded->ops};
}

TEST(Summary, OfAnAcceptHasItsBallotSlotAndCommands) {
  const paxos::Value value = batch({put("alice", "555-0100"), put("motto", "two words")});
  const Summary summary = summarize(paxos::Message(paxos::Accept{kBallot, Slot(7), value}));
  EXPECT_EQ(summary.ballot, kBallot);
  EXPECT_EQ(summary.slot, Slot(7));
  EXPECT_EQ(summary.commands, "put alice 555-0100; put motto \"two words\"");
  EXPECT_EQ(commands_of(batch({})), "no-op");
}

TEST(Summary, OfAPromiseHasWhatItReports) {
  paxos::Promise promise{.ballot = kBallot, .first = Slot(1)};
  for (std::uint64_t slot = 1; slot <= kReportedMax + 2; ++slot) {
    promise.accepted.push_back({Slot(slot), kBallot, batch({put("a", std::to_string(slot))})});
  }
  const Summary summary = summarize(paxos::Message(promise));
  ASSERT_EQ(summary.reported.size(), kReportedMax);
  EXPECT_EQ(summary.reported[1].slot, Slot(2));
  EXPECT_EQ(summary.reported[1].commands, "put a 2");
  EXPECT_EQ(summary.note, "and 2 more");
}

TEST(CommandText, IsShortAndSafeToPrint) {
  EXPECT_EQ(command_text(put("\x1b[2J", "a\nb").view()), "put \\x1b[2J a\\x0ab");
  const std::string large(100'000, 'x');
  const std::string text = commands_of(batch(std::vector(20, put("key", large))));
  EXPECT_LT(text.size(), 600U);
  EXPECT_THAT(text, testing::EndsWith("x…; … 12 more"));
}

TEST(CommandText, ShowsWhereAKeyEnds) {
  EXPECT_EQ(command_text(put("a b", "").view()), R"(put "a b" "")");
  EXPECT_EQ(command_text(put("a", "b \"\"").view()), R"(put a "b \x22\x22")");
  EXPECT_EQ(command_text(put("a b/secrets/c", "d").view()), R"(put "a b/secrets/c" (hidden))");
  EXPECT_EQ(command_text(command(kv::Read{"a; b"}).view()), R"(read "a; b")");
  const kv::Put conditional{.key = "a b", .value = "a b", .if_revision = Revision(1)};
  EXPECT_THAT(command_text(command(conditional).view()), HasSubstr(R"(put "a b" "a b" )"));
}

TEST(Summary, HasNoSecretWhicheverMessageCarriesIt) {
  const std::string secret = "hunter2";
  const std::string user_key = std::string(kv::kUserPrefix) + secret;
  const std::string transaction =
      kv::TransactionWriter()
          .when({.target = kv::Condition::Target::value, .keys = {user_key}, .value = secret})
          .encode();
  const std::vector<SharedBytes> commands{
      put(user_key, secret),
      command(kv::Transaction{transaction}),
      command(kv::ConfigureFronts{.settings = secret}),
      put("/registry/secrets/shop/database", secret),
      put("saved", R"({"data":{"password":"hunter2"},"kind":"Secret"})"),
      SharedBytes(secret + " is not a command")};
  for (const SharedBytes& each : commands) {
    const ledger::Block block = block_with(each);
    const std::vector<paxos::Message> messages{
        paxos::Accept{kBallot, Slot(7), batch({each})},
        paxos::Promise{.accepted = {{Slot(7), kBallot, batch({each})}}},
        paxos::Forward{.command = each},
        paxos::ForwardReply{.value = each},
        paxos::Blocks{Height(7), {SharedBytes(ledger::encode_block(block))}},
        paxos::SnapshotPiece{.bytes = each},
        paxos::UpkeepMessage{.bytes = each}};
    std::vector<Summary> summaries{
        summarize(block),
        summarize(paxos::DurableRecord(paxos::AcceptRecord{kBallot, Slot(7), batch({each})}))};
    for (const paxos::Message& message : messages) summaries.push_back(summarize(message));
    for (const Summary& summary : summaries) {
      std::string all = summary.commands + summary.note;
      for (const Reported& reported : summary.reported) all += reported.commands;
      EXPECT_THAT(all, Not(HasSubstr(secret)));
      EXPECT_THAT(all, Not(HasSubstr("damaged")));
    }
  }
  EXPECT_EQ(command_text(commands[0].view()), "put \\xffpaxledger/user/… (hidden)");
  EXPECT_EQ(command_text(commands[1].view()), "transaction \\xffpaxledger/user/… (hidden)");
}

}  // namespace
}  // namespace paxledger::trace
