// Produces the content of a new base: all entries as they were after one block.
//
// A base is sorted by key, but the blocks have the values in the order of their revisions. Reading
// them key by key would decompress a block for each. So the work goes in batches of three stages:
//
//  1. find_keys() collects the next keys that existed then (past_keys.hpp).
//  2. read_values() reads their values by rising revision, in one pass over the blocks.
//  3. take_items() hands them out by rising key.
//
// A batch takes a sixteenth of the state's memory, which bounds the number of passes.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <optional>
#include <queue>
#include <string>
#include <utility>
#include <vector>

#include "disk/history/past_keys.hpp"

namespace paxledger::history {

class BaseSource {
 public:
  explicit BaseSource(Height height, std::size_t batch_bytes_min = std::size_t{4} << 20)
      : height_(height), batch_bytes_min_(batch_bytes_min) {}

  // A value that is still to be read has a revision, and an index in the batch.
  using Unread = std::pair<Revision, std::size_t>;
  struct Item {
    PastKeys::Found::value_type key;
    std::string entry;        // encoded; empty if this node lacks the value
    bool is_in_hole = false;  // The value is lacking because of damage, and not of pruning.

    [[nodiscard]] std::size_t memory_bytes() const {
      return sizeof(Item) + sizeof(Unread) + key.first.size() + entry.size();
    }
  };

  [[nodiscard]] bool is_done() const { return batch_.empty() && !rest_; }
  // Returns the next items by rising keys, perhaps none. `present` may be a newer state with each
  // call. Precondition: !is_done().
  Result<std::vector<Item>> next_items(Reader& reader, const State& present);
  // Works as BaseEntries does. It leaves out the entries whose values this node lacks.
  Result<std::optional<std::string>> next(Reader& reader, const State& present);

  // Tests call this after each step. It takes time in proportion to the batch.
  void check_invariants() const;

 private:
  // Each call of a stage does only as much as other work can wait for.
  Result<void> find_keys(Reader& reader, const State& present, std::size_t bytes_max);
  Result<void> read_values(Reader& reader, const State& present, std::size_t bytes_max);
  std::vector<Item> take_items();

  Height height_;
  std::size_t batch_bytes_min_;
  std::optional<kv::KeyRange> rest_ = kv::KeyRange();  // the keys after the batch
  std::optional<PastKeys> page_;
  std::size_t page_keys_ = 0;  // `page_` looks for this many keys.
  bool wants_keys_ = true;
  std::deque<Item> batch_;
  std::priority_queue<Unread, std::vector<Unread>, std::greater<>> unread_;
  std::size_t bytes_ = 0;              // The batch takes this much memory.
  std::size_t item_bytes_ = SIZE_MAX;  // the average size of an item of the last batch
};

}  // namespace paxledger::history
