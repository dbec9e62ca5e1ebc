// Decoding: decode_preamble and decode_packet.
#include <utility>

#include "base/byte_reader.hpp"
#include "wire/peer/peer_kinds.hpp"
#include "wire/peer/peer_messages.hpp"

namespace paxledger::wire {

namespace {

using namespace paxos;  // NOLINT: this file is about that vocabulary

Ballot get_ballot(Unpacker& in) {
  Ballot ballot;
  ballot.epoch = in.id<Epoch>();
  ballot.round = in.position<Round>();
  ballot.node = in.id<NodeId>();
  return ballot;
}
Head get_head(Unpacker& in) {
  Head head;
  head.height = in.position<Height>();
  head.hash = in.digest();
  return head;
}

Heartbeat get_heartbeat(Unpacker& in) {
  Heartbeat m;
  m.promised = get_ballot(in);
  m.leading = in.boolean();
  m.hears_leader = in.boolean();
  m.leader = in.id<NodeId>();
  m.non_voting = in.boolean();
  m.head = get_head(in);
  m.confirmed = in.position<Height>();
  m.repairing = in.boolean();
  m.disputed = in.boolean();
  m.disk_full = in.boolean();
  m.snapshot = in.position<Height>();
  return m;
}
// Later programs may append fields.
bool add_tail(Heartbeat& m, std::string_view bytes) {
  ByteReader in(bytes);
  m.versions = {in.id<Version>(), in.id<Version>(), in.id<Version>(), in.id<Version>()};
  m.data_bytes_max = in.number<std::uint64_t>();
  m.seen = {in.id<Incarnation>(), in.id<Epoch>(), in.number<std::uint64_t>()};
  m.is_watched = !in.empty() && in.number<std::uint8_t>() != 0;
  return !in.failed();
}

PreVoteReply get_pre_vote_reply(Unpacker& in) {
  PreVoteReply m;
  m.ballot = get_ballot(in);
  m.granted = in.boolean();
  m.promised = get_ballot(in);
  return m;
}
Prepare get_prepare(Unpacker& in) {
  Prepare m;
  m.ballot = get_ballot(in);
  m.first = in.position<Slot>();
  return m;
}
Promise get_promise(Unpacker& in) {
  Promise m;
  m.ballot = get_ballot(in);
  m.first = in.position<Slot>();
  m.through = in.position<Slot>();
  m.complete = in.boolean();
  m.applied = in.position<Slot>();
  const std::size_t count = in.array();
  m.accepted.reserve(count);
  for (std::size_t i = 0; i < count && !in.failed(); ++i) {
    in.array_of(5);
    AcceptedValue item;
    item.slot = in.position<Slot>();
    item.ballot = get_ballot(in);
    item.value = in.bytes();
    const bool rises = m.accepted.empty() || m.accepted.back().slot < item.slot;
    if (!rises || item.slot < m.first || item.slot > m.through) {
      in.fail("accepted values in slot order, within the slots that the promise covers");
    }
    m.accepted.push_back(std::move(item));
  }
  return m;
}
Accept get_accept(Unpacker& in) {
  Accept m;
  m.ballot = get_ballot(in);
  m.slot = in.position<Slot>();
  m.value = in.bytes();
  m.applied = in.position<Slot>();
  return m;
}
Accepted get_accepted(Unpacker& in) {
  Accepted m;
  m.ballot = get_ballot(in);
  m.slot = in.position<Slot>();
  return m;
}
Forward get_forward(Unpacker& in) {
  Forward m;
  m.id = in.number();
  m.budget_ms = in.integer<std::uint32_t>();
  m.command = in.bytes();
  return m;
}
ForwardReply get_forward_reply(Unpacker& in) {
  ForwardReply m;
  m.id = in.number();
  m.code = static_cast<ErrorCode>(in.number(static_cast<std::uint64_t>(ErrorCode::pruned)));
  m.revision = in.position<Revision>();
  m.value = in.bytes();
  return m;
}
ReadIndexRequest get_read_index_request(Unpacker& in) {
  ReadIndexRequest m;
  m.id = in.number();
  return m;
}
ReadIndexReply get_read_index_reply(Unpacker& in) {
  ReadIndexReply m;
  m.id = in.number();
  m.confirmed = in.boolean();
  m.index = in.position<Slot>();
  return m;
}
ReadProbe get_read_probe(Unpacker& in) {
  ReadProbe m;
  m.ballot = get_ballot(in);
  m.probe = in.number();
  return m;
}
ReadProbeAck get_read_probe_ack(Unpacker& in) {
  ReadProbeAck m;
  m.ballot = get_ballot(in);
  m.probe = in.number();
  return m;
}
FetchBlocks get_fetch_blocks(Unpacker& in) {
  FetchBlocks m;
  m.first = in.position<Height>();
  m.bytes_max = in.integer<std::uint32_t>();
  return m;
}
Blocks get_blocks(Unpacker& in) {
  Blocks m;
  m.first = in.position<Height>();
  const std::size_t count = in.array();
  m.blocks.reserve(count);
  for (std::size_t i = 0; i < count && !in.failed(); ++i) m.blocks.push_back(in.bytes());
  m.head = get_head(in);
  m.disputed = in.boolean();
  return m;
}
// The array head and the kind have been read; `items` counts the kind too.
Message get_fields(Unpacker& in, PeerKind kind, std::size_t items) {
  const auto arity = [&](std::size_t fields) {
    if (items != 1 + fields) in.fail("as many fields as a message of this kind has");
  };
  switch (kind) {
    case PeerKind::heartbeat:
      return arity(14), get_heartbeat(in);
    case PeerKind::pre_vote:
      return arity(3), PreVote{get_ballot(in)};
    case PeerKind::pre_vote_reply:
      return arity(7), get_pre_vote_reply(in);
    case PeerKind::prepare:
      return arity(4), get_prepare(in);
    case PeerKind::promise:
      return arity(8), get_promise(in);
    case PeerKind::accept:
      return arity(6), get_accept(in);
    case PeerKind::accepted:
      return arity(4), get_accepted(in);
    case PeerKind::nack:
      return arity(3), Nack{get_ballot(in)};
    case PeerKind::forward:
      return arity(3), get_forward(in);
    case PeerKind::forward_reply:
      return arity(4), get_forward_reply(in);
    case PeerKind::read_index_request:
      return arity(1), get_read_index_request(in);
    case PeerKind::read_index_reply:
      return arity(3), get_read_index_reply(in);
    case PeerKind::read_probe:
      return arity(4), get_read_probe(in);
    case PeerKind::read_probe_ack:
      return arity(4), get_read_probe_ack(in);
    case PeerKind::fetch_blocks:
      return arity(2), get_fetch_blocks(in);
    case PeerKind::blocks:
      return arity(5), get_blocks(in);
    case PeerKind::take_over:
      return arity(3), TakeOver{get_ballot(in)};
    case PeerKind::checkpoint_wanted:
      return arity(1), CheckpointWanted{in.position<Height>()};
    case PeerKind::checkpoint_vote:
      return arity(1), CheckpointVote{in.bytes()};
    case PeerKind::fetch_snapshot:
      return arity(2), FetchSnapshot{in.position<Height>(), in.number()};
    case PeerKind::snapshot_piece:
      return arity(4), SnapshotPiece{in.position<Height>(), in.number(), in.bytes(), in.boolean()};
  }
  in.fail("a known kind of message");
  return Heartbeat{};
}

Message get_message(Unpacker& in) {
  const std::size_t items = in.array(16);
  const auto kind = static_cast<PeerKind>(in.integer<std::uint8_t>());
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
  preamble.header.protocol = preamble.version;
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
