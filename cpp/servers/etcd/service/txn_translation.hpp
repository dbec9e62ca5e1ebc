// Translates etcd's transactions into those of core/kv/transactions/transaction.hpp, and their
// results back. Both nest in the same way, so each compare becomes a condition, and each operation
// a step.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "core/kv/transactions/transaction_results.hpp"
#include "etcd/api/messages.hpp"

namespace paxledger::etcd {

// The result points into the argument, which must have passed check().
[[nodiscard]] kv::Condition condition_of(const Compare& compare);
// Translates a put, a delete or a range. It ignores `ignore_value`, `ignore_lease` and the revision
// of a range, which writes.cpp handles.
[[nodiscard]] kv::Step step_of(const RequestOp& operation);
// Returns a step that does nothing, but has a place among the results.
[[nodiscard]] kv::Step empty_step();

[[nodiscard]] std::string encode_txn(const TxnRequest& request,
                                     const std::function<kv::Step(const RequestOp&)>& step);

// A put, a delete or a range that has run.
struct ExecutedOperation {
  const RequestOp* request;
  ResponseOp* response;
  const kv::StepResult* result;
};
// The path that a transaction took through its branches.
struct BranchPath {
  std::vector<std::pair<const TxnRequest*, bool>> choices;
  std::vector<ExecutedOperation> operations;
};
// Gives `response` its nested transactions, and a place for each other operation.
void follow(const TxnRequest& request, const kv::StepResult& result, TxnResponse& response,
            BranchPath& path);

// Fills the responses that are still empty, and sets the headers of all. `revision` is that of the
// cluster after the transaction.
void fill_responses(const std::vector<ExecutedOperation>& operations, Revision revision);

}  // namespace paxledger::etcd
