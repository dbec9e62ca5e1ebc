// Makes tests/vectors/commands.json; see support/vector_file.hpp.
#include <gtest/gtest.h>

#include <string>

#include "core/kv/commands/command.hpp"
#include "core/kv/state_keys.hpp"
#include "support/vector_file.hpp"

namespace paxledger::kv {
namespace {

using test::Vectors;

Vectors vector_of(const Layout& command) {
  return {{"kind", std::string(name_of(parse_command(encode_layout(command))->operation))},
          {"session", command.session.value()},
          {"sequence", command.sequence.value()},
          {"acknowledged", command.acknowledged.value()},
          {"argument", command.argument},
          {"receipt", command.receipt},
          {"key", to_hex(command.key)},
          {"value", to_hex(command.value)},
          {"bytes", to_hex(encode_layout(command))}};
}

Vectors good() {
  const SessionId session(0xf1e2d3c4b5a69788);
  const std::string long_key(kKeyBytesMax, 'k');
  const Layout commands[] = {
      {CommandKind::open_session, session, {}, {}, 60'000, {}, {}},
      {CommandKind::put, session, Sequence(1), {}, 0, "alice", "555-0100"},
      {CommandKind::put, session, Sequence(2), {}, 0, long_key, ""},
      {CommandKind::read, session, Sequence(3), Sequence(1), 0, "alice", {}},
      {CommandKind::compare_and_put, session, Sequence(4), Sequence(3), 1, "alice", "\xff"},
      {CommandKind::remove, session, Sequence(UINT64_MAX), Sequence(UINT64_MAX - 1), 0, "b", {}},
      {CommandKind::close_session, session, Sequence(6), Sequence(5), 0, {}, {}},
      {CommandKind::change_members, session, {}, {}, 4, {}, "twelve bytes"},
      {CommandKind::begin_checkpoint, session, {}, {}, 0, {}, {}},
      {CommandKind::checkpoint, session, {}, {}, 0, {}, "a record"},
      {CommandKind::raise_revision, session, Sequence(7), {}, std::uint64_t{1} << 56, {}, {}},
      {CommandKind::put, session, Sequence(8), {}, 0, "alice", "555-0100", true},
      {CommandKind::raise_version, session, {}, {}, 2, {}, {}},
  };
  Vectors list = Vectors::array();
  for (const Layout& command : commands) list.push_back(vector_of(command));
  return list;
}

// Bytes that every implementation has to refuse, with the error.
Vectors bad() {
  const Layout put{CommandKind::put, SessionId(1), Sequence(1), {}, 0, "key", "value"};
  const std::string bytes = encode_layout(put);
  Vectors list = Vectors::array();
  const auto add = [&](const std::string& why, const std::string& changed) {
    const auto parsed = parse_command(changed);
    ASSERT_FALSE(parsed.ok()) << why;
    list.push_back({{"why", why},
                    {"bytes", to_hex(changed)},
                    {"error", std::string(paxledger::to_string(parsed.error().code))}});
  };
  const auto changed_at = [&](std::size_t at, char byte) {
    std::string changed = bytes;
    changed[at] = byte;
    return changed;
  };
  add("empty", "");
  add("header cut short", bytes.substr(0, kCommandHeaderBytes - 1));
  add("value cut short", bytes.substr(0, bytes.size() - 1));
  add("an byte follows", bytes + "x");
  add("version 3", changed_at(0, 3));
  add("kind 0", changed_at(1, 0));
  add("kind 127", changed_at(1, 127));
  add("receipt of a remove",
      encode_layout({CommandKind::remove, SessionId(1), Sequence(1), {}, 0, "k", {}, true}));
  add("key of the state",
      encode_layout({CommandKind::put, SessionId(1), Sequence(1), {}, 0, kCountersKey, {}}));
  add("revision too high", encode_layout({CommandKind::raise_revision,
                                          SessionId(1),
                                          Sequence(1),
                                          {},
                                          (std::uint64_t{1} << 56) + 1,
                                          {},
                                          {}}));
  add("session 0", changed_at(8, 0));
  add("sequence 0", changed_at(16, 0));
  add("acknowledges itself", changed_at(24, 1));
  add("argument of a put", changed_at(32, 1));
  add("value of a remove", changed_at(1, 4));
  add("key of a close_session", changed_at(1, 2));
  add("sequence of an open_session", changed_at(1, 1));
  add("sequence of a change_members", changed_at(1, 7));
  const std::string long_key(kKeyBytesMax + 1, 'k');
  add("key too long",
      encode_layout({CommandKind::put, SessionId(1), Sequence(1), {}, 0, long_key, {}}));
  return list;
}

TEST(CommandVectors, AreWhatTheFormatSays) {
  test::expect_vectors("commands", {{"good", good()}, {"bad", bad()}});
}

}  // namespace
}  // namespace paxledger::kv
