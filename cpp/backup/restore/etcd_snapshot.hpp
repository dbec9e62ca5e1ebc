// `restore` of a file of etcd (docs/guide/etcd-move.md).
#pragma once

#include "cli/terminal.hpp"
#include "config/configuration.hpp"
#include "net/input_file.hpp"

namespace paxledger::cli {

struct RevisionChoice {
  bool bump = false;          // as far as after any restore
  bool may_be_lower = false;  // EarlierData::lower_revisions
};

// Preconditions: those of found_cluster(); keep() was called for the file, and nothing was read.
[[nodiscard]] Result<ExitCode> restore_etcd_snapshot(const CommonOptions& options,
                                                     const config::Configuration& configuration,
                                                     net::InputFile& file,
                                                     const RevisionChoice& revisions);

}  // namespace paxledger::cli
