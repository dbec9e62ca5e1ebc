// What a node that lost blocks must restore before it votes and serves reads again.
#pragma once

#include <algorithm>
#include <string>

#include "base/ids.hpp"
#include "base/state_hasher.hpp"

namespace paxledger::engine {

// A node votes again once it has applied all slots whose votes its log does not hold any more. It
// serves reads once all blocks that it ever had are applied and on disk (docs/decisions/0015).
struct Repair {
  Slot vote_bound;        // the log forgot the votes up to here, which the blocks cover
  Height blocks_through;  // the node had the blocks up to here
  std::string damage;     // where, for people

  [[nodiscard]] Height needed() const { return std::max(height_of(vote_bound), blocks_through); }
  [[nodiscard]] bool may_vote(Height applied) const { return applied >= height_of(vote_bound); }
  [[nodiscard]] bool has_blocks(Height applied) const { return applied >= needed(); }
  [[nodiscard]] bool is_done(Height synced) const { return synced >= needed(); }

  [[nodiscard]] std::string describe(Height applied) const {
    std::string text = damage;
    if (!text.empty()) text += "; ";
    text += may_vote(applied) ? "serves no reads" : "does not vote or serve reads";
    const bool missing = !has_blocks(applied);
    return text + " until " + (missing ? "it has " : "") + "the blocks up to height " +
           std::to_string(needed().value()) + (missing ? "" : " are on disk");
  }

  void hash_into(StateHasher& hasher) const {
    const auto& [votes, blocks, text] = *this;
    hasher.add(votes, blocks, text);
  }
};

}  // namespace paxledger::engine
