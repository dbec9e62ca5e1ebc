// Blocks and their operations as text and as JSON (docs/guide/command-line.md).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "client/history/block_reader.hpp"
#include "core/ledger/block.hpp"
#include "network/config/configuration.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {

// Returns a text such as `put alice "555-0100"`. Long keys and values are cut unless `full`.
[[nodiscard]] std::string operation_text(std::string_view command, bool full);

// Tells whether it is the cluster's own work, and not a client's request to read or write keys.
[[nodiscard]] bool is_housekeeping(std::string_view command);
[[nodiscard]] bool is_housekeeping(const ledger::Block& block);

// Adds blocks to a listing, and the titles before the first. Errors: io.
struct BlockLister {
  Listing* listing = nullptr;
  bool json = false;
  bool full = false;
  bool with_outcomes = false;
  bool hides_housekeeping = false;
  const config::Configuration* configuration = nullptr;  // if set, names the nodes among the users
  std::uint64_t blocks = 0;

  Result<void> operator()(const ledger::Block& block, client::Outcomes outcomes = {});
};

[[nodiscard]] Json operation_json(std::string_view command);
[[nodiscard]] Json block_json(const ledger::Block& block, const client::Outcomes& outcomes = {});

}  // namespace paxledger::cli
