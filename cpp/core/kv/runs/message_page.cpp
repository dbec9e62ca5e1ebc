#include "core/kv/runs/message_page.hpp"

#include "base/byte_reader.hpp"

namespace paxledger::kv {

void MessagePageWriter::add(std::string_view topic, const Run& run,
                            std::span<const StoredMessage> messages) {
  invariant(messages.size() == run.count, "a run has a message for each number");
  append_varint_sized(groups_, topic);
  append_varint(groups_, run.first.value());
  append_varint(groups_, 2 * std::uint64_t{run.count} + (run.is_large ? 1 : 0));
  append_varint(groups_, run.time_ms);
  for (const StoredMessage& message : messages) append_varint_sized(groups_, message.value);
}

void MessagePageWriter::append_to(std::string& out, const MessagePage& head) const {
  append_varint(out, head.through.value());
  append_varint(out, head.dropped_through.value());
  append_varint(out, head.later);
  out += groups_;
}

Result<MessagePage> decode_message_page(std::string_view bytes) {
  ByteReader in(bytes);
  MessagePage page{Revision(in.varint()), Revision(in.varint()), in.varint()};
  while (!in.empty()) {
    const std::string_view topic = in.varint_sized();
    const Revision first(in.varint());
    const std::uint64_t size = in.varint();
    const std::uint64_t time_ms = in.varint();
    for (std::uint64_t i = 0; i < size / 2 && !in.failed(); ++i)
      page.messages.push_back({first.plus(i), topic, in.varint_sized(), time_ms, size % 2 == 1});
  }
  if (in.failed()) return Error{ErrorCode::bad_request, "the node gave malformed messages"};
  return page;
}

}  // namespace paxledger::kv
