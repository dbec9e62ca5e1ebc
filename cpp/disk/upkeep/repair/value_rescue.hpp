// Finds an old value for the base that no single node can read.
//
// Reading a value takes two parts: the block that wrote it, and the index of that block. Damage can
// leave them on different nodes, and no repair fills a hole that is due for pruning. So the rescue
// takes each part from wherever it is, and combines them in memory. It stores neither, which is why
// it may reach below a prune mark.
#pragma once

#include <map>
#include <optional>
#include <set>

#include "disk/history/open_block.hpp"
#include "disk/upkeep/repair/needs.hpp"

namespace paxledger::upkeep {

// Remembers what it has fetched, and what no peer had. So a ValueRescue must not outlast one base.
class ValueRescue {
 public:
  ValueRescue(Context& context, Peers& peers) : context_(context), peers_(peers) {}

  // Finds the value that `key` got at `revision`. Its state is `unknown` if a part is lacking, and
  // `confirmed` only if both parts are. Errors: io.
  Task<OldValues::Value> find(const std::string& key, Revision revision);

  // Tells whether a peer that may have a lacking part has not answered.
  [[nodiscard]] bool has_missed_answer() const { return has_missed_answer_; }
  // Tells whether this node may hold one of the two parts for this revision. Errors: io.
  Result<bool> holds_part(Revision revision);

 private:
  // The summaries of the blocks of one segment.
  struct Index {
    history::Span span;
    std::vector<history::BlockPage> pages;
    bool is_confirmed = false;
  };
  struct Block {
    Height height;
    SharedBytes bytes;
    bool is_confirmed = false;
  };

  [[nodiscard]] std::optional<std::size_t> own_part(Revision revision) const;
  [[nodiscard]] HeightRange possible_heights(Revision revision) const;
  [[nodiscard]] const Index* known_index(Revision revision) const;
  void remember(const history::Table& table, bool is_confirmed);
  Task<> find_index(Revision revision);
  Task<> find_block(history::BlockSummary summary);

  Context& context_;
  Peers& peers_;
  std::map<Revision, Index> indexes_;  // by the revision after each
  std::size_t index_bytes_ = 0;
  std::optional<Block> block_;             // the one that was found last
  std::set<HeightRange> lacking_indexes_;  // No peer has offered any of these heights.
  std::set<Height> lacking_blocks_;
  bool has_missed_answer_ = false;
};

}  // namespace paxledger::upkeep
