// What etcd refuses in a write before it looks at the data.
#pragma once

#include "base/result.hpp"
#include "etcd/api/messages.hpp"

namespace paxledger::etcd {

[[nodiscard]] Result<void> check(const PutRequest& request);
[[nodiscard]] Result<void> check(const DeleteRangeRequest& request);
// In all branches, whichever will run.
[[nodiscard]] Result<void> check(const TxnRequest& request);

}  // namespace paxledger::etcd
