// etcd's transactions as those of kv/transactions/transaction.hpp, and their results back.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "etcd/api/messages.hpp"
#include "kv/transactions/transaction_results.hpp"

namespace paxledger::etcd {

// Views of the argument, which must have passed check().
[[nodiscard]] kv::Condition condition_of(const Compare& compare);
// Of an operation that is no transaction. It leaves out `ignore_value`, `ignore_lease` and the
// revision of a range.
[[nodiscard]] kv::Step step_of(const RequestOp& operation);
// It does nothing, and has a place among the results.
[[nodiscard]] kv::Step empty_step();

[[nodiscard]] std::string encode_txn(const TxnRequest& request,
                                     const std::function<kv::Step(const RequestOp&)>& step);

// An operation that ran, and is no transaction.
struct Ran {
  const RequestOp* request;
  ResponseOp* response;
  const kv::StepResult* result;
};
// The way that a transaction took through its branches.
struct Way {
  std::vector<std::pair<const TxnRequest*, bool>> choices;
  std::vector<Ran> operations;
};
// Gives `response` its nested transactions, and a place for each other operation.
void follow(const TxnRequest& request, const kv::StepResult& result, TxnResponse& response,
            Way& way);

// Fills the places that are still empty, and sets the headers of all. `revision`: after it.
void fill_responses(const std::vector<Ran>& operations, Revision revision);

}  // namespace paxledger::etcd
