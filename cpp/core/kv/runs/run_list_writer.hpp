// Changes a run list (run_list.hpp). Each call changes the pages and the RunIndex at once, takes no
// revision, and cannot be rolled back.
#pragma once

#include <string>

#include "core/kv/runs/run_list.hpp"
#include "core/kv/transactions/write_transaction.hpp"

namespace paxledger::kv {

// Invariants:
//  1. No number is in two runs, and the summary has the sums of all runs.
//  2. No page has more than kPageRunsMax runs, and only the head may have none.
class RunListWriter {
 public:
  RunListWriter(WriteTransaction& writes, std::string_view name)
      : writes_(writes), name_(name), list_(writes.tree(), name) {}

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] const RunList& list() const { return list_; }

  // Adds a run, in place of what the list has under its numbers. It makes the list if there is
  // none, and the caller must then put the key `published`.
  void put(const Run& run);
  // Drops the messages of the range, and returns their runs. It passes all pages of the range.
  std::vector<Run> drop(NumberRange range);
  // Sets the fields of the summary that do not follow from the runs: `began`, `dropped_through`
  // and `lost`. It makes the list as put() does.
  void set_history(const RunSummary& summary);

 private:
  [[nodiscard]] RunPage head() const;
  // Removes the range from the list, and adds the run unless its count is 0.
  std::vector<Run> replace(NumberRange range, const Run& run, RunPage& head);
  void store(RunPage page);

  WriteTransaction& writes_;
  std::string name_;
  RunList list_;
};

}  // namespace paxledger::kv
