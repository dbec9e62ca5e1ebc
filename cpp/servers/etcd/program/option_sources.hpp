// Finds etcd's options on the command line and in the environment.
#pragma once

#include <string>
#include <vector>

#include "servers/etcd/program/option_table.hpp"

namespace paxledger::etcd {

// Removes etcd's options from `arguments`, and also all long options that are not among
// `own_names`. As in Go, one dash is enough before an option of etcd.
[[nodiscard]] std::vector<GivenOption> take_etcd_arguments(
    std::vector<std::string>& arguments, const std::vector<std::string>& own_names);

// Returns the variables ETCD_* that are not empty, in the order of their names.
[[nodiscard]] std::vector<GivenOption> etcd_variables();

}  // namespace paxledger::etcd
