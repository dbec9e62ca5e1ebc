// Injects faults into the links between this node and its peers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "base/prng.hpp"
#include "base/time.hpp"
#include "network/net/sockets/drop_counter.hpp"
#include "network/wire/peer/peer_lanes.hpp"

namespace paxledger::net {

// Faults of the link to one peer. Probabilities are parts per million of packets.
struct LinkFault {
  bool blocked = false;           // drops packets to the peer
  bool blocked_incoming = false;  // drops packets from the peer
  std::uint32_t drop_ppm = 0;
  std::uint32_t duplicate_ppm = 0;
  std::uint32_t reorder_ppm = 0;  // delayed so that later packets overtake it
  Duration delay{0};
  Duration jitter{0};  // added to delay, uniformly distributed; keeps the order
  // A packet of more than `above_bytes` is also dropped with this probability, as by a wrong MTU.
  std::uint32_t drop_large_ppm = 0;
  std::size_t above_bytes = 0;

  bool operator==(const LinkFault&) const = default;
  [[nodiscard]] bool is_none() const { return *this == LinkFault{}; }
};

// 0.25 → 250,000; clamped to [0, 1].
[[nodiscard]] std::uint32_t parts_per_million(double probability);

struct OutgoingPacket {
  NodeId to;
  std::string data;
  wire::Lane lane = wire::Lane::control;
};

// Each outgoing packet leaves now, later, twice or never.
//
// Deterministic: equal seeds, faults, packets and instants give equal outcomes. Not thread-safe.
// Invariants:
//  1. At most kDelayedPacketsMax packets and kDelayedBytesMax bytes are delayed; more are dropped
//     and counted.
//  2. Packets to one peer stay in order, unless `reorder_ppm` applies or the fault changes.
//  3. Without a fault or a distance, a packet leaves at once and uses no random number.
class LinkFilter {
 public:
  static constexpr std::size_t kDelayedPacketsMax = 16'384;
  static constexpr std::size_t kDelayedBytesMax = std::size_t{64} << 20;

  explicit LinkFilter(Seed seed) : prng_(seed) {}

  // Replaces the fault of the link to `peer`; an empty one clears it. Delayed packets keep their
  // time, unless the peer is blocked now.
  void set(NodeId peer, const LinkFault& fault);
  void clear();
  // Delays all packets to these peers. A distance is no fault: it adds to one, and clear() keeps
  // it.
  void set_distances(std::map<NodeId, Duration> distances) { distances_ = std::move(distances); }
  [[nodiscard]] const std::map<NodeId, LinkFault>& faults() const { return faults_; }

  // Appends to `ready` what may leave now.
  void offer(OutgoingPacket packet, Instant now, std::vector<OutgoingPacket>& ready);
  // Appends packets that are due, in order.
  void take_due(Instant now, std::vector<OutgoingPacket>& ready);
  // When the next packet is due; Instant::never() if there is none.
  [[nodiscard]] Instant next_deadline() const;

  [[nodiscard]] bool accepts_from(NodeId peer) const;

  [[nodiscard]] std::size_t delayed_packets() const { return delayed_.size(); }
  [[nodiscard]] std::size_t delayed_bytes() const { return delayed_bytes_; }
  [[nodiscard]] const DropCounter& drops() const { return drops_; }

 private:
  bool happens(std::uint32_t ppm);
  Duration up_to(Duration most);
  void hold(OutgoingPacket packet, Instant due);

  Prng prng_;
  std::map<NodeId, LinkFault> faults_;
  std::map<NodeId, Duration> distances_;
  std::map<NodeId, Instant> last_due_;  // of the packets held in order
  std::multimap<Instant, OutgoingPacket> delayed_;
  std::size_t delayed_bytes_ = 0;
  DropCounter drops_;
};

}  // namespace paxledger::net
