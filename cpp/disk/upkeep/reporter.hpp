// Sums up what the node holds and lacks: as a Status for its host, and as Holdings for its peers.
#pragma once

#include <map>

#include "disk/upkeep/peers/lag.hpp"
#include "disk/upkeep/repair/repairer.hpp"
#include "disk/upkeep/stamp.hpp"

namespace paxledger::upkeep {

class Reporter {
 public:
  Reporter(Context& context, Peers& peers, const Repairer& repairer)
      : context_(context),
        peers_(peers),
        repairer_(repairer),
        last_backup_(context.disk, context.paths.root, ".backed-up") {}

  // Updates the sizes in Context::status.
  void describe_files();
  // Updates the rest, and tells the peers of changes. Precondition: there was a tick.
  void report(const std::vector<Need>& needs);
  void note_backup(Timestamp time);

 private:
  void describe_holes(const std::vector<Need>& needs);
  [[nodiscard]] Holdings holdings() const;
  void describe_copies(const Holdings& own);
  void learn_of_backups();
  std::optional<Timestamp> time_of(Height height);

  Context& context_;
  Peers& peers_;
  const Repairer& repairer_;
  Stamp last_backup_;
  Lag lag_;
  std::map<Height, Timestamp> times_;  // of the blocks that recent reports have named
};

}  // namespace paxledger::upkeep
