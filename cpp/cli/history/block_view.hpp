// Blocks and their operations as text and as JSON (docs/guide/command-line.md).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "cli/terminal/format.hpp"
#include "cli/terminal/json.hpp"
#include "cli/terminal/listing.hpp"
#include "ledger/block.hpp"

namespace paxledger::cli {

// E.g. `put alice "555-0100"`. Long keys and values are cut unless `full`.
[[nodiscard]] std::string operation_text(std::string_view command, bool full);

// A row for each operation; the first one has the block too.
[[nodiscard]] Rows block_rows(const ledger::Block& block, bool full);

// Adds blocks to a listing, and the titles before the first. Errors: io.
struct BlockLister {
  Listing* listing = nullptr;
  bool json = false;
  bool full = false;
  std::uint64_t blocks = 0;

  Result<void> operator()(const ledger::Block& block);
};

[[nodiscard]] Json operation_json(std::string_view command);
[[nodiscard]] Json block_json(const ledger::Block& block);

}  // namespace paxledger::cli
