#include "client/bus/upload.hpp"

#include "client/transport/async_calls.hpp"
#include "core/kv/topics/large_messages.hpp"

namespace paxledger::client {
namespace {

constexpr std::size_t kUploadPartBytes = kv::kMessageBytesAtOnceMax;
constexpr std::size_t kPartsUnderWayMax = 4;
static_assert(kUploadPartBytes * kv::kPartsMax >= kv::kMessageBytesMax);

// Whatever became of the part, no reader gets the message.
Error error_of_part(const Outcome& outcome) {
  if (!outcome.outcome_unknown) return outcome.error();
  return {
      outcome.code,
      "timeout: the cluster has not confirmed a part of the large message; nothing was written"};
}

// Stores every kPartsUnderWayMax-th part from `first` on, until one of any such lane has failed.
Async<Result<void>> store_lane(Client& client, Upload& upload, std::size_t first,
                               const CallOptions& call, std::atomic<bool>& has_failed) {
  const AsyncCalls calls(client);
  const std::string list = kv::TopicKeys(kv::topic_of(upload.topic)).parts_prefix();
  kv::AppendWriter writer;
  for (std::size_t i = first; i < upload.parts.size() && !has_failed; i += kPartsUnderWayMax) {
    if (upload.parts[i] != Revision(0)) continue;
    writer.clear();
    writer.add({list, upload.value.view().substr(i * kUploadPartBytes, kUploadPartBytes)});
    const kv::Operation command = kv::Append{writer.messages_only()};
    const Outcome outcome = co_await calls.execute(command, call);
    if (!outcome.ok()) {
      has_failed = true;
      co_return error_of_part(outcome);
    }
    upload.parts[i] = outcome.revision;
  }
  co_return Result<void>();
}

void remove_upload_keys(Client& client, std::string_view topic,
                        const std::vector<Revision>& parts) {
  const std::string prefix = kv::TopicKeys(kv::topic_of(topic)).upload_prefix();
  kv::TransactionWriter removes;
  bool has_any = false;
  for (const Revision part : parts) {
    if (part == Revision(0)) continue;
    removes.then({kv::Step::Kind::remove, {kv::with_number(prefix, part)}});
    has_any = true;
  }
  if (has_any) client.commit(removes.encode(), {}, [](const Outcome& /*outcome*/) {});
}

}  // namespace

bool needs_upload(std::size_t bytes) {
  constexpr std::size_t kRestOfCommandBytes = std::size_t{32} << 10;  // names, an id and guards
  return bytes > kv::kValueBytesMax - kRestOfCommandBytes;
}

Upload::Upload(std::string its_topic, SharedBytes its_value)
    : topic(std::move(its_topic)),
      value(std::move(its_value)),
      parts((value.size() + kUploadPartBytes - 1) / kUploadPartBytes) {
  invariant(!value.empty() && value.size() <= kv::kMessageBytesMax, "an upload has a valid size");
}

std::string Upload::manifest() const {
  return kv::Manifest{value.size(), parts}.encode();
}

Async<Result<void>> store_parts(Client& client, std::shared_ptr<Upload> upload, CallOptions call) {
  std::atomic<bool> has_failed = false;
  std::vector<Async<Result<void>>> lanes;
  lanes.reserve(kPartsUnderWayMax);
  for (std::size_t first = 0; first < kPartsUnderWayMax; ++first)
    lanes.push_back(store_lane(client, *upload, first, call, has_failed));
  const std::vector<Result<void>> ends = co_await when_all(lanes);
  for (const Result<void>& end : ends) {
    if (!end) co_return end.error();
  }
  co_return Result<void>();
}

Async<Result<std::string>> upload_parts(Client& client, std::string topic, SharedBytes value,
                                        CallOptions call) {
  const auto upload = std::make_shared<Upload>(std::move(topic), std::move(value));
  const Result<void> stored = co_await store_parts(client, upload, call);
  if (stored) co_return upload->manifest();
  remove_upload_keys(client, upload->topic, upload->parts);
  co_return stored.error();
}

void discard_parts(Client& client, std::string_view topic, std::string_view manifest) {
  remove_upload_keys(client, topic, kv::Manifest::parse(manifest).value_or(kv::Manifest()).parts);
}

}  // namespace paxledger::client
