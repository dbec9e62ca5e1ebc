#include "client/keys/attempt_messages.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "client/bus/upload.hpp"
#include "client/keys/settlements.hpp"
#include "core/kv/commands/refusal.hpp"
#include "core/kv/topics/large_messages.hpp"

namespace paxledger::client {
namespace {

Error refusal_of_size(const std::string& problem) {
  return {ErrorCode::too_large, problem + "; nothing was written"};
}

}  // namespace

Error transaction_too_large() {
  return refusal_of_size("the transaction has more than the " + std::to_string(kv::kValueBytesMax) +
                         " bytes that are allowed");
}

void AttemptMessages::acknowledge(Acknowledgement acknowledgement) {
  const std::pair key(acknowledgement.settlement.token, acknowledgement.settlement.message);
  acknowledged_.emplace(key, std::move(acknowledgement));
}

Result<void> AttemptMessages::reserve_room(const kv::Publication& message, bool is_large) {
  const std::size_t size = message.value.size();
  const auto too_large = [](const std::string& what, std::size_t bytes, std::size_t allowed) {
    return refusal_of_size(what + " " + std::to_string(bytes) + " bytes; at most " +
                           std::to_string(allowed) + " are allowed");
  };
  if (size > kv::kMessageBytesMax) return too_large("a message has", size, kv::kMessageBytesMax);
  if (message.delay_ms != 0 && size > kv::kStoredMessageBytesMax)
    return too_large("a message with a delay has", size, kv::kStoredMessageBytesMax);
  if (published_.size() == kv::kBatchMessagesMax) {
    return refusal_of_size("the transaction publishes more than " +
                           std::to_string(kv::kBatchMessagesMax) + " messages");
  }
  small_bytes_ += message.id.size() + (is_large ? 0 : size);
  large_bytes_ += is_large ? size : 0;
  if (small_bytes_ > kv::kValueBytesMax) return transaction_too_large();
  if (large_bytes_ <= kv::kMessageBytesMax) return {};
  return too_large("the large messages of the transaction have", large_bytes_,
                   kv::kMessageBytesMax);
}

void AttemptMessages::publish(const kv::Publication& message) {
  const bool is_large = message.delay_ms == 0 && needs_upload(message.value.size());
  if (fits_) fits_ = reserve_room(message, is_large);
  if (!fits_) return;
  published_.push_back({std::string(message.topic), SharedBytes::copy_of(message.value),
                        message.delay_ms, std::string(message.id), message.id_ms, is_large});
}

// Returns "" if no earlier run has uploaded this message. No two messages may share parts.
std::string AttemptMessages::take_manifest_of(const Outgoing& message) {
  const auto same = std::ranges::find_if(uploaded_before_, [&](const Outgoing& each) {
    return each.topic == message.topic && each.value == message.value;
  });
  if (same == uploaded_before_.end()) return {};
  std::string manifest = std::move(same->manifest);
  uploaded_before_.erase(same);
  return manifest;
}

Async<Result<kv::AppendWriter>> AttemptMessages::prepare(Client& client, CallOptions call) {
  if (!fits_) co_return fits_.error();
  kv::AppendWriter writer;
  std::map<std::string_view, Settlements> by_group;
  for (const auto& [key, each] : acknowledged_)
    by_group[each.group].add(each.settlement, each.given);
  for (const auto& [group, settlements] : by_group) {
    for (const kv::Settlement& each : settlements.all()) writer.acknowledge(group, each);
  }
  for (Outgoing& each : published_) {
    if (each.is_large) each.manifest = take_manifest_of(each);
    if (each.is_large && each.manifest.empty()) {
      CO_ASSIGN_OR_RETURN(manifest, co_await upload_parts(client, each.topic, each.value, call));
      each.manifest = std::move(manifest);
    }
    const std::string_view value = each.is_large ? each.manifest : each.value.view();
    writer.add({each.topic, value, each.delay_ms, each.id, each.id_ms, each.is_large});
  }
  co_return std::move(writer);
}

Error AttemptMessages::explain_loss(const Outcome& refused) const {
  if (acknowledged_.empty()) return refused.error();
  const auto refusal = kv::Refusal::parse(refused.value.view());
  const Revision number(refusal ? kv::decimal_in(refusal->key) : 0);
  for (const auto& [key, each] : acknowledged_) {
    if (each.settlement.message == number) return each.lost;
  }
  return acknowledged_.begin()->second.lost;
}

void AttemptMessages::note_committed() const {
  for (const auto& [key, each] : acknowledged_) each.committed();
}

void AttemptMessages::discard_unused_parts(Client& client, bool has_committed) const {
  for (const Outgoing& each : uploaded_before_) discard_parts(client, each.topic, each.manifest);
  for (const Outgoing& each : published_) {
    // A message with an id may have been a duplicate.
    const bool is_adopted = has_committed && each.id.empty();
    if (!each.manifest.empty() && !is_adopted) discard_parts(client, each.topic, each.manifest);
  }
}

AttemptMessages AttemptMessages::for_next_run() const {
  AttemptMessages next;
  next.uploaded_before_ = uploaded_before_;
  for (const Outgoing& each : published_) {
    if (!each.manifest.empty()) next.uploaded_before_.push_back(each);
  }
  return next;
}

}  // namespace paxledger::client
