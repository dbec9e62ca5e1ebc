#include "core/kv/commands/command.hpp"

#include <gtest/gtest.h>

#include <string>

#include "base/prng.hpp"

namespace paxledger::kv {
namespace {

using namespace std::string_literals;

Layout a_put() {
  Layout command;
  command.kind = CommandKind::put;
  command.session = SessionId(0x0807060504030201);
  command.sequence = Sequence(9);
  command.acknowledged = Sequence(7);
  command.key = "key";
  command.value = "value";
  return command;
}

Layout of_kind(CommandKind kind) {
  Layout command = a_put();
  command.kind = kind;
  if (kind == CommandKind::open_session) {
    command.sequence = command.acknowledged = Sequence(0);
    command.argument = 60'000;
  }
  if (kind == CommandKind::open_session || kind == CommandKind::close_session) command.key = {};
  if (kind != CommandKind::put && kind != CommandKind::compare_and_put) command.value = {};
  if (kind == CommandKind::compare_and_put) command.argument = 41;
  return command;
}

constexpr CommandKind kKinds[] = {CommandKind::open_session, CommandKind::close_session,
                                  CommandKind::put,          CommandKind::remove,
                                  CommandKind::read,         CommandKind::compare_and_put};

// The error of parsing what `change` makes of a good put; `ok` if there is none.
template <class Change>
ErrorCode refusal(Change change, CommandKind kind = CommandKind::put) {
  Layout command = of_kind(kind);
  change(command);
  const auto parsed = parse_command(encode_layout(command));
  return parsed.ok() ? ErrorCode::ok : parsed.error().code;
}

TEST(Command, HasTheLayoutOfItsGrammar) {
  EXPECT_EQ(encode_layout(a_put()),
            "\x02\x03\x03\x00\x05\x00\x00\x00"
            "\x01\x02\x03\x04\x05\x06\x07\x08"
            "\x09\x00\x00\x00\x00\x00\x00\x00"
            "\x07\x00\x00\x00\x00\x00\x00\x00"
            "\x00\x00\x00\x00\x00\x00\x00\x00"
            "keyvalue"s);
}

TEST(Command, TakesKeysAndValuesUpToTheirLimits) {
  const std::string key(kKeyBytesMax + 1, 'k');
  const std::string value(kValueBytesMax + 1, 'v');
  const std::string_view key_view = key;
  const std::string_view value_view = value;
  EXPECT_EQ(refusal([&](Layout& c) { c.key = key_view.substr(1); }), ErrorCode::ok);
  EXPECT_EQ(refusal([&](Layout& c) { c.key = key_view; }), ErrorCode::too_large);
  EXPECT_EQ(refusal([&](Layout& c) { c.value = value_view.substr(1); }), ErrorCode::ok);
  EXPECT_EQ(refusal([&](Layout& c) { c.value = value_view; }), ErrorCode::too_large);
  EXPECT_EQ(refusal([&](Layout& c) { c.value = {}; }), ErrorCode::ok) << "an empty value";
}

TEST(Command, IsRefusedWithoutAKeyWhereOneBelongs) {
  for (const auto kind :
       {CommandKind::put, CommandKind::remove, CommandKind::read, CommandKind::compare_and_put}) {
    EXPECT_EQ(refusal([](Layout& c) { c.key = {}; }, kind), ErrorCode::bad_request);
  }
}

TEST(Command, IsRefusedWithAnythingThatDoesNotBelongToItsKind) {
  const auto with_key = [](Layout& c) { c.key = "k"; };
  const auto with_value = [](Layout& c) { c.value = "v"; };
  const auto with_argument = [](Layout& c) { c.argument = 1; };
  for (const auto kind : {CommandKind::open_session, CommandKind::close_session}) {
    EXPECT_EQ(refusal(with_key, kind), ErrorCode::bad_request) << static_cast<int>(kind);
  }
  const std::string owner(kOwnerBytesMax + 1, 'o');
  EXPECT_EQ(refusal([&](Layout& c) { c.value = owner; }, CommandKind::open_session),
            ErrorCode::bad_request);
  for (const auto kind : {CommandKind::close_session, CommandKind::remove, CommandKind::read}) {
    EXPECT_EQ(refusal(with_value, kind), ErrorCode::bad_request) << static_cast<int>(kind);
  }
  for (const auto kind : {CommandKind::close_session, CommandKind::put, CommandKind::read}) {
    EXPECT_EQ(refusal(with_argument, kind), ErrorCode::bad_request) << static_cast<int>(kind);
  }
}

TEST(Command, OfAnotherLengthThanItSaysIsRefused) {
  const std::string bytes = encode_layout(a_put());
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(parse_command(std::string_view(bytes).substr(0, size)).ok()) << size;
  }
  EXPECT_FALSE(parse_command(bytes + "x").ok());
}

TEST(Command, HasOneEncodingOnly) {
  // Whatever random change of a good command still parses is encoded to the same bytes again.
  Prng prng(Seed{11});
  int parsed_count = 0;
  for (int round = 0; round < 50'000; ++round) {
    std::string bytes = encode_layout(of_kind(kKinds[prng.below(6)]));
    const auto changes = prng.below(3);
    for (std::uint64_t i = 0; i < changes; ++i) {
      bytes[prng.below(bytes.size())] = static_cast<char>(prng.next());
    }
    const auto parsed = parse_command(bytes);
    if (!parsed.ok()) continue;
    ++parsed_count;
    ASSERT_EQ(encode_command(*parsed), bytes);
  }
  EXPECT_GT(parsed_count, 10'000);
}

}  // namespace
}  // namespace paxledger::kv
