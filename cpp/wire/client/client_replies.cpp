// Replies: ReplyWriter and decode_replies.
#include <utility>
#include <variant>

#include "wire/client/client_codec.hpp"
#include "wire/client/client_history.hpp"
#include "wire/client/client_kinds.hpp"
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

// How many of the items go into one reply, and the bound of its size then.
struct Fitting {
  std::size_t count = 0;
  std::size_t bytes = kReplyFixedBytes;
};
template <class Items>
Fitting fitting(const Items& items) {
  Fitting result;
  for (const auto& item : items) {
    const std::size_t bytes = item_bytes(item);
    if (result.bytes + bytes > kReplyBytesMax || result.count == kArrayItemsMax) break;
    result.bytes += bytes;
    ++result.count;
  }
  return result;
}

void begin(Packer& out, ReplyKind kind, std::size_t fields, std::uint64_t id) {
  out.array(2 + fields);
  out.number(static_cast<std::uint64_t>(kind));
  out.number(id);
}

void put(Packer& out, const ValueReply& m) {
  begin(out, ReplyKind::value, 6, m.id);
  out.number(static_cast<std::uint64_t>(m.code));
  out.id(m.revision);
  out.id(m.height);
  out.bytes(m.value.view());
  out.text(shortened(m.message));
  out.id(m.leader);
}
void put(Packer& out, const ScanReply& m) {
  const std::size_t count = fitting(m.items).count;
  begin(out, ReplyKind::scan, 3, m.id);
  out.id(m.height);
  out.boolean(m.more || count < m.items.size());
  out.array(count);
  for (std::size_t i = 0; i < count; ++i) {
    out.array(3);
    out.bytes(m.items[i].key.view());
    out.bytes(m.items[i].value.view());
    out.id(m.items[i].revision);
  }
}
void put(Packer& out, const ChainReply& m) {
  const std::size_t count = fitting(m.blocks).count;
  begin(out, m.outcomes ? ReplyKind::chain_with_outcomes : ReplyKind::chain, m.outcomes ? 4 : 3,
        m.id);
  out.id(m.first);
  out.id(m.head);
  out.array(count);
  for (std::size_t i = 0; i < count; ++i) out.bytes(m.blocks[i].view());
  if (!m.outcomes) return;
  out.array(count);
  for (std::size_t i = 0; i < count; ++i) out.bytes((*m.outcomes)[i].view());
}
void put(Packer& out, const HistoryReply& m) {
  begin(out, ReplyKind::history, 1 + kPastPageFields, m.id);
  out.id(m.height);
  wire::put(out, m.page);
}

void put(Packer& out, const ChangesReply& m) {
  begin(out, ReplyKind::changes, 1 + kChangePageFields, m.id);
  out.id(m.height);
  wire::put(out, m.page);
}

std::size_t size_bound(const ChangesReply& m) {
  return kReplyFixedBytes + m.page.changes.size() + m.page.next.key.size();
}
std::size_t size_bound(const ValueReply& m) {
  return kReplyFixedBytes + m.value.size() + shortened(m.message).size();
}
std::size_t size_bound(const ScanReply& m) {
  return fitting(m.items).bytes;
}
std::size_t size_bound(const ChainReply& m) {
  return fitting(m.blocks).bytes + (m.outcomes ? fitting(*m.outcomes).bytes : 0);
}
std::size_t size_bound(const HistoryReply& m) {
  std::size_t bytes = kReplyFixedBytes + (m.page.next ? m.page.next->key.size() : 0);
  for (const kv::PastChange& change : m.page.changes) {
    bytes += 3 * kReplyItemBytes + change.key.size() + change.user.size() +
             (change.value ? change.value->size() : 0);
  }
  return bytes;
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
      arity(1 + kPastPageFields);
      return HistoryReply{id, in.position<Height>(), get_past_page(in)};
    case ReplyKind::changes:
      arity(1 + kChangePageFields);
      return ChangesReply{id, in.position<Height>(), get_change_page(in)};
  }
  in.fail("a known kind of reply");
  return ValueReply{};
}

}  // namespace

ReplyWriter::ReplyWriter(ClusterId cluster, NodeId node) : cluster_(cluster), node_(node) {
  begin();
}

void ReplyWriter::begin() {
  packet_.clear();
  count_ = 0;
  Packer out(packet_);
  out.array(4);
  out.number(kClientProtocolVersion);
  out.id(cluster_);
  out.id(node_);
  count_at_ = begin_counted_array(packet_);
}

bool ReplyWriter::add(const ClientReply& reply) {
  const std::size_t bound = std::visit([](const auto& m) { return size_bound(m); }, reply);
  const bool past_goal = packet_.size() + bound > kClientPacketBytesGoal;
  const auto* const value = std::get_if<ValueReply>(&reply);
  const bool has_reason = value != nullptr && value->reason != Reason::none && value->id != 0;
  const std::size_t count = count_ + (has_reason ? 2 : 1);
  if (!empty() && (past_goal || count > kClientPacketItemsMax)) return false;
  packet_.reserve(packet_.size() + bound);
  Packer out(packet_);
  std::visit([&out](const auto& m) { put(out, m); }, reply);
  if (has_reason)
    put(out, ValueReply{0, kCodeOfReason, Revision(static_cast<std::uint8_t>(value->reason))});
  count_ = count;
  return true;
}

std::string ReplyWriter::finish() {
  end_counted_array(packet_, count_at_, count_);
  std::string packet = std::move(packet_);
  begin();
  return packet;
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
