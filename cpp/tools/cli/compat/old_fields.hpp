// The old fields of results, for CommonOptions::amend. They follow from what today's commands
// print.
#pragma once

#include <string>

#include "tools/cli/terminal.hpp"

namespace paxledger::cli {

// Adds `done`, the text for people, to the results of up, down and fault.
void add_old_done(Json& result, const std::string& text);

// Adds the old fields of each node to `status` (compat/old_names.hpp).
void add_old_status_fields(Json& result, const std::string& text);

// Adds `undecided_histories` to `sim`. It is 0, because today's check never gives up.
void add_old_sim_fields(Json& result, const std::string& text);

// Adds `histories` to `chain verify`, for nodes and data directories.
void add_old_histories(Json& result, const std::string& text);

// Adds `file`, `line` and `offset` to the problems that `chain verify --history` finds.
void add_old_export_fields(Json& result, const std::string& text);

}  // namespace paxledger::cli
