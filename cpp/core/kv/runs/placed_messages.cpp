#include "core/kv/runs/placed_messages.hpp"

#include "base/byte_reader.hpp"
#include "core/kv/topics/reading.hpp"
#include "core/ledger/sha256.hpp"

namespace paxledger::kv {

void append_placed(std::string& content, const PlacedMessages& messages) {
  append_le(content, messages.at.height.value());
  append_le(content, messages.at.command);
  append_le(content, messages.at.index);
  append_le(content, static_cast<std::uint32_t>(messages.values.size()));
  for (const std::string_view value : messages.values) append_varint_sized(content, value);
}

Result<std::vector<PlacedMessages>> decode_placed(std::string_view content) {
  std::vector<PlacedMessages> all;
  ByteReader in(content);
  while (!in.empty() && !in.failed()) {
    PlacedMessages& each = all.emplace_back();
    each.at = {in.id<Height>(), in.number<std::uint32_t>(), in.number<std::uint32_t>()};
    const auto count = in.number<std::uint32_t>();
    if (count == 0 || count > kBatchMessagesMax || all.size() > PlacesQuery::kPlacesMax) in.fail();
    while (each.values.size() < count && !in.failed()) each.values.push_back(in.varint_sized());
  }
  if (in.failed()) return Error{ErrorCode::bad_request, "malformed messages"};
  return all;
}

Digest digest_of_placed(std::string_view content) {
  return ledger::tagged_sha256("paxledger/messages/1", {content});
}

std::string PlacesAnswer::encode() const {
  std::string bytes;
  append_le(bytes, count);
  append_sized(bytes, note);
  append_sized(bytes, problem);
  return bytes.append(content);
}

Result<PlacesAnswer> PlacesAnswer::decode(std::string_view bytes) {
  ByteReader in(bytes);
  PlacesAnswer answer{in.number<std::uint32_t>(), std::string(in.sized()), std::string(in.sized()),
                      std::string(in.rest())};
  if (in.failed()) return Error{ErrorCode::bad_request, "malformed answer about messages"};
  return answer;
}

}  // namespace paxledger::kv
