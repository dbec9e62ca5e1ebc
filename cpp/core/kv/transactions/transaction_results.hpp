// What a transaction returns.
//
//   results := nothing                     all conditions held, and no step has a result
//            | choices:str result*         one for each step that ran and has_result()
//   result  := count:u64 more:u8 entries:str
//   entries := entry*                      core/kv/entry.hpp
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "core/kv/entry.hpp"
#include "core/kv/transactions/transaction.hpp"

namespace paxledger::kv {

// Does not own its bytes.
struct StepResult {
  Step step;
  // A get or a delete fills in these fields.
  std::uint64_t count = 0;   // keys that were found or deleted
  bool more = false;         // the range has further keys
  std::string_view entries;  // found, replaced, or incremented
  // A nested transaction fills in these fields.
  bool succeeded = false;
  std::vector<StepResult> results;

  [[nodiscard]] std::vector<Entry> decode_entries() const;
};

[[nodiscard]] inline Choices choices_of(std::string_view results) {
  return ByteReader(results).sized();
}

// The entries of the first result; none if there is no result.
[[nodiscard]] SharedBytes first_entries(const SharedBytes& results);

// `is_page`: the results may end early (core/kv/transactions/evaluation.hpp). Precondition: the
// transaction is well-formed. Errors: bad_request.
[[nodiscard]] Result<StepResult> decode_results(std::string_view transaction,
                                                std::string_view results, bool is_page = false);

// What a receipt of a transaction covers: its puts and deletes that ran, as encoded steps.
[[nodiscard]] std::string writes_of(std::string_view transaction, Choices choices);

}  // namespace paxledger::kv
