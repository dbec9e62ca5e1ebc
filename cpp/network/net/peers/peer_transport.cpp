#include "network/net/peers/peer_transport.hpp"

#include <algorithm>
#include <utility>

#include "base/try.hpp"
#include "base/watchdog/watchdog.hpp"
#include "network/net/polling/descriptors.hpp"

namespace paxledger::net {

namespace {

// Per connection. Each may have a megabyte or more; the rest waits at the sender.
constexpr int kUnreadPacketsMax = 16;
constexpr Duration kLinkCheckInterval = std::chrono::milliseconds(10);

// The results of forwarded writes then share its packet, which wakes the peer once and not twice.
bool has_little_data(std::span<const paxos::Message> messages) {
  constexpr std::size_t kLittleBytes = std::size_t{64} << 10;
  std::size_t bytes = 0;
  for (const paxos::Message& message : messages) {
    if (wire::lane_of(message) == wire::Lane::data) bytes += wire::payload_bytes(message);
  }
  return bytes > 0 && bytes <= kLittleBytes;
}

DropReason reason_of(Sent outcome) {
  return outcome == Sent::queue_full ? DropReason::queue_full : DropReason::not_connected;
}

// Runs in the thread of one lookup.
Result<std::vector<Address>> resolve_watched(const Address& address) {
  const watchdog::WatchedThread watched("name lookup");
  return resolve(address);
}

}  // namespace

PeerTransport::PeerTransport(Context& context, PeerTransportSettings settings, Listener listener,
                             Alarm connections)
    : context_(&context),
      settings_(std::move(settings)),
      listener_(std::move(listener)),
      connections_(std::move(connections)),
      filter_(settings_.fault_seed) {}

Result<PeerTransport> PeerTransport::open(Context& context, PeerTransportSettings settings) {
  // More descriptors than clients get, so that peers can always connect.
  ASSIGN_OR_RETURN(listener,
                   Listener::open(context, {.endpoint = settings.listen_endpoint,
                                            .keys = settings.keys,
                                            .domain = kPeerDomain,
                                            .bounds = {.messages_received_max = kUnreadPacketsMax},
                                            .first_refused = descriptor_limit() / 8 * 5,
                                            .guard = settings.guard}));
  ASSIGN_OR_RETURN(connections, Alarm::create());
  const std::vector<PeerAddress> peers = settings.peers;
  PeerTransport transport(context, std::move(settings), std::move(listener),
                          std::move(connections));
  RETURN_IF_ERROR(transport.set_peers(peers));
  return transport;
}

Result<void> PeerTransport::set_peers(const std::vector<PeerAddress>& peers) {
  std::erase_if(peers_, [&](const auto& known) {
    return std::find(peers.begin(), peers.end(), known.second.address) == peers.end();
  });
  for (const PeerAddress& peer : peers) {
    if (peers_.contains(peer.node)) continue;
    RETURN_IF_ERROR(connect_peer(peer));
  }
  return {};
}

Result<Dialer> PeerTransport::dial(const PeerAddress& peer) {
  ASSIGN_OR_RETURN(dialer, Dialer::open(*context_, {.endpoint = peer.endpoint,
                                                    .keys = settings_.keys,
                                                    .server_key = peer.key,
                                                    .loopback_only = !settings_.keys,
                                                    .resolver = resolve_watched,
                                                    .guard = settings_.guard}));
  RETURN_IF_ERROR(connections_.watch(dialer.descriptor()));
  return dialer;
}

Result<void> PeerTransport::connect_peer(const PeerAddress& peer) {
  ASSIGN_OR_RETURN(control, dial(peer));
  ASSIGN_OR_RETURN(data, dial(peer));
  peers_.emplace(peer.node, Peer{peer, std::move(control), std::move(data)});
  return {};
}

std::vector<PeerEvent> PeerTransport::maintain_connections() {
  std::vector<PeerEvent> events;
  for (auto& [node, peer] : peers_) {
    while (auto event = peer.control.next_event()) events.push_back({node, std::move(*event)});
    while (const auto event = peer.data.next_event()) {
      if (event->kind != DialEvent::Kind::up) continue;
      peer.outflow = {};
      // Tells the peer which connection this is, before a packet that may take seconds.
      (void)peer.data.send(wire::encode_packet(header_to(node), {}));
    }
  }
  return events;
}

std::vector<BusyLink> PeerTransport::find_busy_links(Instant now) {
  std::vector<BusyLink> busy;
  if (now - links_checked_at_ < kLinkCheckInterval) return busy;
  links_checked_at_ = now;
  for (auto& [node, peer] : peers_) {
    const BusyLink link{node, peer.outflow.sample(peer.data.tcp(), now),
                        peer.inflow && peer.inflow->is_receiving(now)};
    if (link.outflow.sending || link.outflow.stuck || link.receiving) busy.push_back(link);
  }
  return busy;
}

void PeerTransport::send(NodeId to, std::span<const paxos::Message> messages, Instant now) {
  if (!peers_.contains(to)) {
    drops_out_.count(DropReason::not_connected, messages.size());
    return;
  }
  MessageCounts& sent = sent_[to];
  for (const auto& message : messages) ++sent[message.index()];
  // Data first: on a fast link, a heartbeat then seldom overtakes the Accept that it speaks of.
  const bool results_ride = has_little_data(messages);
  pack(to, messages, wire::Lane::data, results_ride, now);
  pack(to, messages, wire::Lane::control, results_ride, now);
  transmit();
}

void PeerTransport::pack(NodeId to, std::span<const paxos::Message> messages, wire::Lane lane,
                         bool results_ride, Instant now) {
  const auto takes_lane = [&](const paxos::Message& message) {
    const bool rides = results_ride && std::holds_alternative<paxos::ForwardReply>(message);
    return (rides ? wire::Lane::data : wire::lane_of(message)) == lane;
  };
  if (std::none_of(messages.begin(), messages.end(), takes_lane)) return;
  using Added = wire::PeerPacketWriter::Added;
  wire::PeerPacketWriter writer(header_to(to));
  const auto finish = [&] {
    traffic_.messages_sent += writer.count();
    filter_.offer({to, writer.finish(), lane}, now, ready_);
  };
  for (const auto& message : messages) {
    if (!takes_lane(message)) continue;
    Added added = writer.add(message);
    if (added == Added::full) {
      finish();
      added = writer.add(message);
    }
    if (added == Added::too_large) drops_out_.count(DropReason::too_large);
  }
  if (!writer.empty()) finish();
}

void PeerTransport::post(std::vector<paxos::Envelope> envelopes) {
  for (paxos::Envelope& envelope : envelopes) {
    outbox_[envelope.to].push_back(std::move(envelope.message));
  }
}

void PeerTransport::flush(Instant now) {
  for (auto& [to, messages] : outbox_) {
    if (messages.empty()) continue;
    send(to, messages, now);
    messages.clear();
  }
  if (next_deadline() <= now) send_due(now);
}

void PeerTransport::send_due(Instant now) {
  filter_.take_due(now, ready_);
  transmit();
}

void PeerTransport::transmit() {
  for (OutgoingPacket& packet : ready_) {
    const std::size_t bytes = packet.data.size();
    const auto found = peers_.find(packet.to);
    if (found == peers_.end()) continue;  // it was removed while the packet was delayed
    Peer& peer = found->second;
    Sent sent = Sent::queue_full;
    if (packet.lane == wire::Lane::control) {
      sent = peer.control.send(std::move(packet.data));
    } else if (peer.queued->bytes() < kQueuedBytesMax) {
      sent = peer.data.send(std::move(packet.data), peer.queued);
      if (sent == Sent::yes) peer.outflow.on_sent(bytes);
    }
    if (sent == Sent::yes) {
      ++traffic_.packets_sent;
      traffic_.bytes_sent += bytes;
    } else {
      drops_out_.count(reason_of(sent));
    }
  }
  ready_.clear();
}

Error PeerTransport::drop(DropReason reason, std::string message) {
  drops_in_.count(reason);
  return Error{ErrorCode::bad_request, "dropped a peer packet, " + std::string(to_string(reason)) +
                                           ": " + std::move(message)};
}

Result<std::optional<wire::PeerPacket>> PeerTransport::receive(Instant now) {
  while (true) {
    switch (listener_.read(reader_)) {
      case FrameReader::Got::nothing:
      case FrameReader::Got::failed:
        return std::optional<wire::PeerPacket>();
      case FrameReader::Got::discarding:
        return Error{ErrorCode::bad_request, "dropping a peer packet of too many frames"};
      case FrameReader::Got::too_many:
        return drop(DropReason::too_many_frames,
                    "more than " + std::to_string(kFramesMax) + " frames");
      case FrameReader::Got::message:
        break;
    }
    // The ROUTER adds the routing id, which is ignored.
    if (reader_.count() != 2) {
      return drop(DropReason::too_many_frames,
                  "expected 1 frame, found " + std::to_string(reader_.count() - 1));
    }
    auto packet = take(reader_.frame(1), now);
    if (packet && !packet->has_value()) continue;  // a greeting, or dropped by an injected fault
    return packet;
  }
}

Result<std::optional<wire::PeerPacket>> PeerTransport::take(const zmq::message_t& frame,
                                                            Instant now) {
  const SharedBytes data = to_shared_bytes(frame);
  const auto preamble = wire::decode_preamble(data);
  if (!preamble) return drop(DropReason::malformed, preamble.error().message);
  if (!wire::is_peer_protocol(preamble->version)) {
    return drop(DropReason::other_version, "protocol version " + std::to_string(preamble->version));
  }
  const wire::PeerHeader& header = preamble->header;
  if (header.cluster != settings_.cluster) {
    return drop(DropReason::other_cluster, "cluster " + std::to_string(header.cluster.value()) +
                                               ", this is a node of " +
                                               std::to_string(settings_.cluster.value()));
  }
  if (header.to != settings_.self) {
    return drop(DropReason::other_recipient, "meant for node " + std::to_string(header.to.value()));
  }
  if (!peers_.contains(header.from)) {
    return drop(DropReason::unknown_sender, "from node " + std::to_string(header.from.value()));
  }
  Peer& peer = peers_.at(header.from);
  if (sender_key(frame) != peer.address.key) {
    return drop(DropReason::unknown_sender, "says that it is from node " +
                                                std::to_string(header.from.value()) +
                                                ", but has another key");
  }
  auto packet = wire::decode_packet(data);
  if (!packet) {
    return drop(DropReason::malformed,
                "from node " + std::to_string(header.from.value()) + ", " + packet.error().message);
  }
  const int connection = zmq_msg_get(frame.handle(), ZMQ_SRCFD);
  if (packet->messages.empty()) {
    peer.inflow.emplace(connection, now);
    return std::optional<wire::PeerPacket>();
  }
  if (peer.inflow) peer.inflow->on_packet(connection, now);
  if (!filter_.accepts_from(header.from)) {
    drops_in_.count(DropReason::fault_injected);
    return std::optional<wire::PeerPacket>();
  }
  ++traffic_.packets_received;
  traffic_.messages_received += packet->messages.size();
  traffic_.bytes_received += data.size();
  return std::optional<wire::PeerPacket>(std::move(*packet));
}

}  // namespace paxledger::net
