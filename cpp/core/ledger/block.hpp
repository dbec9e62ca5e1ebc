// Blocks: the commands that were chosen for one slot, linked to the block before.
//
//   block    := header:bytes[116] ops
//   ops      := { length:u32 command:bytes[length] }*          (header.op_count entries)
//   header   := format_version:u16 work_bits:u8 reserved:u8 op_count:u32 height:u64 nonce:u64
//               proposal previous:bytes[32] ops_root:bytes[32]
//   proposal := timestamp:u64 round:u64 leader:u32 leader_time_us:u64
//
// All integers are little-endian. The header is hashed as it is encoded:
//
//   block_hash = SHA-256("paxledger/block/2" 0x00 header)
//   ops_root   = RFC 6962 Merkle tree hash over the commands, in order
//   work_hash  = SHA-256("paxledger/work/1" 0x00 ops_root nonce:u64)
//   genesis    = SHA-256("paxledger/genesis/1" 0x00 cluster_id:u64)   ("previous" of block 1)
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/digest.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"

namespace paxledger::ledger {

inline constexpr std::size_t kProposalBytes = 28;
inline constexpr std::size_t kHeaderBytes = 88 + kProposalBytes;
inline constexpr std::uint16_t kFormatVersion = 2;

// Who first proposed the commands of a block, and when.
struct Proposal {
  Timestamp timestamp;  // wall time of the leader, in microseconds; information for people only
  Round round;          // the ballot (round, leader) of the first proposal
  NodeId leader;
  std::uint64_t leader_time_us = 0;  // how long it had led; see cluster_clock.hpp
  bool operator==(const Proposal&) const = default;
};

struct BlockHeader {
  std::uint16_t format_version = kFormatVersion;
  std::uint8_t work_bits = 0;  // work_hash starts with at least this many zero bits
  std::uint32_t op_count = 0;
  Height height;
  std::uint64_t nonce = 0;
  Proposal proposal;
  Digest previous;  // hash of the block before, or genesis
  Digest ops_root;

  bool operator==(const BlockHeader&) const = default;
};

// A block with its hash. `ops` is the encoded ops section.
struct Block {
  BlockHeader header;
  Digest hash;
  SharedBytes ops;
};

void append_proposal(std::string& bytes, const Proposal& proposal);
// Precondition: kProposalBytes can be read from `at` on.
[[nodiscard]] Proposal read_proposal(std::string_view bytes, std::size_t at);

[[nodiscard]] std::string encode_header(const BlockHeader& header);
[[nodiscard]] Digest hash_header(const BlockHeader& header);

// The hash before the first block of a cluster.
[[nodiscard]] Digest genesis(ClusterId cluster);

// The id of the cluster called `name`: the first 8 bytes, little-endian, of
// SHA-256("paxledger/cluster/1" 0x00 name).
[[nodiscard]] ClusterId cluster_id(std::string_view name);

// Splits an ops section into its commands (views into it). Errors: damaged.
[[nodiscard]] Result<std::vector<std::string_view>> split_ops(std::string_view ops,
                                                              std::uint32_t op_count);

[[nodiscard]] std::string encode_block(const Block& block);

// Reads a block. Checks version, reserved field, op count, ops root and proof of work.
// Errors: damaged, with what was expected.
[[nodiscard]] Result<Block> decode_block(const SharedBytes& bytes);

// The Merkle root over commands (RFC 6962 §2.1).
[[nodiscard]] Digest ops_root(const std::vector<std::string_view>& commands);

// Whether the work hash of `nonce` starts with `work_bits` zero bits.
[[nodiscard]] bool has_work(const Digest& ops_root, std::uint64_t nonce, std::uint8_t work_bits);
// The smallest such nonce. Takes about 2^work_bits hashes. Precondition: work_bits <= kWorkBitsMax.
[[nodiscard]] std::uint64_t find_work(const Digest& ops_root, std::uint8_t work_bits);
inline constexpr std::uint8_t kWorkBitsMax = 24;

}  // namespace paxledger::ledger
