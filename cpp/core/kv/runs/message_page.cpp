#include "core/kv/runs/message_page.hpp"

#include "base/byte_reader.hpp"
#include "core/kv/topics/keys.hpp"

namespace paxledger::kv {
namespace {

constexpr std::size_t kPageHeadFields = 4;
constexpr std::size_t kPageHeadBytesMax = 10 * kPageHeadFields;

void append_page_head(std::string& out, const MessagePage& head) {
  append_varint(out, head.through.value());
  append_varint(out, head.dropped_through.value());
  append_varint(out, head.later);
  append_varint(out, head.began.value());
}

}  // namespace

std::string MessageQuery::key_prefix() const {
  return is_prefix ? topic : TopicKeys(topic).prefix;
}

Result<void> MessageQuery::check() const {
  if (!is_name(topic) && !(is_prefix && topic.empty()))
    return Error{ErrorCode::bad_request, "invalid name of a topic: \"" + printable(topic) + "\""};
  if (is_prefix && (of_parts || !only.empty()))
    return Error{ErrorCode::bad_request, "parts and single numbers are read from one topic"};
  if (!only.empty() && !reads_kept())
    return Error{ErrorCode::bad_request, "single numbers are read only if they are kept"};
  Revision before;
  for (const NumberRange range : only) {
    if (range.empty() || range.first <= std::exchange(before, range.last) ||
        range.last > kept_through) {
      return Error{ErrorCode::bad_request, "the numbers must rise, and end by kept_through"};
    }
  }
  return {};
}

MessagePageWriter::MessagePageWriter(std::string_view before, std::size_t bytes)
    : before_(before), groups_at_(before.size() + kPageHeadBytesMax) {
  bytes_.reserve(groups_at_ + bytes);
  bytes_.resize(groups_at_);
}

void MessagePageWriter::add(std::string_view topic, const Run& run,
                            std::span<const StoredMessage> messages) {
  invariant(messages.size() == run.count, "a run has a message for each number");
  append_varint_sized(bytes_, topic);
  append_varint(bytes_, run.first.value());
  append_varint(bytes_, 2 * std::uint64_t{run.count} + (run.is_large ? 1 : 0));
  append_varint(bytes_, run.time_ms);
  for (const StoredMessage& message : messages) append_varint_sized(bytes_, message.value);
}

void MessagePageWriter::append_to(std::string& out, const MessagePage& head) const {
  append_page_head(out, head);
  out.append(bytes_, groups_at_);
}

SharedBytes MessagePageWriter::finish(const MessagePage& head) {
  append_page_head(before_, head);
  const std::size_t start = groups_at_ - before_.size();
  bytes_.replace(start, before_.size(), before_);
  return SharedBytes(std::move(bytes_)).slice(start);
}

bool has_messages(std::string_view page) {
  ByteReader in(page);
  for (std::size_t i = 0; i < kPageHeadFields; ++i) in.varint();
  return !in.empty();
}

Result<MessagePage> decode_message_page(std::string_view bytes) {
  ByteReader in(bytes);
  MessagePage page{Revision(in.varint()), Revision(in.varint()), in.varint(),
                   Revision(in.varint())};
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
