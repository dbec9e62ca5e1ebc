// Checks the files of a stopped node, with the messages in them.
#pragma once

#include <string>

#include "disk/storage/recovery/verify.hpp"

namespace paxledger::verify {

// As storage::verify_directory(). It also rebuilds the node's state, to check its kept messages and
// the carries (disk/upkeep/messages/message_audit.hpp).
[[nodiscard]] Result<storage::VerifyReport> verify_with_messages(storage::Disk& disk,
                                                                 const std::string& root,
                                                                 const storage::Progress& progress);

}  // namespace paxledger::verify
