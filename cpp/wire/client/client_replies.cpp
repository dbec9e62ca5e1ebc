// Replies: ReplyWriter and decode_replies.
#include <variant>

#include "wire/client/client_codec.hpp"
#include "wire/client/client_kinds.hpp"
#include "wire/client/client_place.hpp"
#include "wire/pack.hpp"

namespace paxledger::wire {

namespace {

constexpr std::size_t kReplyFixedBytes = 96;  // of a reply, beside its bytes, texts and items
constexpr std::size_t kReplyItemBytes = 32;   // of an item, beside its bytes
constexpr std::size_t kReplyBytesMax = kFrameBytesMax - 1024;
constexpr std::size_t kReplyItemsMax = 16;  // more fields than any reply has

// Released clients refuse further fields, but skip replies that they do not wait for. So a reason
// follows its reply as another one, with the id 0 and this code (docs/decisions/0057).
constexpr ErrorCode kCodeOfReason = ErrorCode::timeout;

// The longest start of a text that fits and does not end within a UTF-8 character.
std::string_view shortened(std::string_view text) {
  if (text.size() <= kMessageBytesMax) return text;
  std::size_t size = kMessageBytesMax;
  while (size > 0 && (static_cast<unsigned char>(text[size]) & 0xc0) == 0x80) --size;
  return text.substr(0, size);
}

std::size_t item_bytes(const kv::ScanItem& item) {
  return kReplyItemBytes + item.key.size() + item.value.size();
}
std::size_t item_bytes(const SharedBytes& block) {
  return kReplyItemBytes + block.size();
}

// How many of the items go into one reply.
template <class Items>
std::size_t fitting(const Items& items) {
  std::size_t count = 0;
  for (std::size_t bytes = kReplyFixedBytes; count < std::min(items.size(), kArrayItemsMax);
       ++count) {
    bytes += item_bytes(items[count]);
    if (bytes > kReplyBytesMax) break;
  }
  return count;
}

void put_item(auto& out, const SharedBytes& bytes) {
  pack(out, bytes);
}
void put_item(auto& out, const kv::ScanItem& m) {
  pack_array(out, m.key, m.value, m.revision);
}
void put_item(auto& out, const kv::PastChange& m) {
  pack_array(out, m.key, m.value.value_or(SharedBytes()), m.revision, m.created, m.version,
             m.height, m.time, m.user, m.lease, m.expired);
}

// For pack().
auto first_of(const auto& items, std::size_t count) {
  return [&items, count](auto& out) {
    out.array(count);
    for (std::size_t i = 0; i < count; ++i) put_item(out, items[i]);
  };
}

void put(auto& out, const ValueReply& m) {
  pack_array(out, ReplyKind::value, m.id, m.code, m.revision, m.height, m.value,
             Text{shortened(m.message)}, m.leader);
}
void put(auto& out, const ScanReply& m) {
  const std::size_t count = fitting(m.items);
  const bool more = m.more || count < m.items.size();
  pack_array(out, ReplyKind::scan, m.id, m.height, more, first_of(m.items, count));
}
void put(auto& out, const ChainReply& m) {
  const std::size_t count = fitting(m.blocks);
  const auto blocks = first_of(m.blocks, count);
  if (!m.outcomes) return pack_array(out, ReplyKind::chain, m.id, m.first, m.head, blocks);
  pack_array(out, ReplyKind::chain_with_outcomes, m.id, m.first, m.head, blocks,
             first_of(*m.outcomes, count));
}
void put(auto& out, const HistoryReply& m) {
  const auto changes = first_of(m.page.changes, m.page.changes.size());
  pack_array(out, ReplyKind::history, m.id, m.height, packed(m.page.next), changes);
}
void put(auto& out, const ChangesReply& m) {
  pack_array(out, ReplyKind::changes, m.id, m.height, m.page.changes, packed(m.page.next));
}

kv::PastPage get_past_page(Unpacker& in) {
  kv::PastPage page{.next = get_place(in)};
  for (std::size_t left = in.array(); left > 0 && !in.failed(); --left) {
    in.array_of(10);
    kv::PastChange& change = page.changes.emplace_back(
        kv::PastChange{in.bytes(), in.bytes(), in.position<Revision>(), in.position<Revision>(),
                       in.number(), in.position<Height>(), Timestamp(in.number()),
                       std::string(in.bytes_view()), in.id<LeaseId>(), in.boolean()});
    if (change.version == 0) change.value.reset();
  }
  return page;
}

kv::ChangePage get_change_page(Unpacker& in) {
  kv::ChangePage page{in.bytes(), get_place(in).value_or(kv::PastPlace())};
  if (page.next.revision == Revision(0)) in.fail("the next place");
  return page;
}

ClientReply get_value(Unpacker& in, std::uint64_t id) {
  ValueReply m;
  m.id = id;
  m.code = static_cast<ErrorCode>(in.number(static_cast<std::uint64_t>(ErrorCode::pruned)));
  m.revision = in.position<Revision>();
  m.height = in.position<Height>();
  m.value = in.bytes();
  m.message = in.text(kMessageBytesMax);
  m.leader = NodeId(in.integer<std::uint32_t>());
  return m;
}
ClientReply get_scan(Unpacker& in, std::uint64_t id) {
  ScanReply m{id, in.position<Height>(), in.boolean()};
  const std::size_t count = in.array();
  m.items.reserve(count);
  for (std::size_t i = 0; i < count && !in.failed(); ++i) {
    in.array_of(3);
    m.items.push_back({in.bytes(), in.bytes(), in.position<Revision>()});
  }
  return m;
}
ClientReply get_chain(Unpacker& in, std::uint64_t id, bool with_outcomes) {
  ChainReply m{id, in.position<Height>(), in.position<Height>()};
  const std::size_t count = in.array();
  m.blocks.reserve(count);
  for (std::size_t i = 0; i < count && !in.failed(); ++i) m.blocks.push_back(in.bytes());
  if (!with_outcomes) return m;
  in.array_of(count);
  m.outcomes.emplace(count);
  for (SharedBytes& outcomes : *m.outcomes) outcomes = in.bytes();
  return m;
}

ClientReply get_reply(Unpacker& in) {
  const std::size_t items = in.array(kReplyItemsMax);
  const auto kind = static_cast<ReplyKind>(in.integer<std::uint8_t>());
  const std::uint64_t id = in.number();
  const auto arity = [&](std::size_t fields) {
    if (items != 2 + fields) in.fail("as many fields as a reply of this kind has");
  };
  if (in.failed()) return ValueReply{};
  switch (kind) {
    case ReplyKind::value:
      arity(6);
      return get_value(in, id);
    case ReplyKind::scan:
      arity(3);
      return get_scan(in, id);
    case ReplyKind::chain:
      arity(3);
      return get_chain(in, id, false);
    case ReplyKind::chain_with_outcomes:
      arity(4);
      return get_chain(in, id, true);
    case ReplyKind::history:
      arity(3);
      return HistoryReply{id, in.position<Height>(), get_past_page(in)};
    case ReplyKind::changes:
      arity(3);
      return ChangesReply{id, in.position<Height>(), get_change_page(in)};
  }
  in.fail("a known kind of reply");
  return ValueReply{};
}

}  // namespace

bool ReplyWriter::add(const ClientReply& reply) {
  SizeBound bound;
  std::visit([&bound](const auto& m) { put(bound, m); }, reply);
  const auto* const value = std::get_if<ValueReply>(&reply);
  const bool has_reason = value != nullptr && value->reason != Reason::none && value->id != 0;
  if (!make_room(has_reason ? 2 : 1, bound.size)) return false;
  Packer out(packet_);
  std::visit([&out](const auto& m) { put(out, m); }, reply);
  if (has_reason)
    put(out, ValueReply{0, kCodeOfReason, Revision(static_cast<std::uint8_t>(value->reason))});
  return true;
}

Result<ReplyPacket> decode_replies(const SharedBytes& frame) {
  ReplyPacket packet;
  Unpacker in(frame);
  const std::size_t items = in.array(kReplyItemsMax);
  const std::uint64_t version = in.number();
  if (!in.failed() && version != kClientProtocolVersion) {
    return Error{ErrorCode::bad_request, "the node answers in protocol version " +
                                             std::to_string(version) + "; expected " +
                                             std::to_string(kClientProtocolVersion)};
  }
  if (items != 4) in.fail("a packet of 4 items");
  packet.cluster = in.id<ClusterId>();
  packet.node = in.id<NodeId>();
  const std::size_t count = in.array(kClientPacketItemsMax);
  packet.replies.reserve(count);
  for (std::size_t i = 0; i < count && !in.failed(); ++i) {
    const auto* const value = std::get_if<ValueReply>(&packet.replies.emplace_back(get_reply(in)));
    if (value == nullptr || value->id != 0 || value->code != kCodeOfReason || i == 0) continue;
    const auto reason = static_cast<Reason>(value->revision.value());
    packet.replies.pop_back();
    if (auto* const failure = std::get_if<ValueReply>(&packet.replies.back()))
      failure->reason = reason;
  }
  in.end();
  if (in.failed()) return in.error();
  return packet;
}

std::uint64_t id_of(const ClientReply& reply) {
  return std::visit([](const auto& m) { return m.id; }, reply);
}

}  // namespace paxledger::wire
