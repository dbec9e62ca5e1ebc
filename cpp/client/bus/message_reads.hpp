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

// Reads one page, and waits up to `wait` for a message. Without a wait, it is linearizable. The
// deadline is for each request. Errors: pruned, with Error::history_start if only the parts of that
// message are gone; repairing, if no node can read the bytes; overloaded, until the upgrade to
// cluster version 6 is done; and those of any read.
Async<Result<LoadedMessages>> read_messages(AsyncCalls calls, kv::MessageQuery query, Duration wait,
                                            CallOptions call);

// Reads all of these messages that the topic still keeps, with as many requests as that needs.
// `numbers` rise. `first_page` is empty, or what a node has added to a take of these numbers.
Async<Result<LoadedMessages>> read_kept_messages(AsyncCalls calls, std::string topic,
                                                 std::vector<kv::NumberRange> numbers,
                                                 SharedBytes first_page, CallOptions call);

// Returns those of the numbers that the topic keeps, and needs no disk. `numbers` rise, and may lie
// in the future.
Async<Result<std::vector<kv::NumberRange>>> read_kept_numbers(AsyncCalls calls, std::string topic,
                                                              std::vector<kv::NumberRange> numbers,
                                                              CallOptions call);

// What a topic has after a place.
struct MessagesAhead {
  Revision first;             // the number of the next message, or 0 if the node has found none
  std::uint64_t time_ms = 0;  // of that message
  // The next three are as in kv::MessagePage.
  Revision through;
  Revision dropped_through;
  std::uint64_t kept = 0;
  Revision present;  // the newest revision
  // No higher message is gone. It exceeds `dropped_through` after a conversion, because the form
  // with keys has no record of a purge.
  Revision gone_through;
};
// Finds the first message of the query, without its bytes. For kept messages it needs no disk.
Async<Result<MessagesAhead>> look_ahead(AsyncCalls calls, kv::MessageQuery query, CallOptions call);
// Does that for all messages that the topic keeps after the place.
Async<Result<MessagesAhead>> look_at_kept(AsyncCalls calls, std::string topic, Revision place,
                                          CallOptions call);

}  // namespace paxledger::client
