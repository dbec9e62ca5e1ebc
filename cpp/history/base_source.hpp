// Finds all entries after a block, for write_base().
//
// A base is sorted by keys, and the blocks have the values by revisions. Reading them by keys would
// decompress and open a block for each. So it takes a batch of keys, and reads their values in one
// pass over the blocks. A batch takes a sixteenth of the state's memory, which bounds the passes.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <optional>
#include <queue>
#include <string>
#include <utility>
#include <vector>

#include "history/past_keys.hpp"

namespace paxledger::history {

class BaseSource {
 public:
  explicit BaseSource(Height height, std::size_t batch_bytes_min = std::size_t{4} << 20)
      : height_(height), batch_bytes_min_(batch_bytes_min) {}

  using Unread = std::pair<Revision, std::size_t>;  // where its value is; its index in the batch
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
  // The same as BaseEntries. It leaves out the entries whose values are lacking.
  Result<std::optional<std::string>> next(Reader& reader, const State& present);

 private:
  // The three stages of a batch. Each call does as much as other work can wait for.
  Result<void> find_keys(Reader& reader, const State& present, std::size_t bytes_max);
  Result<void> read_values(Reader& reader, const State& present, std::size_t bytes_max);
  std::vector<Item> take_items();

  Height height_;
  std::size_t batch_bytes_min_;
  std::optional<kv::KeyRange> rest_ = kv::KeyRange();  // after the batch
  std::optional<PastKeys> page_;
  std::size_t page_keys_ = 0;  // that it asks for
  bool wants_keys_ = true;
  std::deque<Item> batch_;  // by keys
  std::priority_queue<Unread, std::vector<Unread>, std::greater<>> unread_;
  std::size_t bytes_ = 0;              // of the batch
  std::size_t item_bytes_ = SIZE_MAX;  // on average, in the batch before
};

}  // namespace paxledger::history
