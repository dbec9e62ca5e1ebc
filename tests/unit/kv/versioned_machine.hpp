// A state machine of a chosen cluster version, with one session.
#pragma once

#include "core/kv/state_machine.hpp"

namespace paxledger::kv {

struct VersionedMachine : StateMachine {
  explicit VersionedMachine(Version cluster = kVersionMax) {
    apply({RaiseVersion{cluster}});
    open();
  }

  void open(std::string_view owner = {}) {
    session = decode_session_id(apply({OpenSession{60'000, owner}}).result.value.view());
    sequence = {};
  }
  // In a block of its own.
  CommandResult run(const Operation& operation) {
    advance_time({});
    sequence = sequence.next();
    return apply({operation, session, sequence}).result;
  }
  CommandResult run(const TransactionWriter& writer) { return run(Transaction{writer.encode()}); }
  // As a node that starts from a snapshot.
  void reload() {
    save();
    static_cast<StateMachine&>(*this) = load(tree()).value();
  }

  SessionId session;
  Sequence sequence;
};

}  // namespace paxledger::kv
