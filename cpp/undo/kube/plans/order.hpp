// Orders the writes of a plan, so that no controller destroys what has just returned.
//
// Two dangers pull in opposite directions:
//  - A controller that sees an owner without its dependents makes new ones, such as an empty claim.
//    So dependents follow their owner at once, the current ones in its revision (steps.hpp).
//  - The garbage collector remembers the UIDs of deleted owners. If it sees a dependent before the
//    owner, it examines that owner, and deletes it if the owner's own owner is in that memory. So
//    the dependents of an object that has an owner itself come in the next *layer*, after a pause.
//
// Definitions are layer 0, because kube-apiserver needs a moment to serve their kinds. Encrypted
// objects come last, as if every other object owned them.
#pragma once

#include "undo/kube/plans/candidates.hpp"

namespace paxledger::kube {

// Sets the layers, and blocks the rows whose owners form a circle. Rows that do not write come
// last.
[[nodiscard]] std::vector<Row> in_order(RowsByKey rows);

// Stops each row that needs a row which does not return. It gets `action`, or else the action of
// that row.
void stop_dependents(std::vector<Row>& rows, std::optional<Row::Action> action = {});

}  // namespace paxledger::kube
