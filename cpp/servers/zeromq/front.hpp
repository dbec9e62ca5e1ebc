// The ZeroMQ front: it serves unchanged ZeroMQ programs from the topics of a cluster. Start here.
//
// The front is a client of the cluster. One thread runs all of it, on a net::Loop:
//
//   program -> Connection -> Sender, Requester -> Publisher -> topic
//   program <- Connection <- Subscription      <- SharedFeed <- topic
//   program <- Connection <- PullWorker, RepWorker <- WorkerPool <- group
//
//   zmtp/         the protocol, as a pure function
//   logic/        decisions and buffers, without sockets or a client
//   sockets/      connections, and how they come about
//   senders/, subscribers/, workers/    a Role for each socket type, and what those share
//   report/       what the front tells about itself
//   monitor/      serves that report
//
// An Entry (entry.hpp) has the connections of one address, and picks their roles.
// docs/reference/zeromq.md states the promises and the limits.
#pragma once

#include <filesystem>
#include <functional>
#include <vector>

#include "client/transport/client.hpp"
#include "network/config/zeromq_settings.hpp"
#include "servers/zeromq/monitor/monitor.hpp"

namespace paxledger::zeromq {

struct FrontOptions {
  std::vector<config::ZeromqEntry> entries;  // at least one
  // Fronts with the same folder may share their addresses during a restart. It may be empty.
  std::filesystem::path lock_folder;
  MonitorOptions monitor;
  net::LocalUsers local_users;
};

// Serves until `must_stop`, which it asks ten times a second. It then finishes what it has begun,
// for at most 8 s, and closes the client.
//
// Errors: io, or a refusal of the cluster, if an entry cannot start; the message names the entry.
// timeout, if it stops with messages that the cluster has not confirmed.
// configuration, as net::LocalGuard::open().
[[nodiscard]] Result<void> serve(const FrontOptions& options, client::Client& client,
                                 const std::function<bool()>& must_stop);

}  // namespace paxledger::zeromq
