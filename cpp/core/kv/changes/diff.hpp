// What changed between two moments.
//
//   query  := flags:u8 from:str to:str since:moment until:moment user:str limit:u64 [ place ]
//             [ depth:u8 ]
//   flags  := the sum of 1 (every change), 2 (with a user), 4 (to be signed), 8 (with a place)
//             and 16 (with a depth)
//   moment := has:u8 revision:u64 time:u64            has: 1 for the revision, plus 2 for the time
//   place  := revision:u64 key:str
//   page   := since:u64 until:u64 has_next:u8 [ place ] body
//   row    := key:str revision:u64 time:u64 user:str expired:u8 before:side after:side
//   side   := 0:u8 | 1:u8 created:u64 revision:u64 version:u64 lease:u64 value:str
//
// The body of a page is its rows, its tallies (tally.hpp), or a signed note
// (docs/spec/proof-format.md#answers).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/digest.hpp"
#include "base/result.hpp"
#include "core/kv/changes/moment.hpp"
#include "core/kv/changes/past.hpp"

namespace paxledger::kv {

struct DiffQuery {
  KeyRange range;
  Moment since;
  Moment until;
  // Only keys that this user changed. Each begins before the user's last changes in a row.
  std::optional<std::string> user;
  // The history instead: a row for each change, the newest first, without `before`. Not with
  // `user`.
  bool every_change = false;
  std::uint64_t limit = UINT64_MAX;  // of the rows of the whole answer

  // `signs` and `from` are not part of the question.
  bool signs = false;             // asks for a signature of the whole answer, instead of a page
  std::optional<PastPlace> from;  // DiffPage::next of the page before

  // Asks for tallies instead of rows, the newest first; see Grouping::depth. `range.from` is the
  // prefix. It needs cluster version 4, and excludes `user`, `every_change` and `signs`.
  std::optional<std::uint8_t> tally_depth;

  bool operator==(const DiffQuery&) const = default;
};

enum class ChangeKind : std::uint8_t { created, changed, deleted };

// A key whose value or lease differs. Differences come by rising keys.
struct Difference {
  struct Before {
    SharedBytes value;
    Revision created;
    Revision revision;
    std::uint64_t version = 0;
    LeaseId lease;

    bool operator==(const Before&) const = default;
  };

  std::optional<Before> before;  // nothing: it was absent
  PastChange last;               // without its height

  [[nodiscard]] ChangeKind kind() const {
    if (!last.value) return ChangeKind::deleted;
    return before ? ChangeKind::changed : ChangeKind::created;
  }
  bool operator==(const Difference&) const = default;
};

// A page may have `next` even if it has no rows.
struct DiffPage {
  Revision since;
  Revision until;
  std::optional<PastPlace> next;
  SharedBytes body;
};

[[nodiscard]] std::string encode_diff_query(const DiffQuery& query);
[[nodiscard]] std::string encode_diff_page(const DiffPage& page);
void append_row(std::string& rows, const Difference& difference);
// Errors of all three: bad_request. The results share the bytes.
[[nodiscard]] Result<DiffQuery> decode_diff_query(std::string_view bytes);
[[nodiscard]] Result<DiffPage> decode_diff_page(const SharedBytes& bytes);
[[nodiscard]] Result<std::vector<Difference>> decode_rows(const SharedBytes& rows);

// What nodes sign. It does not depend on where pages end.
class AnswerDigest {
 public:
  AnswerDigest(DiffQuery question, Revision since, Revision until);

  void add(const Difference& row);
  [[nodiscard]] const Digest& digest() const { return digest_; }

 private:
  Digest digest_;
};

}  // namespace paxledger::kv
