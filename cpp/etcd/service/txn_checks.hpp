// What etcd refuses in a write before it looks at the data.
#pragma once

#include "base/result.hpp"
#include "etcd/api/messages.hpp"

namespace paxledger::etcd {

[[nodiscard]] Result<void> check(const PutRequest& request);
[[nodiscard]] Result<void> check(const DeleteRangeRequest& request);
// In all branches, whichever will run. `operations_max`: of its longest list; what that leaves is
// for each transaction that is nested in it.
[[nodiscard]] Result<void> check(const TxnRequest& request, std::size_t operations_max);

}  // namespace paxledger::etcd
