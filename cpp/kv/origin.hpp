// What sets a cluster apart from earlier ones at the same addresses (docs/decisions/0048).
//
// In the tree, from cluster version 3 on:  kIdBaseKey  →  base:u64 last_lease:u64
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/ids.hpp"
#include "kv/tree.hpp"

namespace paxledger::kv {

inline constexpr std::string_view kIdBaseKey = "\xffpaxledger/state/id_base";

// Of RaiseIds. All zero before that.
struct IdBase {
  std::uint64_t base = 0;
  LeaseId last_lease;  // that the cluster had given out by then

  [[nodiscard]] static IdBase of(const Tree& tree);
  void save(Tree& tree) const;
  [[nodiscard]] bool has_skipped(LeaseId id) const { return id > last_lease && id.value() <= base; }
};

}  // namespace paxledger::kv
