// The encoding of requests and replies of clients (docs/spec/client-protocol.md).
//
//   requests := [version, cluster, [request…]]            request := [kind, id, budget_ms, field…]
//   replies  := [version, cluster, node, [reply…]]        reply   := [kind, id, field…]
//
// A packet is one ZeroMQ frame of msgpack.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "network/wire/client/client_messages.hpp"
#include "network/wire/unpack.hpp"

namespace paxledger::wire {

inline constexpr std::uint64_t kClientProtocolVersion = 2;
inline constexpr std::size_t kClientPacketItemsMax = 1024;  // requests or replies in one packet
// The writer closes a packet at this size; a single item may be larger.
inline constexpr std::size_t kClientPacketBytesGoal = std::size_t{1} << 20;
inline constexpr std::size_t kChainReplyBytesMax = std::size_t{4} << 20;
inline constexpr std::size_t kAdminActionBytesMax = 64;
inline constexpr std::size_t kAdminArgumentBytesMax = std::size_t{64} << 10;
inline constexpr std::size_t kMessageBytesMax =
    1024;  // of ValueReply::message; the rest is truncated

// Accepted by the nodes of any cluster.
inline constexpr ClusterId kAnyCluster{0};

// What both writers share. Their add() returns false if the packet is full: finish() it and add the
// item again.
class PacketWriter {
 public:
  [[nodiscard]] bool empty() const { return count_ == 0; }
  [[nodiscard]] std::size_t count() const { return count_; }
  [[nodiscard]] std::size_t size() const { return packet_.size(); }
  [[nodiscard]] std::string finish();  // and starts the next packet

 protected:
  PacketWriter(ClusterId cluster, std::optional<NodeId> node) : cluster_(cluster), node_(node) {}
  bool make_room(std::size_t items, std::size_t bytes);

  std::string packet_;

 private:
  ClusterId cluster_;
  std::optional<NodeId> node_;
  std::size_t count_at_ = 0;
  std::size_t count_ = 0;
};

// --- client -----------------------------------------------------------------------------------

// Encodes requests for one node. Precondition: every request is within the limits.
struct RequestWriter : PacketWriter {
  explicit RequestWriter(ClusterId cluster) : PacketWriter(cluster, std::nullopt) {}
  [[nodiscard]] bool add(const ClientRequest& request);
};

struct ReplyPacket {
  ClusterId cluster;
  NodeId node;
  std::vector<ClientReply> replies;
};
// Errors: bad_request (malformed, or another version).
[[nodiscard]] Result<ReplyPacket> decode_replies(const SharedBytes& frame);

// --- node -------------------------------------------------------------------------------------

// What is wrong with a packet.
enum class Defect : std::uint8_t { none, malformed, other_version, other_cluster };

// `refusals` are the replies to requests that are malformed, exceed a limit or name another
// cluster. Each has the id of its request, or 0 if that cannot be read.
struct RequestPacket {
  std::vector<ClientRequest> requests;
  std::vector<ValueReply> refusals;
  Defect defect = Defect::none;
  bool names_cluster = false;
};

// A malformed request does not affect the others of its packet. Errors: bad_request, if there is no
// request to answer.
[[nodiscard]] Result<RequestPacket> decode_requests(const SharedBytes& frame, ClusterId own);

// Encodes replies for one connection. Truncates lists at kArrayItemsMax and sets ScanReply::more.
struct ReplyWriter : PacketWriter {
  ReplyWriter(ClusterId cluster, NodeId node) : PacketWriter(cluster, node) {}
  [[nodiscard]] bool add(const ClientReply& reply);
};

// The id of the request or reply.
[[nodiscard]] std::uint64_t id_of(const ClientRequest& request);
[[nodiscard]] std::uint64_t id_of(const ClientReply& reply);

}  // namespace paxledger::wire
