// Reads of a state that is too old for the memory of a node.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "history/past_keys.hpp"
#include "kv/transactions/transaction.hpp"

namespace paxledger::history {

// A transaction that gets single keys, or one range.
class PastView {
 public:
  // Nothing for other transactions. `page_bytes`: as in kv/transactions/evaluation.hpp.
  static std::optional<PastView> of(SharedBytes transaction, State present, Revision at,
                                    std::size_t page_bytes);

  // The results (kv/transactions/transaction_results.hpp); nothing if it needs another reader.
  // Errors: too_large, and those of the reader.
  Result<std::optional<std::string>> advance(Reader& reader);

 private:
  PastView(SharedBytes transaction, std::vector<kv::Step> steps, PastKeys keys,
           std::size_t page_bytes)
      : transaction_(std::move(transaction)),
        steps_(std::move(steps)),
        keys_(std::move(keys)),
        page_bytes_(page_bytes) {}

  struct Got {
    std::uint64_t count = 0;
    bool more = false;
    std::string entries;
  };
  Result<void> get(Reader& reader, const kv::Step& step, Got& got);
  [[nodiscard]] bool is_full(const Reader& reader) const;

  SharedBytes transaction_;
  std::vector<kv::Step> steps_;
  PastKeys keys_;
  std::size_t page_bytes_;
  std::size_t bytes_ = 0;  // of the entries so far
};

}  // namespace paxledger::history
