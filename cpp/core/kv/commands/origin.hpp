// What sets a cluster apart from earlier ones at the same addresses (docs/decisions/0048).
//
// In the tree, from cluster version 3 on:  kIdBaseKey  →  base:u64 last_lease:u64
//                                          kOriginKey  →  revision:u64 timestamp:u64 [ 1:u8 ]
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "core/kv/changes/past.hpp"
#include "core/kv/tree/tree.hpp"

namespace paxledger::kv {

inline constexpr std::string_view kIdBaseKey = "\xffpaxledger/state/id_base";
inline constexpr std::string_view kOriginKey = "\xffpaxledger/state/origin";

// RaiseIds sets these fields. They are all zero before that.
struct IdBase {
  std::uint64_t base = 0;
  LeaseId last_lease;  // that the cluster had given out by then

  [[nodiscard]] static IdBase of(const Tree& tree);
  void save(Tree& tree) const;
  [[nodiscard]] bool has_skipped(LeaseId id) const { return id > last_lease && id.value() <= base; }
};

// Where the revisions of a restored cluster began, and when. All zero in other clusters.
struct Origin {
  Revision revision;
  Timestamp time;
  bool has_older_keys = false;  // they have kept their revisions (core/kv/commands/adopt.hpp)

  [[nodiscard]] static Origin parse(std::string_view value);
  [[nodiscard]] static Origin of(const Tree& tree);
  [[nodiscard]] std::string encode() const;
  void save(Tree& tree) const;

  // Tells whether a restore has rewritten the keys, with the revisions just above `revision`.
  [[nodiscard]] bool has_copied_keys() const;

  // Errors: pruned, if the moment belongs to an earlier cluster. Revision 0 is the same in all.
  [[nodiscard]] Result<void> check(Revision seen) const;
  [[nodiscard]] Result<void> check(const PastQuery& query) const;
  [[nodiscard]] Result<void> check_watch(const PastPlace& next) const;

  // Where a cluster begins that gets the data of this one at the revision `newest`.
  [[nodiscard]] Revision of_successor(Revision newest, Timestamp now) const;
};

}  // namespace paxledger::kv
