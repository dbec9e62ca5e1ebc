// Transactions and their results in JSON (docs/guide/transactions.md). `log` shows them in the same
// form.
#pragma once

#include <string>

#include "base/result.hpp"
#include "core/kv/transactions/transaction_results.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {

// Encodes a transaction, and prints warnings. Errors: bad_request, which names the place;
// too_large.
[[nodiscard]] Result<std::string> transaction_from_json(const Json& json);

// Returns {"succeeded": …, "results": […]}.
[[nodiscard]] Json results_json(const kv::StepResult& transaction);

}  // namespace paxledger::cli
