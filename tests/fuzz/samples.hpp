// Material for seeds: the files that releases wrote (tests/releases). scripts/fuzz unpacks them.
#pragma once

#include <string>
#include <vector>

#include "fuzz/target.hpp"

namespace paxledger::fuzz {

void set_samples_folder(const std::string& folder);

// Returns a file such as "85e0529/receipt/deed.receipt".
std::string sample(const std::string& path);
// Returns the function for a target whose seeds are whole files.
std::function<Seeds()> sample_files(std::vector<std::string> paths);

// The functions below read the first block file of node 1 in a sample such as "85e0529/timers".
std::string sample_block_file(const std::string& cluster);
std::vector<std::string> sample_blocks(const std::string& cluster);
// Leaves out large commands.
std::vector<std::string> sample_commands(const std::string& cluster);

}  // namespace paxledger::fuzz
