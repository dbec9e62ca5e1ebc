// The service Lease.
#pragma once

#include "servers/etcd/service/ranges.hpp"

namespace paxledger::etcd {

Async<Result<LeaseGrantResponse>> serve(Context& context, const LeaseGrantRequest& request);
Async<Result<LeaseRevokeResponse>> serve(Context& context, const LeaseRevokeRequest& request);
Async<Result<LeaseTimeToLiveResponse>> serve(Context& context,
                                             const LeaseTimeToLiveRequest& request);
Async<Result<LeaseLeasesResponse>> serve(Context& context, const LeaseLeasesRequest& request);
Async<Result<void>> serve_keep_alives(Context& context, Stream& stream);

}  // namespace paxledger::etcd
