// Encoding: PeerPacketWriter.
#include <type_traits>
#include <utility>
#include <variant>

#include "network/wire/pack.hpp"
#include "network/wire/peer/peer_fields.hpp"
#include "network/wire/peer/peer_messages.hpp"

namespace paxledger::wire {

namespace {

using namespace paxos;  // NOLINT: this file is about that vocabulary

// More than any message has beside its values and lists, and than any item has beside its value.
constexpr std::size_t kFieldBytesMax = 192;
constexpr std::size_t kItemBytesMax = 64;
constexpr std::size_t kMessageBytesLimit = kFrameBytesMax - 2 * kFieldBytesMax;

// How many of the blocks fit into one message.
std::size_t blocks_that_fit(const std::vector<SharedBytes>& blocks) {
  std::size_t bytes = kFieldBytesMax;
  std::size_t count = 0;
  for (const SharedBytes& block : blocks) {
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
          const std::size_t fitting = blocks_that_fit(m.blocks);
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

template <class T>
void put(Packer& out, const T& value) {
  if constexpr (Is<T, std::vector<SharedBytes>>) {
    const std::size_t count = blocks_that_fit(value);
    out.array(count);
    for (std::size_t i = 0; i < count; ++i) put(out, value[i]);
  } else if constexpr (Is<T, std::vector<AcceptedValue>>) {
    out.array(value.size());
    for (const auto& item : value) {
      out.array(kPeerFields(item).kItems);
      put(out, item);
    }
  } else if constexpr (!requires { kPeerFields(value); }) {
    pack(out, value);
  } else {
    const auto its = kPeerFields(value);
    if (its.kKind != 0) {
      out.array(1 + its.kItems);
      out.number(its.kKind);
    }
    std::apply([&out](const auto&... each) { (put(out, each), ...); }, its.all);
  }
}

bool has_tail(const Heartbeat& m) {
  return m.versions != Versions() || m.data_bytes_max != 0 || m.seen != PeerLogPosition() ||
         m.is_watched || m.health;
}

void append_health(std::string& bytes, const Health& health) {
  unsigned flags = 0;
  for (std::size_t bit = 0; bit < kHealthFlags.size(); ++bit) {
    if (health.*kHealthFlags.at(bit)) flags |= 1U << bit;
  }
  bytes += static_cast<char>(flags);
  append_le(bytes, health.stuck_bytes);
}

ForwardReply tail_of(const Heartbeat& m) {
  std::string bytes;
  const auto& [program, allowed, directory, cluster] = m.versions;
  for (const Version each : {program, allowed, directory, cluster}) append_le(bytes, each.value());
  append_le(bytes, m.data_bytes_max);
  append_le(bytes, m.seen.incarnation.value());
  append_le(bytes, m.seen.epoch.value());
  append_le(bytes, m.seen.log_position);
  if (m.is_watched || m.health) bytes += m.is_watched ? '\1' : '\0';
  if (m.health) append_health(bytes, *m.health);
  if (m.health && m.message_bytes_max != 0) append_le(bytes, m.message_bytes_max);
  return {.id = kHeartbeatTailId, .value = SharedBytes(std::move(bytes))};
}

}  // namespace

PeerPacketWriter::PeerPacketWriter(const PeerHeader& header) : header_(header) {
  begin();
}

void PeerPacketWriter::begin() {
  packet_.clear();
  count_ = items_ = 0;
  Packer out(packet_);
  out.array(7);
  out.number(kPeerProtocolVersion);
  out.id(header_.cluster);
  out.id(header_.from);
  out.id(header_.to);
  out.id(header_.incarnation);
  out.number(header_.log_position);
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
