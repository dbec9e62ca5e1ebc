// What etcd refuses in a write before it looks at the data.
#pragma once

#include "base/result.hpp"
#include "etcd/api/messages.hpp"

namespace paxledger::etcd {

[[nodiscard]] Result<void> check(const PutRequest& request);
[[nodiscard]] Result<void> check(const DeleteRangeRequest& request);
// Checks all branches, whichever will run. `operations_max` limits the longest list. As in etcd,
// what remains of that number is the limit of each nested transaction.
[[nodiscard]] Result<void> check(const TxnRequest& request, std::size_t operations_max);

}  // namespace paxledger::etcd
