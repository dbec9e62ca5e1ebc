// Reads messages from the nodes, and puts large ones together from their parts.
#pragma once

#include "client/transport/async_calls.hpp"
#include "core/kv/runs/message_page.hpp"

namespace paxledger::client {

// No message of the page is a manifest: each has its whole value.
struct LoadedMessages {
  kv::MessagePage page;
  std::vector<SharedBytes> owners;  // The messages point into these.
};

// Reads one page, and waits up to `wait` for a message. It is linearizable.
// Errors: pruned; repairing, if no node can read the bytes; and those of any read.
Async<Result<LoadedMessages>> read_messages(AsyncCalls calls, kv::MessageQuery query, Duration wait,
                                            CallOptions call);

// Reads all of these messages that the topic still keeps, with as many requests as that needs.
// `numbers` rise. `first_page` is empty, or what a node has added to a take of these numbers.
Async<Result<LoadedMessages>> read_kept_messages(AsyncCalls calls, std::string topic,
                                                 std::vector<kv::NumberRange> numbers,
                                                 SharedBytes first_page, CallOptions call);

}  // namespace paxledger::client
