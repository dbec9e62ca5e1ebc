// The old fields of results, for CommonOptions::amend. They follow from what today's commands
// print.
#pragma once

#include <string>

#include "cli/terminal.hpp"

namespace paxledger::cli {

// `done` of up, down and fault: the text for people.
void add_old_done(Json& result, const std::string& text);

// Those of each node in `status` (compat/old_names.hpp).
void add_old_status_fields(Json& result, const std::string& text);

// `undecided_histories` of sim. It is 0, because today's check of histories never gives up.
void add_old_sim_fields(Json& result, const std::string& text);

// `histories` of `chain verify`, for nodes and data directories.
void add_old_histories(Json& result, const std::string& text);

// `file`, `line` and `offset` of the problems that `chain verify --history` finds.
void add_old_export_fields(Json& result, const std::string& text);

}  // namespace paxledger::cli
