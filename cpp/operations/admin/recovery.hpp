// Makes a new cluster with the newest state that this machine has, after a majority was lost.
//
// The state comes from files, because a node that does not vote or is being repaired serves no
// reads, and one with damaged files may not start. recover() first rules out everything better:
// a majority that can still form, a node elsewhere that has more, and a running node whose memory
// has more than the files. Only then does it stop a node.
#pragma once

#include <optional>
#include <string>

#include "operations/admin/survivors.hpp"
#include "operations/backup/files/message_search.hpp"
#include "operations/backup/observer.hpp"

namespace paxledger::admin {

struct RecoveryChoice {
  bool confirmed = false;        // Without it, the error says what a recovery would give up.
  bool lower_revisions = false;  // as in backup::EarlierData
  bool accepts_loss = false;     // Messages whose blocks no file here has may be left out.
};

struct Recovered {
  std::string cluster;  // the new name
  std::string source;   // the nodes that the state is from, where it ends, and what is lost
  Height height;        // of the last old block that it has
  std::optional<Height> lost_through;  // the last block that is known to have existed, if higher
  std::size_t keys = 0;
  std::size_t leased_keys_left_out = 0;
  backup::MessageCensus messages;
};

// Errors: configuration (not confirmed); damaged (messages are missing); those of survivors.hpp and
// of backup::create_cluster().
[[nodiscard]] Result<Recovered> recover(local_cluster::LocalCluster& cluster,
                                        const Connect& connect, const RecoveryChoice& choice,
                                        const backup::Observer& observer);

}  // namespace paxledger::admin
