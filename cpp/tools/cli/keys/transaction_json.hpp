// Transactions and their results in JSON (docs/guide/transactions.md). `log` shows them in the same
// form.
#pragma once

#include <string>
#include <vector>

#include "base/result.hpp"
#include "client/keys/likely_mistakes.hpp"
#include "core/kv/transactions/transaction_results.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {

struct TypedTransaction {
  std::string bytes;
  std::vector<client::RangeDeletion> deletions;  // for client::WriteTerms
};

// Errors: bad_request, which names the place; too_large.
[[nodiscard]] Result<TypedTransaction> transaction_from_json(const Json& json);

// Returns {"succeeded": …, "results": […]}.
[[nodiscard]] Json results_json(const kv::StepResult& transaction);

}  // namespace paxledger::cli
