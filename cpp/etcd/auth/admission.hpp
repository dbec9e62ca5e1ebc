// Whether a request may run under the rules of its attempt: etcd's checks of rights and alarms.
#pragma once

#include <set>

#include "etcd/service/context.hpp"

namespace paxledger::etcd {

// Sets the user of the context, and its `via`. Returns the leases for check_leases().
[[nodiscard]] Result<std::set<LeaseId>> admit(Context& context, const Request& request);
// The same under the newest rules, for a stream that names no lease.
Async<Result<void>> admit_now(Context& context, const Request& request);

// Whoever renews, revokes or joins a lease must be allowed to write all its keys.
Async<Result<void>> check_leases(Context& context, const std::set<LeaseId>& leases);
// False if `lease` does not list them all, unless the user is root.
[[nodiscard]] bool may_use_keys(const Context& context, const kv::LeaseInfo& lease,
                                Permission::Type use);

}  // namespace paxledger::etcd
