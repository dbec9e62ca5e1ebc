// Encoding: PeerPacketWriter.
#include <type_traits>
#include <utility>
#include <variant>

#include "wire/pack.hpp"
#include "wire/peer/peer_kinds.hpp"
#include "wire/peer/peer_messages.hpp"

namespace paxledger::wire {

namespace {

using namespace paxos;  // NOLINT: this file is about that vocabulary

// More than any message has beside its values and lists, and than any item has beside its value.
constexpr std::size_t kFieldBytesMax = 192;
constexpr std::size_t kItemBytesMax = 64;
constexpr std::size_t kMessageBytesLimit = kFrameBytesMax - 2 * kFieldBytesMax;

// How many of the blocks fit into one message.
std::size_t blocks_that_fit(const Blocks& message) {
  std::size_t bytes = kFieldBytesMax;
  std::size_t count = 0;
  for (const SharedBytes& block : message.blocks) {
    bytes += block.size() + kItemBytesMax;
    if (bytes > kMessageBytesLimit || count == kArrayItemsMax) break;
    ++count;
  }
  return count;
}

// An upper bound of the encoded size; SIZE_MAX if the message cannot be encoded at all.
std::size_t size_bound(const Message& message) {
  return std::visit(
      [](const auto& m) -> std::size_t {
        using M = std::decay_t<decltype(m)>;
        std::size_t bound = kFieldBytesMax;
        if constexpr (std::is_same_v<M, Promise>) {
          if (m.accepted.size() > kArrayItemsMax) return SIZE_MAX;
          for (const auto& item : m.accepted) bound += item.value.size() + kItemBytesMax;
        } else if constexpr (std::is_same_v<M, Blocks>) {
          const std::size_t fitting = blocks_that_fit(m);
          if (fitting == 0 && !m.blocks.empty()) return SIZE_MAX;
          for (std::size_t i = 0; i < fitting; ++i) bound += m.blocks[i].size() + kItemBytesMax;
        } else if constexpr (requires { m.value; }) {
          bound += m.value.size();
        } else if constexpr (requires { m.command; }) {
          bound += m.command.size();
        } else if constexpr (requires { m.bytes; }) {
          bound += m.bytes.size();
        }
        return bound;
      },
      message);
}

void begin(Packer& out, PeerKind kind, std::size_t fields) {
  out.array(1 + fields);
  out.number(static_cast<std::uint64_t>(kind));
}
void put(Packer& out, const Ballot& ballot) {
  out.id(ballot.epoch);
  out.id(ballot.round);
  out.id(ballot.node);
}
void put(Packer& out, const Head& head) {
  out.id(head.height);
  out.digest(head.hash);
}

void put(Packer& out, const Heartbeat& m) {
  begin(out, PeerKind::heartbeat, 14);
  put(out, m.promised);
  out.boolean(m.leading);
  out.boolean(m.hears_leader);
  out.id(m.leader);
  out.boolean(m.non_voting);
  put(out, m.head);
  out.id(m.confirmed);
  out.boolean(m.repairing);
  out.boolean(m.disputed);
  out.boolean(m.disk_full);
  out.id(m.snapshot);
}
bool has_tail(const Heartbeat& m) {
  return m.versions != Versions() || m.data_bytes_max != 0 || m.seen != Sighting() || m.is_watched;
}

ForwardReply tail_of(const Heartbeat& m) {
  std::string bytes;
  const auto& [program, allowed, directory, cluster] = m.versions;
  for (const Version each : {program, allowed, directory, cluster}) append_le(bytes, each.value());
  append_le(bytes, m.data_bytes_max);
  append_le(bytes, m.seen.incarnation.value());
  append_le(bytes, m.seen.epoch.value());
  append_le(bytes, m.seen.log_position);
  if (m.is_watched) bytes += '\1';
  return {.id = kHeartbeatTailId, .value = SharedBytes(std::move(bytes))};
}

void put(Packer& out, const PreVote& m) {
  begin(out, PeerKind::pre_vote, 3);
  put(out, m.ballot);
}
void put(Packer& out, const PreVoteReply& m) {
  begin(out, PeerKind::pre_vote_reply, 7);
  put(out, m.ballot);
  out.boolean(m.granted);
  put(out, m.promised);
}
void put(Packer& out, const Prepare& m) {
  begin(out, PeerKind::prepare, 4);
  put(out, m.ballot);
  out.id(m.first);
}
void put(Packer& out, const Promise& m) {
  begin(out, PeerKind::promise, 8);
  put(out, m.ballot);
  out.id(m.first);
  out.id(m.through);
  out.boolean(m.complete);
  out.id(m.applied);
  out.array(m.accepted.size());
  for (const auto& item : m.accepted) {
    out.array(5);
    out.id(item.slot);
    put(out, item.ballot);
    out.bytes(item.value.view());
  }
}
void put(Packer& out, const Accept& m) {
  begin(out, PeerKind::accept, 6);
  put(out, m.ballot);
  out.id(m.slot);
  out.bytes(m.value.view());
  out.id(m.applied);
}
void put(Packer& out, const Accepted& m) {
  begin(out, PeerKind::accepted, 4);
  put(out, m.ballot);
  out.id(m.slot);
}
void put(Packer& out, const Nack& m) {
  begin(out, PeerKind::nack, 3);
  put(out, m.promised);
}
void put(Packer& out, const Forward& m) {
  begin(out, PeerKind::forward, 3);
  out.number(m.id);
  out.number(m.budget_ms);
  out.bytes(m.command.view());
}
void put(Packer& out, const ForwardReply& m) {
  begin(out, PeerKind::forward_reply, 4);
  out.number(m.id);
  out.number(static_cast<std::uint64_t>(m.code));
  out.id(m.revision);
  out.bytes(m.value.view());
}
void put(Packer& out, const ReadIndexRequest& m) {
  begin(out, PeerKind::read_index_request, 1);
  out.number(m.id);
}
void put(Packer& out, const ReadIndexReply& m) {
  begin(out, PeerKind::read_index_reply, 3);
  out.number(m.id);
  out.boolean(m.confirmed);
  out.id(m.index);
}
void put(Packer& out, const ReadProbe& m) {
  begin(out, PeerKind::read_probe, 4);
  put(out, m.ballot);
  out.number(m.probe);
}
void put(Packer& out, const ReadProbeAck& m) {
  begin(out, PeerKind::read_probe_ack, 4);
  put(out, m.ballot);
  out.number(m.probe);
}
void put(Packer& out, const FetchBlocks& m) {
  begin(out, PeerKind::fetch_blocks, 2);
  out.id(m.first);
  out.number(m.bytes_max);
}
void put(Packer& out, const Blocks& m) {
  begin(out, PeerKind::blocks, 5);
  out.id(m.first);
  const std::size_t count = blocks_that_fit(m);
  out.array(count);
  for (std::size_t i = 0; i < count; ++i) out.bytes(m.blocks[i].view());
  put(out, m.head);
  out.boolean(m.disputed);
}

void put(Packer& out, const TakeOver& m) {
  begin(out, PeerKind::take_over, 3);
  put(out, m.ballot);
}

void put(Packer& out, const CheckpointWanted& m) {
  begin(out, PeerKind::checkpoint_wanted, 1);
  out.id(m.at_least);
}

void put(Packer& out, const CheckpointVote& m) {
  begin(out, PeerKind::checkpoint_vote, 1);
  out.bytes(m.value.view());
}

void put(Packer& out, const FetchSnapshot& m) {
  begin(out, PeerKind::fetch_snapshot, 2);
  out.id(m.height);
  out.number(m.offset);
}

void put(Packer& out, const SnapshotPiece& m) {
  begin(out, PeerKind::snapshot_piece, 4);
  out.id(m.height);
  out.number(m.offset);
  out.bytes(m.bytes.view());
  out.boolean(m.last);
}

}  // namespace

PeerPacketWriter::PeerPacketWriter(const PeerHeader& header) : header_(header) {
  begin();
}

void PeerPacketWriter::begin() {
  packet_.clear();
  count_ = items_ = 0;
  Packer out(packet_);
  const bool has_position = header_.protocol > kFirstPeerProtocolVersion;
  out.array(has_position ? 7 : 6);
  out.number(header_.protocol);
  out.id(header_.cluster);
  out.id(header_.from);
  out.id(header_.to);
  out.id(header_.incarnation);
  if (has_position) out.number(header_.log_position);
  count_at_ = begin_counted_array(packet_);
}

PeerPacketWriter::Added PeerPacketWriter::add(const paxos::Message& message) {
  const std::size_t bound = size_bound(message);
  if (bound > kMessageBytesLimit) return Added::too_large;
  const bool past_goal = packet_.size() + bound > kPeerPacketBytesGoal;
  const auto* const heartbeat = std::get_if<Heartbeat>(&message);
  const std::size_t items = heartbeat != nullptr && has_tail(*heartbeat) ? 2 : 1;
  if (!empty() && (past_goal || items_ + items > kPeerPacketMessagesMax)) return Added::full;
  packet_.reserve(packet_.size() + bound);
  Packer out(packet_);
  std::visit([&out](const auto& m) { put(out, m); }, message);
  if (items == 2) put(out, tail_of(*heartbeat));
  items_ += items;
  ++count_;
  return Added::yes;
}

std::string PeerPacketWriter::finish() {
  end_counted_array(packet_, count_at_, items_);
  std::string packet = std::move(packet_);
  begin();
  return packet;
}

std::vector<std::string> encode_packets(const PeerHeader& header,
                                        std::span<const paxos::Message> messages) {
  std::vector<std::string> packets;
  PeerPacketWriter writer(header);
  for (const auto& message : messages) {
    if (writer.add(message) == PeerPacketWriter::Added::full) {
      packets.push_back(writer.finish());
      static_cast<void>(writer.add(message));
    }
  }
  if (!writer.empty()) packets.push_back(writer.finish());
  return packets;
}

std::string encode_packet(const PeerHeader& header, std::span<const paxos::Message> messages) {
  PeerPacketWriter writer(header);
  for (const auto& message : messages) {
    invariant(writer.add(message) == PeerPacketWriter::Added::yes,
              "the messages given to encode_packet fit into one packet");
  }
  return writer.finish();
}

}  // namespace paxledger::wire
