#include "core/kv/runs/message_page.hpp"

#include "base/byte_reader.hpp"
#include "core/kv/topics/keys.hpp"

namespace paxledger::kv {

std::string MessageQuery::key_prefix() const {
  return is_prefix ? topic : TopicKeys(topic).prefix;
}

Result<void> MessageQuery::check() const {
  if (!is_name(topic) && !(is_prefix && topic.empty()))
    return Error{ErrorCode::bad_request, "invalid name of a topic: \"" + printable(topic) + "\""};
  if (is_prefix && (of_parts || !only.empty()))
    return Error{ErrorCode::bad_request, "parts and single numbers are read from one topic"};
  Revision before;
  for (const NumberRange range : only) {
    if (range.empty() || range.first <= std::exchange(before, range.last) ||
        range.last > kept_through) {
      return Error{ErrorCode::bad_request, "the numbers must rise, and end by kept_through"};
    }
  }
  return {};
}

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

bool has_messages(std::string_view page) {
  constexpr int kHeadFields = 3;
  ByteReader in(page);
  for (int i = 0; i < kHeadFields; ++i) in.varint();
  return !in.empty();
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
