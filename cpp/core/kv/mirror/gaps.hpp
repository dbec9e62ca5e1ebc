// The revisions of etcd that a mirror has not seen (docs/reference/mirror.md#gaps).
//
// When etcd has compacted what the mirror needs next, the mirror lists all keys again. It then
// knows the states before and after, but none in between. The first copy is such a gap too, which
// begins at revision 0. Gaps outlast the promotion of the mirror, as its history does.
//
// In the tree:  kGapsKey  →  { after:u64 until:u64 began:u64 ended:u64 }*
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "core/kv/changes/moment.hpp"
#include "core/kv/tree/tree.hpp"

namespace paxledger::kv {

inline constexpr std::string_view kGapsKey = "\xffpaxledger/state/mirror/gaps";

// The states at `after` and at `until` are known, and those between them are not.
struct Gap {
  static constexpr Revision kOpen{UINT64_MAX};

  Revision after;
  Revision until = kOpen;
  Timestamp began;  // The mirror was up to date then.
  Timestamp ended{UINT64_MAX};

  [[nodiscard]] bool is_first_copy() const { return after == Revision(0); }
  // Tells whether the mirror is still copying the state at the end of the gap.
  [[nodiscard]] bool is_open() const { return until == kOpen; }
  // Returns the error of a read within the gap: pruned, with Reason::gap.
  [[nodiscard]] Error error() const;
};

// Invariants:
//  1. The gaps rise, and only the last one may be open.
//  2. There are at most kCountMax. One more joins the two oldest, so nothing unknown becomes known.
struct Gaps {
  static constexpr std::size_t kCountMax = 1024;

  std::vector<Gap> all;  // empty unless the cluster is or was a mirror

  [[nodiscard]] static Gaps parse(std::string_view value);
  [[nodiscard]] static Gaps of(const Tree& tree);
  [[nodiscard]] std::string encode() const;

  [[nodiscard]] bool has_open() const { return !all.empty() && all.back().is_open(); }
  // Precondition: !has_open().
  void open(Revision after, Timestamp began);
  // Precondition: has_open().
  void close(Revision until, Timestamp ended);

  // Returns the gap that has this moment, if there is one. Revision 0 is in none.
  [[nodiscard]] std::optional<Gap> find(const Moment& moment) const;
  // Errors: that of the gap which has this moment.
  [[nodiscard]] Result<void> check(const Moment& moment) const;
  // Errors: that of the last gap, if a watch that has seen this revision would miss changes.
  [[nodiscard]] Result<void> check_watch(Revision seen) const;
};

}  // namespace paxledger::kv
