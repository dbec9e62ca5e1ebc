// Reads one page of an old state, such as `scan --at` requests.
//
// The replica answers for recent revisions from memory (core/engine/reads/answers.cpp). For an
// older one, the node makes a PastView with a copy of the present tree, and calls advance() in the
// block thread until it returns the page:
//
//  1. PastKeys finds which keys existed then, and the revision of each one's value. It needs only
//     the present tree and the index, and may take several turns.
//  2. In the last turn, past_entry() fetches each value: from the present tree if the key has not
//     changed, else from the block of that revision, or from the base if that block is pruned.
//  3. The page ends at the client's limit, at 4,096 keys, at `page_bytes`, or when the reader has
//     opened enough blocks. `more` then says that keys are left.
//
// The node keeps no cursor. For the next page, the client asks for the same revision and for the
// range after its last key (client/keys/scan.cpp). The past does not change, so the pages fit.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/kv/transactions/transaction.hpp"
#include "disk/history/past_keys.hpp"

namespace paxledger::history {

class PastView {
 public:
  // Returns nothing unless the transaction only gets single keys, or one range, without conditions.
  // If `page_bytes` is 0, the answer must be whole, and one that exceeds the limits is an error.
  static std::optional<PastView> of(SharedBytes transaction, State present, Revision at,
                                    std::size_t page_bytes);

  // Works for one turn (reader.hpp). Returns the results
  // (core/kv/transactions/transaction_results.hpp), or nothing if it needs another turn. Errors:
  // too_large, and those of the reader.
  Result<std::optional<std::string>> advance(Reader& reader);

 private:
  PastView(SharedBytes transaction, std::vector<kv::Step> steps, PastKeys keys,
           std::size_t page_bytes)
      : transaction_(std::move(transaction)),
        steps_(std::move(steps)),
        keys_(std::move(keys)),
        page_bytes_(page_bytes) {}

  struct StepEntries {
    std::uint64_t count = 0;
    bool more = false;
    std::string entries;
  };
  Result<void> get(Reader& reader, const kv::Step& step, StepEntries& got);
  [[nodiscard]] bool is_full(const Reader& reader) const;

  SharedBytes transaction_;  // The steps point into these bytes.
  std::vector<kv::Step> steps_;
  PastKeys keys_;
  std::size_t page_bytes_;
  std::size_t bytes_ = 0;  // size of the entries so far
};

}  // namespace paxledger::history
