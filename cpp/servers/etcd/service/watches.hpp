// The service Watch.
//
// One stream carries many watches (watcher.hpp). Those that keep up get their changes from the
// front's shared feed (feed.hpp). Those that begin in the past, or whose client reads slowly, are
// *behind*: they take turns to read a page from the cluster, and only while the stream has room. So
// the front queues no backlog for a slow client. If a watch needs changes that are pruned, it is
// cancelled as after a compaction of etcd.
#pragma once

#include "servers/etcd/service/context.hpp"
#include "servers/etcd/service/stream.hpp"

namespace paxledger::etcd {

// Serves the watches of one stream until it is closed.
Async<Result<void>> serve_watches(Context& context, const std::shared_ptr<Stream>& stream);

}  // namespace paxledger::etcd
