// Sends and receives messages of peers (docs/spec/peer-protocol.md).
//
// One bound ROUTER receives, two DEALERs per peer send: one for each wire::Lane. Delivery is best
// effort: packets that cannot be queued are dropped and counted.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>
#include <zmq.hpp>

#include "base/ids.hpp"
#include "base/prng.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "core/paxos/messages.hpp"
#include "network/net/peers/inflow.hpp"
#include "network/net/peers/link_filter.hpp"
#include "network/net/peers/outflow.hpp"
#include "network/net/polling/alarm.hpp"
#include "network/net/polling/polled_socket.hpp"
#include "network/net/sockets/context.hpp"
#include "network/net/sockets/curve.hpp"
#include "network/net/sockets/dialer.hpp"
#include "network/net/sockets/drop_counter.hpp"
#include "network/net/sockets/frames.hpp"
#include "network/net/sockets/listener.hpp"
#include "network/wire/peer/peer_messages.hpp"

namespace paxledger::net {

struct PeerAddress {
  NodeId node;
  std::string endpoint;
  std::string key;  // the node's public key; empty without keys
  bool operator==(const PeerAddress&) const = default;
};

struct PeerTransportSettings {
  ClusterId cluster;
  NodeId self;
  Incarnation incarnation = kFirstIncarnation;
  std::string listen_endpoint;     // without keys on this machine, as are the peers'
  std::vector<PeerAddress> peers;  // without this node itself
  Seed fault_seed;
  std::optional<KeyPair> keys;        // of this node; the connections are encrypted
  std::shared_ptr<LocalGuard> guard;  // without keys: checks the connections in both directions
};

// For an Authenticator: the socket for peers.
inline const std::string kPeerDomain = "peers";

struct PeerTraffic {
  std::uint64_t packets_sent = 0;
  std::uint64_t messages_sent = 0;  // including those that an injected fault drops
  std::uint64_t bytes_sent = 0;
  std::uint64_t packets_received = 0;
  std::uint64_t messages_received = 0;
  std::uint64_t bytes_received = 0;
};

// Messages by type, as in paxos::kMessageNames.
using MessageCounts = std::array<std::uint64_t, std::variant_size_v<paxos::Message>>;

// Something that happened to a connection to a peer.
struct PeerEvent {
  NodeId peer;
  DialEvent event;
};

// Data that is still on its way between this node and a peer.
struct BusyLink {
  NodeId peer;
  Outflow::State outflow;
  bool receiving = false;
};

// One thread owns it. No call blocks, except open().
class PeerTransport {
 public:
  // The most bytes that may wait for one peer: twice the leader's default window.
  static constexpr std::size_t kQueuedBytesMax = std::size_t{32} << 20;

  // Binds and begins to connect. Errors: configuration (not loopback), io (address in use, …).
  static Result<PeerTransport> open(Context& context, PeerTransportSettings settings);

  // Packets say from now on that they are from this incarnation.
  void set_incarnation(Incarnation incarnation) { settings_.incarnation = incarnation; }

  // The same of the position of the log.
  void set_log_position(std::uint64_t position) { log_position_ = position; }

  // Sends the messages of each lane in order, in as few packets as possible. Drops them if the
  // peer is unknown.
  void send(NodeId to, std::span<const paxos::Message> messages, Instant now);

  // Queues messages until flush(), so that those to one peer share packets.
  void post(std::vector<paxos::Envelope> envelopes);
  void flush(Instant now);

  // Sends delayed packets that are due at next_deadline().
  void send_due(Instant now);
  [[nodiscard]] Instant next_deadline() const { return filter_.next_deadline(); }

  // The next packet, or nothing. An Error explains why a packet was dropped; call again after it.
  Result<std::optional<wire::PeerPacket>> receive(Instant now);

  // Makes and mends the connections to the peers. Returns what happened to those for control.
  std::vector<PeerEvent> maintain_connections();
  // Asks the kernel, at most every 10 ms; returns nothing in between.
  std::vector<BusyLink> find_busy_links(Instant now);

  // For a Poller: readable when receive(), and when maintain_connections() is to be called.
  [[nodiscard]] PolledSocket& pollable() { return listener_.socket(); }
  [[nodiscard]] int connections_descriptor() const { return connections_.descriptor(); }

  [[nodiscard]] LinkFilter& faults() { return filter_; }
  [[nodiscard]] const LinkFilter& faults() const { return filter_; }
  [[nodiscard]] const DropCounter& drops_in() const { return drops_in_; }
  // Without drops by injected faults.
  [[nodiscard]] const DropCounter& drops_out() const { return drops_out_; }
  [[nodiscard]] const PeerTraffic& traffic() const { return traffic_; }
  // Sent to each peer, including messages that an injected fault drops.
  [[nodiscard]] const std::map<NodeId, MessageCounts>& messages_sent() const { return sent_; }
  // The actual address, if port 0 was configured.
  [[nodiscard]] std::string endpoint() const { return listener_.endpoint(); }

  // Connects to new peers and to new addresses, and forgets all others. Errors: configuration, io.
  Result<void> set_peers(const std::vector<PeerAddress>& peers);

 private:
  struct Peer {
    PeerAddress address;
    Dialer control;
    Dialer data;
    std::shared_ptr<QueuedBytes> queued = std::make_shared<QueuedBytes>();  // of `data`
    std::optional<Inflow> inflow;  // the peer's own connection for data
    Outflow outflow;
  };

  PeerTransport(Context& context, PeerTransportSettings settings, Listener listener,
                Alarm connections);

  Result<void> connect_peer(const PeerAddress& peer);
  Result<Dialer> dial(const PeerAddress& peer);
  [[nodiscard]] wire::PeerHeader header_to(NodeId peer) const {
    return {settings_.cluster, settings_.self, peer, settings_.incarnation, log_position_};
  }
  void pack(NodeId to, std::span<const paxos::Message> messages, wire::Lane lane, bool results_ride,
            Instant now);
  void transmit();  // everything in ready_
  Result<std::optional<wire::PeerPacket>> take(const zmq::message_t& frame, Instant now);
  Error drop(DropReason reason, std::string message);

  Context* context_;
  PeerTransportSettings settings_;
  std::uint64_t log_position_ = 0;
  Listener listener_;
  FrameReader reader_;
  Alarm connections_;  // watches the dialers of peers_
  std::map<NodeId, Peer> peers_;
  Instant links_checked_at_;
  std::map<NodeId, std::vector<paxos::Message>> outbox_;
  LinkFilter filter_;
  std::vector<OutgoingPacket> ready_;  // scratch, kept for its capacity
  DropCounter drops_in_;
  DropCounter drops_out_;
  PeerTraffic traffic_;
  std::map<NodeId, MessageCounts> sent_;
};

}  // namespace paxledger::net
