// Sums over the pages of all run lists (run_list.hpp), so that nobody has to decode them all.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>

#include "core/kv/runs/run_list.hpp"

namespace paxledger::kv {

// Invariant: it is the same whether it was loaded or has followed each change. So commands may
// depend on it.
class RunIndex {
 public:
  struct Page {
    Revision bound;
    Height lowest;  // of its runs; 0 if it has none
    std::uint32_t count = 0;
    std::uint32_t memory_bytes = 0;  // of its entry in the tree
    std::uint64_t bytes = 0;         // of its messages
  };
  struct Totals {
    std::uint64_t count = 0;
    std::uint64_t bytes = 0;         // of the messages, on the disk
    std::uint64_t memory_bytes = 0;  // of the pages
  };
  struct List {
    std::string name;
    Totals totals;
    std::deque<Page> pages;  // by rising bounds

    // Returns the lowest block that has a kept message.
    [[nodiscard]] std::optional<Height> pin() const;
  };
  // By their keys `published`, so that a range of keys selects lists.
  using Lists = std::map<std::string, List, std::less<>>;

  void load(const Tree& tree);
  // Call it for each page that is put, and each that is removed.
  void note(std::string_view list, const RunPage& page, std::uint64_t memory_bytes);
  void forget(std::string_view list, Revision bound);
  // Removes the lists whose keys `published` are from `first` to `last`. Returns their pages.
  [[nodiscard]] Tree remove_lists(Tree& tree, std::string_view first, std::string_view last);

  [[nodiscard]] bool empty() const { return lists_.empty(); }
  [[nodiscard]] const Lists& lists() const { return lists_; }
  [[nodiscard]] const Totals& totals() const { return totals_; }
  [[nodiscard]] Totals totals_of(std::string_view list) const;
  // Returns the *pin*: the lowest block that has a kept message. No pruning may pass it. It never
  // falls, and it passes all pages of this index, so do not ask for it for each command.
  [[nodiscard]] std::optional<Height> pin() const;
  // Counts the kept messages with a higher number.
  [[nodiscard]] std::uint64_t count_after(const Tree& tree, std::string_view list,
                                          Revision number) const;

 private:
  [[nodiscard]] const List* find(std::string_view list) const;
  void replace(List& list, const Page& before, const Page& after);

  Lists lists_;
  Totals totals_;
};

}  // namespace paxledger::kv
