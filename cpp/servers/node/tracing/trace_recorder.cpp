#include "servers/node/tracing/trace_recorder.hpp"

#include <utility>

#include "base/logging/log.hpp"
#include "base/os/wall_clock.hpp"
#include "base/try.hpp"
#include "core/trace/page.hpp"
#include "servers/node/clock.hpp"

namespace paxledger::node {

using trace::EventKind;

TraceRecorder::TraceRecorder(NodeId self, TraceLog log)
    : log_(log), buffer_(self, monotonic_now(), os::wall_now()) {}

bool TraceRecorder::begin_events(std::size_t count) {
  if (count == 0) return false;
  if (log_ == TraceLog::nothing && !buffer_.is_keeping()) {
    buffer_.skip(count);
    return false;
  }
  time_ = os::wall_now();
  return true;
}

void TraceRecorder::record(trace::Event event) {
  event.time = time_;
  const TraceLog needed =
      event.is_heartbeat ? TraceLog::with_heartbeats : TraceLog::without_heartbeats;
  if (log_ >= needed && !event.is_of_disk()) {
    logging::write(logging::Level::trace, trace::line_of(event));
  }
  buffer_.add(std::move(event));
}

void TraceRecorder::arrived(NodeId from, const paxos::Message& message) {
  if (begin_events(1)) record(trace::event_of(EventKind::arrived, from, message));
}

void TraceRecorder::sent(std::span<const paxos::Envelope> envelopes) {
  if (!begin_events(envelopes.size())) return;
  for (const auto& [to, message] : envelopes) {
    record(trace::event_of(EventKind::message, to, message));
  }
}

void TraceRecorder::logged(const engine::Persist& write) {
  if (!begin_events(write.records.size())) return;
  for (const paxos::DurableRecord& each : write.records) {
    record({.kind = EventKind::log,
            .id = write.ticket.value(),
            .name = trace::name_of(each),
            .summary = trace::summarize(each)});
  }
}

void TraceRecorder::durable(Ticket ticket) {
  if (begin_events(1)) record({.kind = EventKind::durable, .id = ticket.value()});
}

void TraceRecorder::applied(std::span<const ledger::Block> blocks) {
  if (!begin_events(blocks.size())) return;
  for (const ledger::Block& block : blocks) {
    record({.kind = EventKind::block, .summary = trace::summarize(block)});
  }
}

void TraceRecorder::has_role(engine::Role role, const paxos::Ballot& promised) {
  const paxos::Ballot ballot = role == engine::Role::follower ? paxos::Ballot() : promised;
  if (role == role_ && ballot == ballot_) return;
  role_ = role;
  ballot_ = ballot;
  if (begin_events(1)) record(role_event());
}

trace::Event TraceRecorder::role_event() const {
  return {.kind = EventKind::role,
          .name = std::string(to_string(role_)),
          .summary = {.ballot = ballot_}};
}

Result<std::string> TraceRecorder::answer(std::string_view argument, Instant now) {
  ASSIGN_OR_RETURN(query, trace::parse_query(argument));
  trace::Page page = buffer_.read(query, now, os::wall_now());
  // A reader that begins in the middle has missed the last change of the role.
  if (query.cursor.started != page.cursor.started && page.events.empty()) {
    page.events.push_back(role_event());
    page.events.back().time = page.now;
  }
  return trace::encode_page(page);
}

}  // namespace paxledger::node
