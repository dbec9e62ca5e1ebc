// Whether a request may run under the rules of its attempt: etcd's checks of rights and alarms.
#pragma once

#include <set>

#include "servers/etcd/service/context.hpp"

namespace paxledger::etcd {

// Sets the user of the context, and its `via`. Returns the leases for check_leases().
[[nodiscard]] Result<std::set<LeaseId>> admit(Context& context, const Request& request);
// Does the same under the newest rules, for a stream that names no lease.
Async<Result<void>> admit_now(Context& context, const Request& request);

// A user who renews, revokes or adds a key to a lease must be allowed to write all its keys.
Async<Result<void>> check_leases(Context& context, const std::set<LeaseId>& leases);
// Fails unless the user may use all keys of the lease, also those that `lease` does not list.
Async<Result<void>> check_keys_of(Context& context, const kv::LeaseInfo& lease,
                                  Permission::Type use);
// Returns the next page of the lease's keys. It is empty if there is none from `from` on.
Async<Result<std::vector<std::string>>> more_keys_of(Context& context, LeaseId lease,
                                                     const std::string& from);

}  // namespace paxledger::etcd
