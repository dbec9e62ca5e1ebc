// The numbers of a queue (core/kv/topics/queues.hpp), divided into its pages. It knows which pages
// have changed, so a write costs the same for a million jobs as for ten.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "core/kv/runs/run.hpp"
#include "core/kv/transactions/transaction.hpp"

namespace paxledger::zeromq {

// Invariants:
//  1. A page has 1 to kv::kQueuePageRangesMax ranges, which rise.
//  2. They begin at the page's key or above, and end below the next key.
class QueuePages {
 public:
  // Precondition: it has none of these numbers, and they are at most kv::kBatchMessagesMax.
  void add(kv::NumberRange numbers);
  // Ignores the numbers that it does not have.
  void remove(kv::NumberRange numbers);

  // Adds a put or a delete for each page that has changed since note_stored().
  void write_changes(kv::TransactionWriter& writer, const std::string& prefix) const;
  void note_stored() { changed_.clear(); }

  [[nodiscard]] std::size_t changed_count() const { return changed_.size(); }
  [[nodiscard]] bool empty() const { return pages_.empty(); }

 private:
  using Pages = std::map<Revision, std::vector<kv::NumberRange>>;

  // Returns the page to which the first number belongs, and removes its part from `numbers`.
  std::pair<Pages::iterator, kv::NumberRange> take_first_part(kv::NumberRange& numbers);
  // Restores invariant 1, and joins the page with a small neighbor.
  void balance(Pages::iterator page);
  void join_with_next(Pages::iterator page);

  Pages pages_;
  std::set<Revision> changed_;  // the keys of pages, also of deleted ones
};

}  // namespace paxledger::zeromq
