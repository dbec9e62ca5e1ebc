// Copies the kept messages of a signed state from the nodes.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "operations/backup/files/backup_file.hpp"
#include "operations/backup/save/backup_source.hpp"

namespace paxledger::backup {

enum class Finished : std::uint8_t { leave_out, include };

// `topics` is BackupSummary::topics. It passes each part to `sink` as soon as a majority has signed
// it. Returns sentences about the messages that no node can read, or that too few can sign.
// Precondition: a PinHold was begun before the state was fetched.
// Errors: unverified, if the nodes disagree; those of calls, if no majority answers; those of
// `sink`.
[[nodiscard]] Result<std::vector<std::string>> fetch_messages(const BackupSource& source,
                                                              const kv::Tree& topics,
                                                              Finished finished,
                                                              const RecordSink& sink);

}  // namespace paxledger::backup
