// The encoding of messages between nodes (docs/spec/peer-protocol.md).
//
//   packet  := [9, cluster, from, to, incarnation, log_position, [message…]]
//   message := [kind, field…]
//
// A packet is one ZeroMQ frame of msgpack.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "core/paxos/messages.hpp"
#include "network/wire/unpack.hpp"

namespace paxledger::wire {

// A node writes kPeerProtocolVersion, which no program below cluster version 5 reads. It also reads
// the numbers from kFirstPeerProtocolVersion on: a node of 0.6.0 writes 4 + the cluster version
// that it has applied, so 5 while it is empty. A packet of protocol 5 has no log_position.
inline constexpr std::uint64_t kFirstPeerProtocolVersion = 5;
inline constexpr std::uint64_t kPeerProtocolVersion = 9;

[[nodiscard]] constexpr bool is_peer_protocol(std::uint64_t version) {
  return version >= kFirstPeerProtocolVersion && version <= kPeerProtocolVersion;
}

inline constexpr std::size_t kPeerPacketMessagesMax = 1024;
// The writer closes a packet at this size; a single message may be larger, up to kFrameBytesMax.
inline constexpr std::size_t kPeerPacketBytesGoal = std::size_t{1} << 20;

struct PeerHeader {
  ClusterId cluster;
  NodeId from;
  NodeId to;
  Incarnation incarnation;         // of `from`
  std::uint64_t log_position = 0;  // of `from` (core/engine/membership/peer_log_positions.hpp)
  bool operator==(const PeerHeader&) const = default;
};

struct PeerPacket {
  PeerHeader header;
  std::vector<paxos::Message> messages;
};

// Encodes messages for one peer.
class PeerPacketWriter {
 public:
  enum class Added : std::uint8_t {
    yes,
    full,       // finish this packet and add the message to the next one
    too_large,  // no packet can carry this message
  };

  explicit PeerPacketWriter(const PeerHeader& header);

  // Truncates `Blocks` at kArrayItemsMax; the receiver requests the rest. Other messages with more
  // items are too_large.
  Added add(const paxos::Message& message);

  [[nodiscard]] bool empty() const { return count_ == 0; }
  [[nodiscard]] std::size_t count() const { return count_; }
  [[nodiscard]] std::size_t size() const { return packet_.size(); }

  // Returns the packet and starts the next one.
  [[nodiscard]] std::string finish();

 private:
  void begin();

  PeerHeader header_;
  std::string packet_;
  std::size_t count_at_ = 0;  // offset of the number of messages
  std::size_t count_ = 0;
  std::size_t items_ = 0;  // on the wire, where a heartbeat may take two
};

// Skips messages that are too large for any packet.
[[nodiscard]] std::vector<std::string> encode_packets(const PeerHeader& header,
                                                      std::span<const paxos::Message> messages);
// Encodes one packet. Precondition: the messages fit into one.
[[nodiscard]] std::string encode_packet(const PeerHeader& header,
                                        std::span<const paxos::Message> messages);

// `header` is empty unless is_peer_protocol(version).
struct PeerPreamble {
  std::uint64_t version = 0;
  PeerHeader header;
};
// Errors: bad_request.
[[nodiscard]] Result<PeerPreamble> decode_preamble(const SharedBytes& frame);

// Large values are slices of the frame. Also checks the order of lists (core/paxos/messages.hpp).
// Errors: bad_request, with the offset.
[[nodiscard]] Result<PeerPacket> decode_packet(const SharedBytes& frame);

}  // namespace paxledger::wire
