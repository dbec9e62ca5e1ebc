// Messages to and from peers, and input from the connections to them.

#include <utility>

#include "base/logging/log.hpp"
#include "base/os/wall_clock.hpp"
#include "servers/node/clock.hpp"
#include "servers/node/node.hpp"

namespace paxledger::node {

void Node::maintain_connections(engine::Output& out) {
  using Kind = net::DialEvent::Kind;
  for (const auto& [peer, event] : peers_->maintain_connections()) {
    if (event.kind == Kind::closed && !is_reopening()) {
      replica_->step(engine::ConnectionClosed{peer}, now_, out);
    }
    if (event.detail.empty()) continue;
    if (pacers_.dial_errors.allow(now_)) {
      logging::warn("cannot connect to node {}: {}", peer.value(), event.detail);
    }
  }
}

void Node::report_busy_links(engine::Output& out) {
  // `now_` would be too old, because the kernel measures from the present.
  for (const net::BusyLink& link : peers_->find_busy_links(monotonic_now())) {
    const auto& [sending, stuck, backlog_age] = link.outflow;
    replica_->step(engine::LinkBusy{link.peer, sending, link.receiving, stuck, backlog_age}, now_,
                   out);
  }
}

void Node::post(std::vector<paxos::Envelope> envelopes) {
  trace_.sent(envelopes);
  peers_->post(std::move(envelopes));
}

void Node::drain_peers(engine::Output& out) {
  const std::uint64_t bytes_end = peers_->traffic().bytes_received + kBytesPerPoll;
  for (std::size_t packets = 0; packets < kPacketsPerPoll; ++packets) {
    if (peers_->traffic().bytes_received >= bytes_end) return;
    auto packet = peers_->receive(monotonic_now());
    if (!packet.ok()) {
      if (const auto held_back = pacers_.peer_errors.allow(now_)) {
        logging::warn("{} ({} more since the last line)", packet.error().message, *held_back);
      }
      continue;
    }
    if (!packet->has_value()) return;
    if (is_reopening()) continue;
    const Timestamp wall = os::wall_now();
    for (paxos::Message& message : (*packet)->messages) {
      ++counters_.peer_messages_in;
      if (const auto* blocks = std::get_if<paxos::Blocks>(&message)) {
        counters_.catch_up_blocks_received += blocks->blocks.size();
      }
      const wire::PeerHeader& header = (*packet)->header;
      trace_.arrived(header.from, message);
      if (auto* const for_upkeep = std::get_if<paxos::UpkeepMessage>(&message)) {
        if (!is_deleted_) storage_->upkeep().receive(header.from, std::move(*for_upkeep));
        continue;
      }
      const auto* const piece = std::get_if<paxos::SnapshotPiece>(&message);
      if (piece != nullptr && !may_install(header.from, *piece)) continue;
      replica_->step(engine::Received{header.from, std::move(message), header.incarnation,
                                      header.log_position, wall},
                     now_, out);
    }
  }
}

}  // namespace paxledger::node
