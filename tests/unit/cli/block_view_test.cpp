#include "tools/cli/history/block_view.hpp"

#include <gtest/gtest.h>

#include <string>

#include "core/kv/commands/command.hpp"
#include "core/ledger/checkpoint.hpp"

namespace paxledger::cli {
namespace {

using namespace std::string_view_literals;
using Kind = kv::CommandKind;

std::string command_of(Kind kind, std::string_view key = {}, std::string_view value = {},
                       std::uint64_t argument = 0) {
  kv::Layout command;
  command.kind = kind;
  command.session = SessionId(0xfedcba9876543210);
  command.sequence = Sequence(kind == Kind::open_session ? 0 : 3);
  command.acknowledged = Sequence(kind == Kind::open_session ? 0 : 2);
  command.argument = argument;
  command.key = key;
  command.value = value;
  return kv::encode_layout(command);
}

std::string json_of(const std::string& command) {
  return dump(operation_json(command));
}

TEST(OperationJson, HasTheFieldsOfItsKind) {
  const std::string third = R"("session":"fedcba9876543210","sequence":3,"acknowledged":2)";
  EXPECT_EQ(json_of(command_of(Kind::compare_and_put, "k", "\xff", ~std::uint64_t{0})),
            R"({"kind":"compare_and_put",)" + third +
                R"(,"key":"k","expected_revision":18446744073709551615,"value_base64":"/w=="})");
  EXPECT_EQ(json_of(command_of(Kind::remove, "k")),
            R"({"kind":"remove",)" + third + R"(,"key":"k"})");
  EXPECT_EQ(json_of(command_of(Kind::open_session, {}, {}, 30'000)),
            R"({"kind":"open_session","sequence":0,"acknowledged":0,"ttl_ms":30000})");
  EXPECT_EQ(json_of("garbage"), R"({"kind":"unknown","bytes":"garbage"})");
}

TEST(OperationJson, ShowsCheckpointsAndReceipts) {
  const std::string record = ledger::encode_checkpoint(
      {{.height = Height(7)}, {{NodeId(2), std::string(32, 'k'), std::string(64, 's')}}});
  const std::string zero = Digest().hex();
  EXPECT_EQ(dump(operation_json(kv::leader_command(kv::LogCheckpoint{record}).view())),
            R"({"kind":"checkpoint","height":7,"chain":")" + zero + R"(","state":")" + zero +
                R"(","signers":[2]})");
  std::string put = command_of(Kind::put, "k", "v");
  put[1] = '\x83';
  EXPECT_TRUE(json_of(put).ends_with(R"("value":"v","receipt":true})"));
  EXPECT_TRUE(json_of(command_of(Kind::raise_revision, {}, {}, 9)).ends_with(R"("revision":9})"));
}

TEST(OperationText, EscapesAndShortensKeysAndValues) {
  EXPECT_EQ(operation_text(command_of(Kind::put, "日本", "\x1b[31m"), false),
            "put 日本 \"\\x1b[31m\"");
  const std::string large = command_of(Kind::put, "k", std::string(5000, 'v'));
  EXPECT_LT(operation_text(large, false).size(), 100u);
  EXPECT_GT(operation_text(large, true).size(), 5000u);
}

}  // namespace
}  // namespace paxledger::cli
