// Finds the keys that a range had at a revision.
//
// They are the present keys that have not changed since, and those whose first change since names
// an earlier revision. So the work depends on the changes to these keys, and on no others.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "history/reader.hpp"
#include "kv/tree/tree.hpp"

namespace paxledger::history {

// A copy of the newest state. The history has all its changes.
struct State {
  kv::Tree tree;
  Revision revision;
};

// Functions that return a bool work until the reader is spent, and return whether they are done.
// Call them again with another reader. Errors: those of the reader.
class PastKeys {
 public:
  // Of each, `previous`, `created` and `version` are those of its entry.
  using Found = std::map<std::string, KeyChange, std::less<>>;

  // The first `count` keys of the range, or the last.
  PastKeys(State present, Revision at, const kv::KeyRange& range, std::size_t count, bool reverse);
  // Those of these keys.
  PastKeys(State present, Revision at, const std::vector<std::string_view>& keys);

  Result<bool> find(Reader& reader);
  [[nodiscard]] const Found& found() const { return found_; }
  [[nodiscard]] const State& present() const { return present_; }

  // Of the whole range.
  Result<bool> find_count(Reader& reader);
  [[nodiscard]] std::uint64_t count() const { return count_.value_or(0); }

 private:
  void begin_window(Reader& reader);
  void add(std::string_view key, const KeyChange& change);

  State present_;
  Revision at_;
  std::size_t wanted_;
  bool reverse_ = false;
  Found found_;

  // The search goes through one window of keys after the other.
  std::vector<kv::KeyRange> rest_;  // after the window; the next part is the last
  std::optional<kv::KeyRange> window_;
  Revision through_;                   // the changes in the window are searched up to here
  std::size_t reach_;                  // how many present keys the next window has
  std::optional<Found> only_changed_;  // of single keys: no others are wanted

  std::vector<kv::KeyRange> parts_;
  std::optional<std::uint64_t> count_;  // as far as the changes up to counted_through_ tell
  Revision counted_through_;
};

// Of a key that was found, in this state or an earlier one. It refers to `present` or to `read`.
Result<kv::Entry> past_entry(Reader& reader, const State& present,
                             const PastKeys::Found::value_type& key, kv::PastChange& read);

}  // namespace paxledger::history
