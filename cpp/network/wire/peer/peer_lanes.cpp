#include "network/wire/peer/peer_lanes.hpp"

#include <variant>

namespace paxledger::wire {

namespace {

// A promise is a vote, and should not wait behind data. But it must fit into a packet of any link,
// or it could block the heartbeats behind it.
constexpr std::size_t kSmallPromiseBytes = 768;
// Enough for the result of a write. There may be thousands at once.
constexpr std::size_t kSmallResultBytes = 16;

bool carries_data(const paxos::Message& message) {
  if (std::holds_alternative<paxos::Promise>(message)) {
    return payload_bytes(message) > kSmallPromiseBytes;
  }
  if (std::holds_alternative<paxos::ForwardReply>(message)) {
    return payload_bytes(message) > kSmallResultBytes;
  }
  return std::holds_alternative<paxos::Accept>(message) ||
         std::holds_alternative<paxos::Forward>(message) ||
         std::holds_alternative<paxos::ForwardCheck>(message) ||
         std::holds_alternative<paxos::LinkProbe>(message) ||
         std::holds_alternative<paxos::Blocks>(message) ||
         std::holds_alternative<paxos::SnapshotPiece>(message) ||
         std::holds_alternative<paxos::UpkeepMessage>(message);
}

}  // namespace

Lane lane_of(const paxos::Message& message) {
  return carries_data(message) ? Lane::data : Lane::control;
}

std::size_t payload_bytes(const paxos::Message& message) {
  return std::visit(
      [](const auto& m) {
        std::size_t bytes = 0;
        if constexpr (requires { m.accepted; }) {
          for (const auto& item : m.accepted) bytes += item.value.size();
        } else if constexpr (requires { m.blocks; }) {
          for (const auto& block : m.blocks) bytes += block.size();
        } else if constexpr (requires { m.value; }) {
          bytes = m.value.size();
        } else if constexpr (requires { m.command; }) {
          bytes = m.command.size();
        } else if constexpr (requires { m.bytes; }) {
          bytes = m.bytes.size();
        }
        return bytes;
      },
      message);
}

}  // namespace paxledger::wire
