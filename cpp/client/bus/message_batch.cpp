#include "client/bus/message_batch.hpp"

#include "client/bus/upload.hpp"
#include "core/kv/topics/publishing.hpp"

namespace paxledger::client {

Result<void> check_message(const kv::Publication& message) {
  if (!kv::has_valid_options(message.delay_ms, message.id, message.id_ms)) {
    return Error{ErrorCode::bad_request,
                 "invalid message: its id may have 300 bytes, and its delay 365 days"};
  }
  const std::size_t size = message.value.size();
  if (size > kv::kMessageBytesMax) {
    return Error{ErrorCode::too_large, "the message has " + std::to_string(size) +
                                           " bytes; at most 67108864 (64 MiB) are allowed"};
  }
  if (message.delay_ms != 0 && size > kv::kStoredMessageBytesMax) {
    return Error{ErrorCode::too_large, "the message has " + std::to_string(size) +
                                           " bytes; with a delay, at most " +
                                           std::to_string(kv::kStoredMessageBytesMax) +
                                           " are allowed. Publish it without a delay"};
  }
  return {};
}

bool is_sent_in_parts(const kv::Publication& message) {
  return message.delay_ms == 0 && needs_upload(message.value.size());
}

bool MessageBatch::add(const kv::Publication& message) {
  const bool has_keys = message.delay_ms != 0 || !message.id.empty();
  const bool is_full = size() >= (has_keys ? kv::kMessagesAtOnceMax : kv::kBatchMessagesMax) ||
                       bytes() + message.value.size() > kv::kMessageBytesAtOnceMax;
  if (is_full && size() > 0) return false;
  writer_.add(message);
  return true;
}

MessageBatch MessageBatch::take_first_half() {
  invariant(size() > 1, "both halves of a batch have a message");
  const kv::AppendWriter all = std::exchange(writer_, {});
  MessageBatch half;
  for (const kv::Section& each : kv::Append{all.messages_only()}.parts().sections) {
    for (ByteReader values(each.values); !values.empty();) {
      kv::AppendWriter& target = half.size() < all.count() / 2 ? half.writer_ : writer_;
      target.add(
          {each.list, values.varint_sized(), each.delay_ms, each.id, each.id_ms, each.is_large});
    }
  }
  return half;
}

std::shared_ptr<const WriteOrder> MessageBatch::send(
    Client& client, const CallOptions& call, Client::Callback done,
    const std::vector<Guard>& guards, std::shared_ptr<const WriteOrder> previous) const {
  auto finish = [count = size(), guards, done = std::move(done)](Outcome outcome) {
    if (!outcome.ok() || outcome.value.empty()) return done(std::move(outcome));
    const auto published = kv::Append::Published::of(outcome.value.view(), outcome.revision, count);
    const Result<void> held = check_guards(guards, published.results);
    if (!held) return done(Outcome::of(held.error()));
    outcome.revision = published.numbers.back();
    done(std::move(outcome));
  };
  const std::string with_guards =
      guards.empty() ? "" : writer_.encode(guarded(guards, kv::TransactionWriter().encode()));
  const kv::Append append{guards.empty() ? writer_.messages_only() : with_guards};
  return client.append_after(std::move(previous), append, call, std::move(finish));
}

}  // namespace paxledger::client
