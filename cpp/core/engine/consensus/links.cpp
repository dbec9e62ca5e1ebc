#include "core/engine/consensus/links.hpp"

namespace paxledger::engine {

void Links::on_busy(const LinkBusy& busy, Instant now) {
  if (busy.sending) sending_until_[busy.peer] = now + busy_for_;
  if (busy.receiving) receiving_until_[busy.peer] = now + busy_for_;
}

bool Links::is_sending(NodeId to, Instant now) const {
  const auto until = sending_until_.find(to);
  return until != sending_until_.end() && now < until->second;
}

bool Links::is_receiving(NodeId from, Instant now) const {
  const auto until = receiving_until_.find(from);
  return until != receiving_until_.end() && now < until->second;
}

// Nothing for messages that are no answers, or carry no data.
std::optional<Links::Subject> Links::subject_of(const paxos::Message& message) {
  if (const auto* promise = std::get_if<paxos::Promise>(&message)) {
    if (!promise->accepted.empty()) return Subject{promise->ballot, promise->first.value(), 0};
  } else if (const auto* blocks = std::get_if<paxos::Blocks>(&message)) {
    if (!blocks->blocks.empty()) return Subject{{}, blocks->first.value(), 0};
  } else if (const auto* piece = std::get_if<paxos::SnapshotPiece>(&message)) {
    return Subject{{}, piece->height.value(), piece->offset};
  }
  return std::nullopt;
}

bool Links::admit(NodeId to, const paxos::Message& message, Instant now) {
  const auto subject = subject_of(message);
  if (!subject) return true;
  const auto [entry, is_first] = answers_.try_emplace({to, message.index()});
  Answer& last = entry->second;
  const bool is_repeated = !is_first && last.subject == *subject && now - last.sent_at < max_wait_;
  if (is_repeated && is_sending(to, now)) return false;
  last = {*subject, now};
  return true;
}

}  // namespace paxledger::engine
