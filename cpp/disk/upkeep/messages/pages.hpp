// Passes the runs of all lists (core/kv/runs/run_list.hpp), for jobs that work on a copy of them.
#pragma once

#include <functional>
#include <string_view>

#include "core/kv/runs/run_list.hpp"

namespace paxledger::upkeep {

// Returns the entries with this prefix. Unlike a copy of the whole tree, they keep no overwritten
// value of a user alive.
[[nodiscard]] kv::Tree entries_below(kv::Tree tree, std::string_view prefix);

// The runs of a list follow each other, by rising numbers. The name points into the tree.
using RunVisitor = std::function<void(std::string_view list, const kv::Run& run)>;
void for_each_run(const kv::Tree& tree, const RunVisitor& visit);

}  // namespace paxledger::upkeep
