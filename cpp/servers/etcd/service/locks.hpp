// The services Lock and Election. They use the keys of etcd's own recipe, so they work together
// with clients that have it: a candidate puts NAME/LEASE, and the oldest such key holds.
#pragma once

#include "servers/etcd/service/context.hpp"
#include "servers/etcd/service/stream.hpp"

namespace paxledger::etcd {

// Lock or Campaign.
Async<Result<void>> serve_candidate(Context& context, Stream& stream);
Async<Result<void>> serve_observer(Context& context, Stream& stream);

Async<Result<HeaderResponse>> serve(Context& context, const UnlockRequest& request);
Async<Result<HeaderResponse>> serve(Context& context, const ProclaimRequest& request);
Async<Result<HeaderResponse>> serve(Context& context, const ResignRequest& request);
Async<Result<LeaderResponse>> serve(Context& context, const LeaderRequest& request);

}  // namespace paxledger::etcd
