// The file that `paxledger export` writes (docs/spec/export-format.md):
//
//   file   := header LF { block LF }*
//   header := {"paxledger_chain": 4, "cluster": name, "last_block": n [, "first_block": n]}
//   block  := {as `paxledger log -o json`, "bytes": hex}
//
// Only `bytes` (core/ledger/block.hpp) is hashed. All other fields must follow from it, and the
// outcomes from all blocks since the first. A file of version 1 has the same form if its header has
// `last_block`, and otherwise that of old_data/old_export.hpp. Version 2 differs from 3 only in
// that it has no commands above cluster version 3.
#pragma once

#include <cstdint>
#include <iosfwd>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "client/history/block_reader.hpp"
#include "core/ledger/block.hpp"
#include "core/ledger/chain.hpp"

namespace paxledger::cli {

// Checks that the file is missing, empty, or an export of this cluster. Errors: configuration; io.
[[nodiscard]] Result<void> check_export_file(const std::string& file, std::string_view cluster);

// Returns the block in the last line of an export, if there is one. It does not check the others.
[[nodiscard]] std::optional<ledger::Block> last_exported_block(const std::string& file);

void write_export_header(std::ostream& out, std::string_view cluster, Height first, Height last);
void write_export_block(std::ostream& out, const ledger::Block& block,
                        const client::Outcomes& outcomes = {});

// Appends a block of an export that starts at `first`. The link to a pruned block is not checked.
Result<void> link_exported(ledger::Chain& chain, Height first, const ledger::Block& block);

// The intact blocks of a file.
struct ExportSummary {
  Height first{1};
  Height height;
  Digest hash;
  std::uint64_t bytes = 0;
  // Operations without an outcome, and those whose outcome cannot be checked.
  std::uint64_t outcomes_missing = 0;
  std::uint64_t outcomes_unchecked = 0;
  std::string problem;  // "line 4: …" if not the whole file is intact
};
// Checks every block, its link to the previous one, and its outcomes. Errors: io, configuration
// (a newer version of the file or of the cluster).
[[nodiscard]] Result<ExportSummary> verify_export(std::istream& in);

}  // namespace paxledger::cli
