#include "core/trace/event.hpp"

#include <algorithm>
#include <variant>

namespace paxledger::trace {
namespace {

constexpr std::size_t kNameColumns = 8;  // as "Accepted"
constexpr const char* kNoArrow = "     ";

std::uint64_t id_of(const paxos::Message& message) {
  const auto ask = [](const auto& body) -> std::uint64_t {
    if constexpr (requires { body.id; }) return body.id;
    if constexpr (requires { body.probe; }) return body.probe;
    if constexpr (requires { body.offset; }) return body.offset;
    return 0;
  };
  return std::visit(ask, message);
}

// The upkeep asks the peers again and again which blocks they hold.
bool is_heartbeat(const paxos::Message& message) {
  return std::holds_alternative<paxos::Heartbeat>(message) ||
         std::holds_alternative<paxos::UpkeepMessage>(message);
}

std::string ballot_and_slot(const paxos::Ballot& ballot, Slot slot) {
  std::string text;
  if (!ballot.is_none()) text += "  ballot " + to_string(ballot);
  if (slot != Slot(0)) text += "  slot " + std::to_string(slot.value());
  return text;
}

std::string details_of(const Summary& summary) {
  std::string text = ballot_and_slot(summary.ballot, summary.slot);
  if (!summary.commands.empty()) text += "  " + summary.commands;
  for (const Reported& each : summary.reported) {
    text += "  reports (slot " + std::to_string(each.slot.value()) + ", ballot " +
            to_string(each.ballot) + ": " + each.commands + ")";
  }
  return summary.note.empty() ? text : text + "  " + summary.note;
}

std::string message_line(const Event& event) {
  const std::string details = details_of(event.summary);
  std::string name = event.name;
  if (!details.empty()) name.resize(std::max(name.size(), kNameColumns), ' ');
  const char* const arrow = event.kind == EventKind::arrived ? "← " : "→ ";
  return arrow + std::to_string(event.peer.value()) + "  " + name + details;
}

}  // namespace

std::size_t Event::bytes() const {
  std::size_t total = sizeof(Event) + name.size() + summary.commands.size() + summary.note.size();
  for (const Reported& each : summary.reported) total += sizeof(each) + each.commands.size();
  return total;
}

Event event_of(EventKind kind, NodeId peer, const paxos::Message& message) {
  return {.kind = kind,
          .peer = peer,
          .id = id_of(message),
          .name = paxos::name_of(message),
          .summary = summarize(message),
          .is_heartbeat = is_heartbeat(message)};
}

std::string line_of(const Event& event) {
  const Summary& summary = event.summary;
  const std::string start = kNoArrow;
  switch (event.kind) {
    case EventKind::message:
    case EventKind::arrived:
      return message_line(event);
    case EventKind::block:
      return start + "applies block " + std::to_string(summary.slot.value()) + "  " +
             summary.commands;
    case EventKind::log:
      return start + "writes " + event.name + details_of(summary);
    case EventKind::durable:
      return start + "has synced its log";
    case EventKind::role:
      return start + "is " + event.name + details_of(summary);
    default:
      return start + summary.note;
  }
}

}  // namespace paxledger::trace
