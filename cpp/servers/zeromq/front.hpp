// The ZeroMQ front: it serves unchanged ZeroMQ programs from the topics of a cluster. Start here.
//
// The front is a client of the cluster. One thread runs all of it, on a net::Loop:
//
//   program -> Connection -> Sender, Requester -> Publisher -> Journal -> Forwarder -> topic
//   program <- Connection <- Subscription      <- SharedFeed <- topic
//   program <- Connection <- a worker's role   <- group
//
//   zmtp/, curve/   the protocol and its encryption, as pure functions
//   logic/          decisions and buffers, without sockets or a client
//   journal/        the messages that wait for the cluster, on the front's disk
//   sockets/        connections, and how they come about
//   senders/, requests/, subscribers/, workers/    a Role for each socket type, and what those
//   share report/         what the front tells about itself monitor/        serves that report
//
// An Entry (entry.hpp) has the connections of one address, and picks their roles.
// docs/reference/zeromq.md states the promises and the limits.
#pragma once

#include <functional>

#include "servers/zeromq/front_options.hpp"

namespace paxledger::zeromq {

enum class Order : std::uint8_t { none, reload, stop };

// Serves until `next_order`, which it asks ten times a second, says stop. It then finishes what it
// has begun, for about 8 s at most. It also ends once it has neither an entry nor a journal.
//
// For a reload it calls `read_options` on another thread. Entries whose settings are the same keep
// their connections. If the new settings cannot be served, the old ones stay.
//
// Errors: io, configuration, or a refusal of the cluster, if an entry cannot start; the message
// names the entry. timeout, if it stops with messages that are neither stored nor in the journal.
[[nodiscard]] Result<void> serve(FrontOptions options,
                                 const std::function<Result<FrontOptions>()>& read_options,
                                 const std::function<Order()>& next_order);

}  // namespace paxledger::zeromq
