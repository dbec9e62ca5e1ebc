// What a watch asks for, and what it gets.
//
//   changes := { flags:u8 [ order:u16 ] entry [ entry ] }*                     core/kv/entry.hpp
//   flags   := the sum of 1 (deleted), 2 (expired), 4 (with the previous entry) and 8 (with order)
//
// Changes rise by revisions, and within a revision by keys. The entry of a delete has only its key
// and its revision.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "core/kv/changes/past.hpp"
#include "core/kv/entry.hpp"

namespace paxledger::kv {

struct ChangeQuery {
  KeyRange range;
  // The first change that is wanted. Nothing: none yet; the page only says where "now" is.
  std::optional<PastPlace> from;
  bool previous = false;

  bool operator==(const ChangeQuery&) const = default;
};

// Does not own its bytes.
struct WatchedChange {
  Entry entry;
  bool deleted = false;
  bool expired = false;  // deleted because the time of its lease was up
  std::optional<Entry> previous;
  std::uint16_t order = 0;  // how many puts and deletes its transaction ran before

  bool operator==(const WatchedChange&) const = default;
};

// Invariants:
//  1. It has every change of the range from the place of the query up to `next`.
//  2. `next` has a key only within a revision that does not fit into one page.
struct ChangePage {
  SharedBytes changes;
  PastPlace next;
};

// Errors: bad_request.
[[nodiscard]] Result<std::vector<WatchedChange>> decode_changes(std::string_view changes);
void append_change(std::string& out, const WatchedChange& change);

// Takes changes in their order.
class ChangePageWriter {
 public:
  static constexpr std::size_t kBytesGoal = std::size_t{256} << 10;  // one change may be larger

  explicit ChangePageWriter(std::size_t bytes_goal = kBytesGoal) : bytes_goal_(bytes_goal) {}

  // Returns whether it was taken. If not, the page has ended.
  bool add(const WatchedChange& change);
  // Ends the page before this change, or before its revision. Precondition: the page is not empty.
  void end_before(Revision revision, std::string_view key);
  [[nodiscard]] bool empty() const { return bytes_.empty(); }
  [[nodiscard]] bool has_ended() const { return next_.has_value(); }
  // Unless it has ended, all changes up to `through` were added.
  [[nodiscard]] ChangePage finish(Revision through);

 private:
  std::size_t bytes_goal_;
  std::string bytes_;
  Revision revision_;            // of the last change
  std::size_t revision_at_ = 0;  // where its changes begin
  std::optional<PastPlace> next_;
};

}  // namespace paxledger::kv
