// Replies: ReplyWriter and decode_replies.
#include <variant>

#include "network/wire/client/client_codec.hpp"
#include "network/wire/client/field_codec.hpp"
#include "network/wire/pack.hpp"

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

bool is_too_long(const ClientReply& reply) {
  if (const auto* const m = std::get_if<ValueReply>(&reply))
    return m->message.size() > kMessageBytesMax;
  if (const auto* const m = std::get_if<ScanReply>(&reply))
    return fitting(m->items) < m->items.size();
  if (const auto* const m = std::get_if<ChainReply>(&reply))
    return fitting(m->blocks) < m->blocks.size();
  return false;
}

// Precondition: is_too_long(reply), which does not hold for the result.
[[gnu::cold]] ClientReply truncated(ClientReply reply) {
  if (auto* const m = std::get_if<ValueReply>(&reply))
    m->message.resize(shortened(m->message).size());
  if (auto* const m = std::get_if<ChainReply>(&reply)) m->blocks.resize(fitting(m->blocks));
  if (auto* const m = std::get_if<ScanReply>(&reply)) {
    m->items.resize(fitting(m->items));
    m->more = true;
  }
  return reply;
}

void put_reply(auto& out, const ClientReply& reply) {
  FieldWriter writer(out);
  std::visit([&writer](const auto& m) { writer.message(kReplyTable, m, m.id); }, reply);
}

ClientReply get_reply(Unpacker& in) {
  const MessageHead head{
      .items = in.array(kReplyItemsMax), .kind = in.integer<std::uint8_t>(), .id = in.number()};
  if (in.failed()) return ValueReply{};
  return FieldReader<ClientReply>(in).message(kReplyTable, head);
}

}  // namespace

bool ReplyWriter::add(const ClientReply& reply) {
  if (is_too_long(reply)) return add(truncated(reply));
  SizeBound bound;
  put_reply(bound, reply);
  const auto* const value = std::get_if<ValueReply>(&reply);
  const bool has_reason = value != nullptr && value->reason != Reason::none && value->id != 0;
  if (!make_room(has_reason ? 2 : 1, bound.size)) return false;
  Packer out(packet_);
  put_reply(out, reply);
  if (has_reason)
    put_reply(out,
              ValueReply{0, kCodeOfReason, Revision(static_cast<std::uint8_t>(value->reason))});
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
