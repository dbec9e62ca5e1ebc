// Blocks, batches and commands of format 1, which the release 6ae62e5 wrote.
//
//   block   := header ops
//   header  := 1:u16 work_bits:u8 0:u8 op_count:u32 height:u64 timestamp:u64 nonce:u64
//              previous:bytes[32] ops_root:bytes[32]
//   hash    := SHA-256("paxledger/block/1" 0x00 header)
//   batch   := 1:u8 work_bits:u8 0:u16 op_count:u32 timestamp:u64 nonce:u64 ops
//   command := as in core/kv/commands/layout.hpp, with version 1 and the kinds 1 to 6
//
// `ops`, the Merkle root, the proof of work and genesis are those of core/ledger/block.hpp. In
// memory an old block is a ledger::Block with format_version 1, whose proposal has only a
// timestamp.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "core/kv/commands/command.hpp"
#include "core/ledger/block.hpp"

namespace paxledger::old_data {

// Errors: damaged.
[[nodiscard]] Result<ledger::Block> decode_old_block(const SharedBytes& bytes);
[[nodiscard]] std::string encode_old_block(const ledger::Block& block);

// Views into the block. Precondition: it came from this file.
[[nodiscard]] std::vector<std::string_view> commands_of(const ledger::Block& block);
// Nothing for bytes that the old release refused without an effect.
[[nodiscard]] std::optional<kv::Layout> parse_old_command(std::string_view bytes);

// The block with its commands in today's encoding, to show it. It keeps its hash.
[[nodiscard]] ledger::Block with_current_commands(ledger::Block block);

// The end of an old chain.
struct OldHead {
  Height height;
  Digest hash;
  Timestamp timestamp;

  // Errors: damaged, if the block does not continue the chain, which is unchanged then.
  Result<void> append(const ledger::Block& block);
  // Appends the block of the batch that was chosen next; empty bytes are a no-op. Errors: damaged.
  Result<ledger::Block> extend(const SharedBytes& batch);
};

}  // namespace paxledger::old_data
