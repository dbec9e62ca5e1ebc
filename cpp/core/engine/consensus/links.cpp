#include "core/engine/consensus/links.hpp"

#include <algorithm>
#include <variant>

namespace paxledger::engine {

void Links::on_busy(const LinkBusy& busy, Instant now) {
  Link& link = links_[busy.peer];
  if (busy.receiving) link.receiving_until = now + busy_for_;
  if (busy.stuck) link.stuck_until = now + busy_for_;
  if (!busy.sending) return;
  link.sending_until = now + busy_for_;
  link.stuck_until = now;
  link.backlog_age = busy.backlog_age.value_or(Duration::zero());
  if (!busy.backlog_age || now - link.reported_at < busy_for_) return;
  link.cleared_before = link.reported;
  link.reported = now - *busy.backlog_age;
  link.reported_at = now;
}

Links::Link Links::link_to(NodeId peer) const {
  const auto link = links_.find(peer);
  return link == links_.end() ? Link{} : link->second;
}

bool Links::is_sending(NodeId to, Instant now) const {
  return now < link_to(to).sending_until;
}

bool Links::is_stuck(NodeId to, Instant now) const {
  return now < link_to(to).stuck_until;
}

bool Links::is_receiving(NodeId from, Instant now) const {
  return now < link_to(from).receiving_until;
}

Duration Links::backlog_age(NodeId to, Instant now) const {
  return is_sending(to, now) && !is_stuck(to, now) ? link_to(to).backlog_age : Duration::zero();
}

Instant Links::cleared_before(NodeId to, Instant now) const {
  if (is_stuck(to, now)) return {};
  return is_sending(to, now) ? link_to(to).cleared_before : Instant::never();
}

std::optional<paxos::Envelope> Links::take_fetch_to_repeat(Height own, Instant now) {
  if (!fetch_ || !fetch_->saw_other_data || !is_receiving(fetch_->request.to, now)) {
    return std::nullopt;
  }
  // Each repetition makes the peer read from its disk.
  if (now - fetch_->sent_at < busy_for_ * (2 << fetch_->repeats)) return std::nullopt;
  fetch_->sent_at = now;
  fetch_->repeats = std::min(fetch_->repeats + 1, 3);
  fetch_->saw_other_data = false;
  auto* const blocks = std::get_if<paxos::FetchBlocks>(&fetch_->request.message);
  if (blocks != nullptr && blocks->first <= own) blocks->bytes_max = 0;
  return fetch_->request;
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

bool Links::was_lost(NodeId to, const paxos::Message& message, Instant now) const {
  const auto last = answers_.find({to, message.index()});
  if (last == answers_.end() || last->second.subject != subject_of(message)) return false;
  return now - last->second.sent_at < max_wait_ && !carries(to, last->second.sent_at, now);
}

bool Links::admit(NodeId to, const paxos::Message& message, Instant now) {
  if (std::holds_alternative<paxos::FetchBlocks>(message) ||
      std::holds_alternative<paxos::FetchSnapshot>(message)) {
    fetch_ = Fetch{{to, message}, now};
  }
  const auto subject = subject_of(message);
  if (!subject) return true;
  const auto [entry, is_first] = answers_.try_emplace({to, message.index()});
  Answer& last = entry->second;
  const bool is_repeated = !is_first && last.subject == *subject && now - last.sent_at < max_wait_;
  if (is_repeated && last.sent_at >= cleared_before(to, now)) return false;
  last = {*subject, now};
  return true;
}

}  // namespace paxledger::engine
