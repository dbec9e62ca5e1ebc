// A state machine and a client that writes into it, for the tests of both halves of the machine.
#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "core/kv/state_machine.hpp"

namespace paxledger::kv {

constexpr ClusterTime seconds(std::uint64_t count) {
  return ClusterTime(count * 1'000'000);
}

inline CommandResult apply_bytes(StateMachine& machine, std::string_view bytes) {
  const auto command = parse_command(bytes);
  return command ? machine.apply(*command).result : CommandResult{command.error().code};
}

// A client that writes its commands straight into a state machine.
class Client {
 public:
  explicit Client(StateMachine& machine) : machine_(machine) {}

  [[nodiscard]] static Layout opening(std::uint64_t milliseconds = 60'000) {
    Layout command;
    command.kind = CommandKind::open_session;
    command.session = SessionId(0x5eed);
    command.argument = milliseconds;
    return command;
  }
  Client& open(std::uint64_t milliseconds = 60'000) {
    const CommandResult opened = apply(opening(milliseconds));
    EXPECT_EQ(opened.code, ErrorCode::ok);
    session_ = decode_session_id(opened.value.view());
    return *this;
  }

  Layout command(CommandKind kind, std::string_view key, std::string_view value = {}) {
    Layout made;
    made.kind = kind;
    made.session = session_;
    made.sequence = last_ = last_.next();
    made.acknowledged = acknowledged_;
    made.key = key;
    made.value = value;
    return made;
  }

  CommandResult apply(const Layout& command) {
    return apply_bytes(machine_, encode_layout(command));
  }
  CommandResult put(std::string_view key, std::string_view value) {
    return apply(command(CommandKind::put, key, value));
  }
  CommandResult remove(std::string_view key) { return apply(command(CommandKind::remove, key)); }
  CommandResult read(std::string_view key) { return apply(command(CommandKind::read, key)); }
  CommandResult compare_and_put(std::string_view key, std::uint64_t revision,
                                std::string_view value) {
    Layout made = command(CommandKind::compare_and_put, key, value);
    made.argument = revision;
    return apply(made);
  }
  CommandResult close() { return apply(command(CommandKind::close_session, {})); }

  void acknowledge(Sequence sequence) { acknowledged_ = sequence; }
  [[nodiscard]] SessionId session() const { return session_; }
  [[nodiscard]] Sequence last() const { return last_; }

 private:
  std::reference_wrapper<StateMachine> machine_;
  SessionId session_;
  Sequence last_;
  Sequence acknowledged_;
};

class StateMachineTest : public ::testing::Test {
 protected:
  void SetUp() override { client.open(); }

  [[nodiscard]] std::string value_of(std::string_view key) const {
    const auto entry = machine.find(key);
    return entry ? std::string(entry->value) : "(none)";
  }

  StateMachine machine;
  Client client{machine};
};

}  // namespace paxledger::kv
