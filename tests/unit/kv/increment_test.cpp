#include <gtest/gtest.h>

#include "core/kv/state_keys.hpp"
#include "unit/kv/versioned_machine.hpp"

namespace paxledger::kv {
namespace {

TEST(Increment, CountsFromZeroThroughTheWholeRange) {
  VersionedMachine machine;
  EXPECT_EQ(machine.run(Increment{"n", INT64_MIN}).value.view(), "-9223372036854775808");
  EXPECT_EQ(machine.run(Increment{"n", INT64_MAX}).value.view(), "-1");
  EXPECT_EQ(machine.run(Increment{"n"}).value.view(), "0");
  EXPECT_EQ(machine.run(Increment{"n", INT64_MAX}).revision, Revision(4));
  EXPECT_EQ(machine.find("n"), (Entry{"n", "9223372036854775807", Revision(1), Revision(4), 4}));
}

TEST(Increment, RefusesOtherValuesAndOverflowsWithoutEffect) {
  const auto refusal = [](std::string_view value, std::int64_t amount) {
    VersionedMachine machine;
    machine.run(Put{"n", value});
    EXPECT_EQ(machine.run(Increment{"n", amount}).code, ErrorCode::bad_request);
    EXPECT_EQ(machine.revision(), Revision(1));
    machine.save();
    return Refusal::parse(machine.tree().seek(kResultPrefix).next()->value.substr(8))->reason;
  };
  for (const char* value : {"", "-", "x", "1.0", "1e3", "+1", " 1", "1\n", "01", "-0", "\"1\"",
                            "9223372036854775808", "-92233720368547758080"}) {
    EXPECT_EQ(refusal(value, 1), Reason::not_a_number) << value;
  }
  EXPECT_EQ(refusal("1", INT64_MAX), Reason::number_out_of_range);
  EXPECT_EQ(refusal("-1", INT64_MIN), Reason::number_out_of_range);
}

TEST(Increment, GivesACopyItsFirstResultAlsoAfterASnapshot) {
  VersionedMachine machine;
  const CommandResult first = machine.run(Increment{"n", 5});
  machine.run(Increment{"n", 2});
  machine.reload();
  EXPECT_EQ(machine.apply({Increment{"n", 5}, machine.session, Sequence(1)}).result, first);
  EXPECT_EQ(machine.find("n")->value, "7");
}

TEST(Increment, KeepsATimeToLive) {
  VersionedMachine machine;
  TransactionWriter writer;
  writer.then({.kind = Step::Kind::put, .keys = {"n"}, .value = "1", .ttl_ms = 100});
  machine.run(writer);
  const LeaseId lease = machine.find("n")->lease;
  EXPECT_EQ(machine.run(Increment{"n"}).value.view(), "2");
  machine.advance_time(ClusterTime(100'001));
  machine.apply({ExpireLeases(encode_lease_ids({&lease, 1}))});
  EXPECT_FALSE(machine.find("n"));
}

Step increment_step(std::string_view amount, std::uint64_t ttl_ms = 0) {
  return {.kind = Step::Kind::put,
          .keys = {"n"},
          .value = amount,
          .ttl_ms = ttl_ms,
          .increments = true};
}

TEST(Increment, InATransactionGivesOnlyANewKeyItsTimeToLive) {
  VersionedMachine machine;
  machine.run(TransactionWriter().then(increment_step("5", 100)));
  machine.run(TransactionWriter().then(increment_step("-7", 9000)));
  EXPECT_EQ(machine.find("n")->value, "-2");
  EXPECT_EQ(Leases::find(machine.tree(), machine.find("n")->lease)->ttl_ms, 100U);
  machine.run(Put{"n", "1"});
  machine.run(TransactionWriter().then(increment_step("1", 100)));
  EXPECT_TRUE(machine.leases().empty());
}

TEST(Increment, InATransactionTakesOnlyANumberAndATimeToLive) {
  std::vector<Step> steps(3, increment_step("1"));
  steps[0].previous = true;
  steps[1].numbered = true;
  steps[2].lease = LeaseId(1);
  for (const char* amount : {"", "01", "+1", "9223372036854775808"})
    steps.push_back(increment_step(amount));
  for (const Step& step : steps)
    EXPECT_FALSE(check_transaction(TransactionWriter().then(step).encode()));
}

TEST(Increment, InAnyBranchOfATransactionNeedsVersion4) {
  VersionedMachine machine(Version(3));
  const std::string inner = TransactionWriter().otherwise(increment_step("1")).encode();
  const std::string outer = TransactionWriter().then({Step::Kind::transaction, {}, inner}).encode();
  std::string body = outer;
  append_publication(body, {"t#topic/", "message"});
  EXPECT_EQ(machine.run(Transaction{outer}).code, ErrorCode::bad_request);
  EXPECT_EQ(machine.run(Publish{body, outer.size()}).code, ErrorCode::bad_request);
}

TEST(Increment, NeedsVersion3AndAKeyThatAPutCouldHave) {
  VersionedMachine machine(Version(2));
  EXPECT_EQ(machine.run(Increment{"n"}).code, ErrorCode::bad_request);
  EXPECT_FALSE(machine.find("n"));
  for (const std::string_view key : {std::string_view(), kVersionKey}) {
    EXPECT_FALSE(parse_command(encode_command({Increment{key}, SessionId(1), Sequence(1)})));
  }
}

}  // namespace
}  // namespace paxledger::kv
