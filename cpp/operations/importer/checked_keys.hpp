// The entry to this module: reads a file, and checks its keys before any is written.
#pragma once

#include "base/os/input_file.hpp"
#include "operations/importer/formats.hpp"
#include "operations/importer/import_filter.hpp"

namespace paxledger::importer {

struct ImportPlan {
  ImportFormat format;
  std::string prefix;  // prepended to each key
  bool stream = false;
};

// Gives `sink` the keys to write. Unless the plan streams, it gets none from a file with an error.
// Errors: those of read_import_file() and of the filter.
[[nodiscard]] Result<void> read_checked_keys(os::InputFile& file, const ImportPlan& plan,
                                             ImportFilter& filter, const Observer& observer,
                                             const KeySink& sink);

}  // namespace paxledger::importer
