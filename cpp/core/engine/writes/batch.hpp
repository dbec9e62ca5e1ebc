// Batches: the values that the nodes agree on. A slot has one batch, a batch many commands.
//
//   batch := version:u8 work_bits:u8 reserved:u16 op_count:u32 nonce:u64 proposal ops
//   proposal and ops as in core/ledger/block.hpp
//
// All integers are little-endian. A batch without commands is a no-op.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "core/ledger/block.hpp"

namespace paxledger::engine {

inline constexpr std::size_t kBatchHeaderBytes = 16 + ledger::kProposalBytes;
inline constexpr std::uint8_t kBatchVersion = 2;

struct Batch {
  ledger::Proposal proposal;
  std::uint8_t work_bits = 0;
  std::uint64_t nonce = 0;
  std::vector<std::string_view> commands;  // views into `ops`
  SharedBytes ops;
  std::optional<Digest> root;  // of the commands, if they were hashed already
};

// Also finds the nonce for `work_bits`.
[[nodiscard]] SharedBytes encode_batch(const ledger::Proposal& proposal, std::uint8_t work_bits,
                                       const std::vector<SharedBytes>& commands);
// Errors: damaged.
[[nodiscard]] Result<Batch> decode_batch(const SharedBytes& bytes);

}  // namespace paxledger::engine
