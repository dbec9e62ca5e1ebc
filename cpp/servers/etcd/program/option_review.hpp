// Applies the options of etcd that a front was given, and says what became of each.
//
// A start and `--check` share this code, so the check cannot promise what a start does not do.
//
//  1. An argument overrides a variable and an earlier argument. Repeated URLs add up.
//  2. The configuration file adds to both. If it contradicts one, neither wins: the start fails.
//  3. A finding shows a value only if the option is obeyed, because others may hold secrets.
#pragma once

#include <string>
#include <vector>

#include "servers/etcd/program/flags.hpp"
#include "servers/etcd/program/option_table.hpp"

namespace paxledger::etcd {

struct Finding {
  Verdict verdict;
  std::string label;
  std::string note;
};

// Applies `flags.given`, and the file that they name, to the other members of `flags`.
[[nodiscard]] std::vector<Finding> review_options(Flags& flags);

// Returns a finding for each row of the table.
[[nodiscard]] std::vector<Finding> review_table();

// Returns a line for each finding, with the refused ones last.
[[nodiscard]] std::string format_findings(std::vector<Finding> findings);

}  // namespace paxledger::etcd
