// Asserts the invariants of plan.hpp. A write bypasses all validation of kube-apiserver, so a
// mistake of this module must end the program before it reaches the store.
#pragma once

#include <span>
#include <vector>

#include "undo/kube/plans/plan.hpp"

namespace paxledger::kube {

// Invariant 5.
void check_rows(const Plan& plan);

// The garbage collector deletes a dependent that returns before its owner (order.hpp).
void check_order(std::span<Row* const> rows);

// Invariants 1 to 4 and 6, for one transaction. `rows` are those of the plan that write.
void check_transaction(const std::vector<Write>& writes, const Request& request,
                       const RowsByKey& rows, const PresentObjects& present);

}  // namespace paxledger::kube
