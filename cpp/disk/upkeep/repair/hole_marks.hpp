// Remembers through a restart where the node has found damage.
//
// A start does not read old files, so it would take a damaged one for a good copy until the next
// scrub. An empty file <dir>/<height, 20 digits>.hole tells it to check what it has of that height.
#pragma once

#include <set>

#include "disk/upkeep/repair/needs.hpp"

namespace paxledger::upkeep {

// Errors are ignored: a mark that is lost only leaves the damage to the scrub.
class HoleMarks {
 public:
  explicit HoleMarks(Context& context) : context_(context) {}

  // Call it once, before update().
  void check_marked_files();
  void update(const std::vector<Need>& needs);

 private:
  void forget_missed_if_copied(const std::vector<Need>& needs);

  Context& context_;
  std::set<Height> marked_;
};

}  // namespace paxledger::upkeep
