// The service Watch.
#pragma once

#include "etcd/service/context.hpp"
#include "etcd/service/stream.hpp"

namespace paxledger::etcd {

// Serves the watches of one stream until it is closed.
Async<Result<void>> serve_watches(Context& context, const std::shared_ptr<Stream>& stream);

}  // namespace paxledger::etcd
