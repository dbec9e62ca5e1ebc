// Decoding: decode_preamble and decode_packet.
#include <utility>

#include "base/byte_reader.hpp"
#include "network/wire/peer/peer_fields.hpp"
#include "network/wire/peer/peer_messages.hpp"

namespace paxledger::wire {

namespace {

using namespace paxos;  // NOLINT: this file is about that vocabulary

template <class T>
void get_field(Unpacker& in, T& value) {
  if constexpr (Is<T, bool>) {
    value = in.boolean();
  } else if constexpr (std::is_integral_v<T>) {
    value = in.integer<T>();
  } else if constexpr (Is<T, ErrorCode>) {
    value = static_cast<T>(in.number(static_cast<std::uint64_t>(ErrorCode::pruned)));
  } else if constexpr (Is<T, SharedBytes>) {
    value = in.bytes();
  } else if constexpr (Is<T, Digest>) {
    value = in.digest();
  } else if constexpr (Is<T, Epoch, NodeId>) {
    value = in.id<T>();
  } else if constexpr (Is<T, Round, Slot, Height, Revision>) {
    value = in.position<T>();
  } else if constexpr (Is<T, std::vector<SharedBytes>, std::vector<AcceptedValue>>) {
    const std::size_t count = in.array();
    value.reserve(count);
    while (value.size() < count && !in.failed()) get_field(in, value.emplace_back());
  } else {
    const auto its = kPeerFields(value);
    if (Is<T, AcceptedValue>) in.array_of(its.kItems);
    std::apply([&in](auto&... each) { (get_field(in, each), ...); }, its.all);
  }
}

Health get_health(ByteReader& in) {
  Health health;
  const unsigned flags = in.number<std::uint8_t>();
  for (std::size_t bit = 0; bit < kHealthFlags.size(); ++bit) {
    health.*kHealthFlags.at(bit) = (flags & (1U << bit)) != 0;
  }
  health.stuck_bytes = in.number<std::uint32_t>();
  return health;
}

// Later programs may append fields.
bool add_tail(Heartbeat& m, std::string_view bytes) {
  ByteReader in(bytes);
  m.versions = {in.id<Version>(), in.id<Version>(), in.id<Version>(), in.id<Version>()};
  m.data_bytes_max = in.number<std::uint64_t>();
  m.seen = {in.id<Incarnation>(), in.id<Epoch>(), in.number<std::uint64_t>()};
  m.is_watched = !in.empty() && in.number<std::uint8_t>() != 0;
  if (!in.empty()) m.health = get_health(in);
  if (!in.empty()) m.message_bytes_max = in.number<std::uint64_t>();
  return !in.failed();
}

void check_slots(Unpacker& in, const Promise& promise) {
  Slot lowest = promise.first;
  for (const AcceptedValue& item : promise.accepted) {
    if (item.slot < lowest || item.slot > promise.through) {
      in.fail("accepted values in slot order, within the slots that the promise covers");
    }
    lowest = item.slot.next();
  }
}

// The array head and the kind have been read; `items` counts the kind too.
template <std::size_t index = 0>
Message get_fields(Unpacker& in, std::uint8_t kind, std::size_t items) {
  if constexpr (index < std::variant_size_v<Message>) {
    using M = std::variant_alternative_t<index, Message>;
    using Its = decltype(kPeerFields(std::declval<M&>()));
    if (kind != Its::kKind) return get_fields<index + 1>(in, kind, items);
    if (items != 1 + Its::kItems) in.fail("as many fields as a message of this kind has");
    M message;
    get_field(in, message);
    if constexpr (Is<M, Promise>) check_slots(in, message);
    return message;
  }
  in.fail("a known kind of message");
  return Heartbeat{};
}

Message get_message(Unpacker& in) {
  const std::size_t items = in.array(16);
  const auto kind = in.integer<std::uint8_t>();
  if (in.failed()) return Heartbeat{};
  return get_fields(in, kind, items);
}

// Reads up to the messages, or only the version if it is not ours.
PeerPreamble get_preamble(Unpacker& in) {
  PeerPreamble preamble;
  const std::size_t items = in.array(16);
  preamble.version = in.number();
  if (in.failed() || !is_peer_protocol(preamble.version)) return preamble;
  const bool has_position = preamble.version > kFirstPeerProtocolVersion;
  if (items != (has_position ? 7 : 6)) in.fail("as many items as a packet of this version has");
  preamble.header.cluster = in.id<ClusterId>();
  preamble.header.from = in.id<NodeId>();
  preamble.header.to = in.id<NodeId>();
  preamble.header.incarnation = in.id<Incarnation>();
  if (has_position) preamble.header.log_position = in.number();
  return preamble;
}

}  // namespace

Result<PeerPreamble> decode_preamble(const SharedBytes& frame) {
  Unpacker in(frame);
  PeerPreamble preamble = get_preamble(in);
  if (in.failed()) return in.error();
  return preamble;
}

Result<PeerPacket> decode_packet(const SharedBytes& frame) {
  Unpacker in(frame);
  const PeerPreamble preamble = get_preamble(in);
  if (!in.failed() && !is_peer_protocol(preamble.version)) in.fail("our protocol version");
  const std::size_t count = in.array(kPeerPacketMessagesMax);
  PeerPacket packet{preamble.header, {}};
  packet.messages.reserve(count);
  for (std::size_t i = 0; i < count && !in.failed(); ++i) {
    Message message = get_message(in);
    const auto* const tail = std::get_if<ForwardReply>(&message);
    auto* const heartbeat =
        packet.messages.empty() ? nullptr : std::get_if<Heartbeat>(&packet.messages.back());
    if (heartbeat == nullptr || tail == nullptr || tail->id != kHeartbeatTailId) {
      packet.messages.push_back(std::move(message));
    } else if (!add_tail(*heartbeat, tail->value.view())) {
      in.fail("all fields of a heartbeat");
    }
  }
  in.end();
  if (in.failed()) return in.error();
  return packet;
}

}  // namespace paxledger::wire
