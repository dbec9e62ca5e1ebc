// The keys of further replies and of large replies, which the ZeroMQ front writes.
//
//   NAME#reply/N             the first reply to request N (replies.hpp)
//   NAME#reply/further/N/I   further reply I, counted from 1
//   NAME#reply/part/N        one part after the other of a reply that does not fit into a value
//
// Each key lives for a second at most, and readers find its puts in the history. In place of a
// large reply, its key has a manifest with the revisions of the parts:
//
//   large := 0xC1 "large reply " N manifest          (core/kv/topics/large_messages.hpp)
//
// The parts are not those of large messages, because a full topic would refuse them, and only
// replies make room in it.
#pragma once

#include <optional>

#include "client/transport/async_calls.hpp"
#include "core/kv/topics/large_messages.hpp"

namespace paxledger::client {

// Where the history has a reply.
struct StoredReply {
  Revision request;
  std::uint64_t index = 0;  // 0 for the first reply
  Revision revision;        // of the put
};

[[nodiscard]] std::string reply_key(std::string_view topic, Revision request, std::uint64_t index);
[[nodiscard]] std::string reply_part_key(std::string_view topic, Revision request);
[[nodiscard]] std::string further_replies_prefix(std::string_view topic);
// Returns nothing if the entry is not a further reply of this topic.
[[nodiscard]] std::optional<StoredReply> further_reply_in(std::string_view topic,
                                                          const kv::Entry& entry);

[[nodiscard]] std::string encode_large_reply(Revision request, const kv::Manifest& manifest);
[[nodiscard]] bool is_large_reply(Revision request, std::string_view value);

// Reads a reply from the history, and joins the parts of a large one. The deadline is for each
// request. Errors: pruned, bad_request (a wrong manifest), and those of any read.
Async<Result<SharedBytes>> read_reply(AsyncCalls calls, std::string topic, StoredReply reply,
                                      CallOptions call);

}  // namespace paxledger::client
