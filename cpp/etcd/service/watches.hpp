// The service Watch.
#pragma once

#include "etcd/service/feed.hpp"
#include "etcd/service/stream.hpp"

namespace paxledger::etcd {

// Serves the watches of one stream until it is closed. `progress_interval`: of notifications.
Async<Result<void>> serve_watches(Backend& backend, Feed& feed,
                                  const std::shared_ptr<Stream>& stream,
                                  Duration progress_interval);

}  // namespace paxledger::etcd
