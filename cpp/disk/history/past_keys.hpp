// Finds the keys that existed at an old revision, `at`, without rebuilding that state.
//
// Such a key is in one of two places:
//  - If it has not changed since, the present tree has it, with a revision up to `at`.
//  - If it was overwritten or deleted since, the index has a change after `at` whose `previous` is
//    a revision up to `at`. That revision wrote the wanted value.
//
// Let `at` be 10. Key a was put at 4, b was put at 7 and deleted at 12, and c was created at 15.
// The tree gives a, and the change at 12 gives b with revision 7. The change at 15 has no
// `previous`, so c did not exist.
//
// A page needs only the first keys of a range, so the search goes window by window. A window is the
// range that the next few present keys cover. The search takes the unchanged keys among them, and
// then reads the index for that window, from `at` to the present. If that gives too few keys, the
// next window has twice as many. Each window walks the changes after `at` that are still in
// memory, but of each later segment it reads only the part with these keys. No value is read yet;
// past_entry() does that.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/kv/tree/tree.hpp"
#include "disk/history/reader.hpp"

namespace paxledger::history {

// A copy of the newest state, which later writes do not change. The history has all its changes.
struct State {
  kv::Tree tree;
  Revision revision;
};

// find() and find_count() work for one turn (reader.hpp), and return whether they are done. If not,
// call them again with a new reader. Errors: those of the reader.
class PastKeys {
 public:
  // For each key, `previous` is the revision of the entry that it had at `at`, and `created` and
  // `version` belong to that entry. The other members of the KeyChange mean nothing here.
  using Found = std::map<std::string, KeyChange, std::less<>>;

  // Looks for the first `count` keys that the range had, or with `reverse` for the last.
  PastKeys(State present, Revision at, const kv::KeyRange& range, std::size_t count, bool reverse);
  // Finds out which of these single keys existed.
  PastKeys(State present, Revision at, const std::vector<std::string_view>& keys);

  Result<bool> find(Reader& reader);
  [[nodiscard]] const Found& found() const { return found_; }
  [[nodiscard]] const State& present() const { return present_; }

  // Counts all keys that the range had, however few find() returns.
  Result<bool> find_count(Reader& reader);
  [[nodiscard]] std::uint64_t count() const { return count_.value_or(0); }

 private:
  void check_invariants() const;
  void begin_window(Reader& reader);
  void add(std::string_view key, const KeyChange& change);

  State present_;
  Revision at_;
  std::size_t wanted_;
  bool reverse_ = false;
  Found found_;

  // The progress of find(), kept between turns.
  std::vector<kv::KeyRange> rest_;  // ranges still to be searched, the last one first
  std::optional<kv::KeyRange> window_;
  Revision through_;                   // The window's changes up to this revision were read.
  std::size_t window_keys_;            // The next window covers this many present keys.
  std::optional<Found> only_changed_;  // For single keys, only these are wanted from the index.

  // The progress of find_count().
  std::vector<kv::KeyRange> parts_;  // the whole range, without the system keys
  std::optional<std::uint64_t> count_;
  Revision counted_through_;  // The changes up to this revision were taken back from `count_`.
};

// Returns the old entry of a key that PastKeys found, with its value. That comes from the present
// tree if the key still has it, and otherwise from a block or the base. The entry points into
// `present` or into `read`. `present` may be newer than the state that the search used.
Result<kv::Entry> past_entry(Reader& reader, const State& present,
                             const PastKeys::Found::value_type& key, kv::PastChange& read);

}  // namespace paxledger::history
