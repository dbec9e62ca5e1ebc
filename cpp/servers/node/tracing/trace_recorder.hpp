// Turns what a node receives, sends, stores and applies into the events of its trace.
//
// The events go to the TraceBuffer and, with `--log-level trace`, to the log. While neither wants
// them, they are only counted.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "core/engine/io.hpp"
#include "core/engine/status.hpp"
#include "servers/node/tracing/trace_buffer.hpp"
#include "servers/node/tracing/trace_log.hpp"

namespace paxledger::node {

class TraceRecorder {
 public:
  TraceRecorder(NodeId self, TraceLog log);

  void expire(Instant now) { buffer_.expire(now); }

  void arrived(NodeId from, const paxos::Message& message);
  void sent(std::span<const paxos::Envelope> envelopes);
  void logged(const engine::Persist& write);
  void durable(Ticket ticket);
  void applied(std::span<const ledger::Block> blocks);
  // Records an event if the role has changed, or the ballot of a leader or a candidate.
  void has_role(engine::Role role, const paxos::Ballot& promised);

  // Returns the answer to the admin action `trace`. Errors: bad_request.
  [[nodiscard]] Result<std::string> answer(std::string_view argument, Instant now);

 private:
  // Returns whether anybody wants the next events, which happen together. If not, it counts them.
  [[nodiscard]] bool begin_events(std::size_t count);
  void record(trace::Event event);
  [[nodiscard]] trace::Event role_event() const;

  TraceLog log_;
  TraceBuffer buffer_;
  Timestamp time_;  // of the events that are being recorded
  engine::Role role_ = engine::Role::follower;
  paxos::Ballot ballot_;  // of a leader or a candidate
};

}  // namespace paxledger::node
