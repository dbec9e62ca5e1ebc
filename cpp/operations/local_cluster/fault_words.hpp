// The parser of faults, for `paxledger fault`, for schedules and for the methods of Python's
// clusters. It needs no cluster, and leaves the names of nodes as they are (node_names.hpp).
//
//   cut A B         [--one-way]
//   reconnect A B   [--one-way]
//   isolate A       [--one-way in|out]
//   partition GROUP…                    [--one-way]      groups as in `1,2 3` or `1 2 | 3`
//   delay A [B] TIME                    [--one-way] [--jitter TIME]
//   drop A [B] PROBABILITY              [--one-way] [--above SIZE]
//   duplicate|reorder A [B] PROBABILITY [--one-way]
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "operations/local_cluster/link_fault.hpp"

namespace paxledger::local_cluster {

struct FaultWords {
  std::string name;
  std::vector<std::string> arguments;
  std::map<std::string, std::string> options;  // without the dashes; a flag has an empty value
};

// Sorts the words of any action of a schedule, also of one that the command line lacks.
// Errors: configuration (an option lacks its value).
[[nodiscard]] Result<FaultWords> sort_fault_words(const std::vector<std::string>& words);

// Whether it is the name of a fault in the grammar above.
[[nodiscard]] bool is_link_fault(const std::string& name);

// Errors: configuration.
[[nodiscard]] Result<LinkFault> parse_link_fault(const FaultWords& words);

}  // namespace paxledger::local_cluster
