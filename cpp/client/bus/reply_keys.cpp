#include "client/bus/reply_keys.hpp"

#include "base/try.hpp"
#include "client/bus/topics.hpp"

namespace paxledger::client {
namespace {

constexpr std::string_view kLargeReplyMark = "\xC1large reply ";

std::optional<kv::Manifest> manifest_of_reply(Revision request, std::string_view value) {
  if (!value.starts_with(kLargeReplyMark)) return std::nullopt;
  const std::string head = kv::with_number(kLargeReplyMark, request);
  return value.starts_with(head) ? kv::Manifest::parse(value.substr(head.size())) : std::nullopt;
}

// Returns the value that this revision has put.
Async<Result<SharedBytes>> read_put(const AsyncCalls& calls, const std::string& key,
                                    Revision revision, const CallOptions& call) {
  const kv::ChangeQuery query{kv::KeyRange::of_key(key), kv::PastPlace{revision, {}}};
  const Duration wait = std::chrono::seconds(1);  // for a node that is behind
  CO_ASSIGN_OR_RETURN(reply, co_await calls.changes(query, wait, call));
  if (reply.page.next.revision <= revision)
    co_return Error{ErrorCode::timeout, "the node that was asked does not have the reply yet"};
  CO_ASSIGN_OR_RETURN(changes, kv::decode_changes(reply.page.changes.view()));
  if (changes.empty() || changes.front().deleted || changes.front().entry.revision != revision) {
    co_return Error{ErrorCode::bad_request, "revision " + std::to_string(revision.value()) +
                                                " has not written " + in_quotes(key)};
  }
  co_return SharedBytes::copy_of(changes.front().entry.value);
}

}  // namespace

std::string reply_key(std::string_view topic, Revision request, std::uint64_t index) {
  if (index == 0) return kv::with_number(reply_prefix_of(topic), request);
  return kv::with_number(kv::with_number(further_replies_prefix(topic), request) + "/",
                         Revision(index));
}

std::string reply_part_key(std::string_view topic, Revision request) {
  return kv::with_number(reply_prefix_of(topic) + "part/", request);
}

std::string further_replies_prefix(std::string_view topic) {
  return reply_prefix_of(topic) + "further/";
}

std::optional<StoredReply> further_reply_in(std::string_view topic, const kv::Entry& entry) {
  const StoredReply reply{kv::number_in(entry.key.substr(0, entry.key.rfind('/'))),
                          kv::number_in(entry.key).value(), entry.revision};
  if (reply.index == 0 || entry.key != reply_key(topic, reply.request, reply.index))
    return std::nullopt;
  return reply;
}

std::string encode_large_reply(Revision request, const kv::Manifest& manifest) {
  return kv::with_number(kLargeReplyMark, request) + manifest.encode();
}

bool is_large_reply(Revision request, std::string_view value) {
  return manifest_of_reply(request, value).has_value();
}

Async<Result<SharedBytes>> read_reply(AsyncCalls calls, std::string topic, StoredReply reply,
                                      CallOptions call) {
  const std::string key = reply_key(topic, reply.request, reply.index);
  CO_ASSIGN_OR_RETURN(value, co_await read_put(calls, key, reply.revision, call));
  const std::optional<kv::Manifest> manifest = manifest_of_reply(reply.request, value.view());
  if (!manifest) co_return std::move(value);

  const std::string part_key = reply_part_key(topic, reply.request);
  const Error mismatch{ErrorCode::bad_request, "the parts of the reply do not match its manifest"};
  std::string whole;
  whole.reserve(manifest->size);
  for (const Revision revision : manifest->parts) {
    CO_ASSIGN_OR_RETURN(part, co_await read_put(calls, part_key, revision, call));
    if (part.size() > manifest->size - whole.size()) co_return mismatch;
    whole += part.view();
  }
  if (whole.size() != manifest->size) co_return mismatch;
  co_return SharedBytes(std::move(whole));
}

}  // namespace paxledger::client
