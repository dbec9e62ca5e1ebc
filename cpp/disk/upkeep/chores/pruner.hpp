// Removes old snapshots and blocks: by the setting `history`, and for a kv::Prune
// (docs/decisions/0061). Each tick has one round, which does what it can and may be repeated.
//
// Blocks go only once two own snapshots and those of a majority cover them, and the base has their
// values that the kept history still needs. A file also stays while its leftovers fill a hole in
// the kept history. Only a full disk waits for neither the base nor that repair.
// Nothing passes a pin (disk/upkeep/messages/pins.hpp), or gives up a leftover from there on.
#pragma once

#include "disk/upkeep/context.hpp"
#include "disk/upkeep/stamp.hpp"

namespace paxledger::upkeep {

class Pruner {
 public:
  explicit Pruner(Context& context);

  Task<> run();

 private:
  Task<> round();
  Task<Height> trim_snapshots();
  Task<> learn_pin_of_snapshots();
  Task<> prune_blocks(Height through);
  Height below_pins(Height through, Height unwanted_below);
  Result<void> give_up_blocks(Height through);
  Result<bool> is_erased(const kv::PruneMark& mark) const;
  Task<> finish(const kv::PruneMark& mark);
  [[nodiscard]] bool is_asked() const;
  [[nodiscard]] storage::Pace pace() const;

  Context& context_;
  Stamp pruned_;
  Height swept_below_{1};
};

}  // namespace paxledger::upkeep
