// Keeps the nodes from pruning the blocks of kept messages while a backup reads them.
//
// The state of a backup names old places. Meanwhile the messages may be acknowledged or carried,
// which frees those blocks. Each request for messages holds them for a while at the node that gets
// it. So this sends every node an empty one from time to time, also while the keys are copied.
#pragma once

#include <thread>

#include "operations/backup/save/backup_source.hpp"

namespace paxledger::backup {

class PinHold {
 public:
  // Begin it before the state is fetched. The source must outlive it.
  explicit PinHold(const BackupSource& source);

 private:
  std::jthread renewals_;
};

}  // namespace paxledger::backup
