#include "core/ledger/block.hpp"

#include <bit>

#include "base/invariant.hpp"
#include "core/ledger/merkle.hpp"
#include "core/ledger/sha256.hpp"

namespace paxledger::ledger {
namespace {

// Where each field of the header starts; see the grammar in block.hpp.
constexpr std::size_t kFormatVersionAt = 0;
constexpr std::size_t kWorkBitsAt = 2;
constexpr std::size_t kReservedAt = 3;
constexpr std::size_t kOpCountAt = 4;
constexpr std::size_t kHeightAt = 8;
constexpr std::size_t kNonceAt = 16;
constexpr std::size_t kProposalAt = 24;
constexpr std::size_t kPreviousAt = kProposalAt + kProposalBytes;
constexpr std::size_t kOpsRootAt = kPreviousAt + 32;
constexpr std::size_t kDigestBytes = 32;
constexpr std::size_t kLengthBytes = sizeof(std::uint32_t);

Error damaged(Height height, const std::string& what) {
  return {ErrorCode::damaged, "block " + std::to_string(height.value()) + ": " + what};
}

int leading_zero_bits(const Digest& digest) {
  int bits = 0;
  for (const std::uint8_t byte : digest.bytes) {
    if (byte != 0) return bits + std::countl_zero(byte);
    bits += 8;
  }
  return bits;
}

BlockHeader read_header(std::string_view bytes) {
  BlockHeader header;
  header.format_version = read_le<std::uint16_t>(bytes, kFormatVersionAt);
  header.work_bits = read_le<std::uint8_t>(bytes, kWorkBitsAt);
  header.op_count = read_le<std::uint32_t>(bytes, kOpCountAt);
  header.height = Height(read_le<std::uint64_t>(bytes, kHeightAt));
  header.nonce = read_le<std::uint64_t>(bytes, kNonceAt);
  header.proposal = read_proposal(bytes, kProposalAt);
  header.previous = Digest::from(bytes.substr(kPreviousAt, kDigestBytes));
  header.ops_root = Digest::from(bytes.substr(kOpsRootAt, kDigestBytes));
  return header;
}

}  // namespace

void append_proposal(std::string& bytes, const Proposal& proposal) {
  append_le(bytes, proposal.timestamp.microseconds());
  append_le(bytes, proposal.round.value());
  append_le(bytes, proposal.leader.value());
  append_le(bytes, proposal.leader_time_us);
}

Proposal read_proposal(std::string_view bytes, std::size_t at) {
  return {Timestamp(read_le<std::uint64_t>(bytes, at)),
          Round(read_le<std::uint64_t>(bytes, at + 8)),
          NodeId(read_le<std::uint32_t>(bytes, at + 16)), read_le<std::uint64_t>(bytes, at + 20)};
}

std::string encode_header(const BlockHeader& header) {
  std::string bytes;
  bytes.reserve(kHeaderBytes);
  append_le(bytes, header.format_version);
  append_le(bytes, header.work_bits);
  append_le(bytes, std::uint8_t{0});
  append_le(bytes, header.op_count);
  append_le(bytes, header.height.value());
  append_le(bytes, header.nonce);
  append_proposal(bytes, header.proposal);
  bytes += header.previous.view();
  bytes += header.ops_root.view();
  return bytes;
}

Digest hash_header(const BlockHeader& header) {
  return tagged_sha256("paxledger/block/2", {encode_header(header)});
}

Digest genesis(ClusterId cluster) {
  std::string id;
  append_le(id, cluster.value());
  return tagged_sha256("paxledger/genesis/1", {id});
}

ClusterId cluster_id(std::string_view name) {
  const Digest digest = tagged_sha256("paxledger/cluster/1", {name});
  return ClusterId(read_le<std::uint64_t>(digest.view(), 0));
}

Result<std::vector<std::string_view>> split_ops(std::string_view ops, std::uint32_t op_count) {
  if (op_count > ops.size() / kLengthBytes) {
    return Error{ErrorCode::damaged, "op count " + std::to_string(op_count) + " cannot fit into " +
                                         std::to_string(ops.size()) + " bytes of ops"};
  }
  std::vector<std::string_view> commands;
  commands.reserve(op_count);
  std::size_t at = 0;
  for (std::uint32_t op = 0; op < op_count; ++op) {
    if (ops.size() - at < kLengthBytes) {
      return Error{ErrorCode::damaged, "ops end within the length of op " + std::to_string(op)};
    }
    const std::size_t length = read_le<std::uint32_t>(ops, at);
    at += kLengthBytes;
    if (length > ops.size() - at) {
      return Error{ErrorCode::damaged, "ops end within op " + std::to_string(op) + " of " +
                                           std::to_string(length) + " bytes"};
    }
    commands.push_back(ops.substr(at, length));
    at += length;
  }
  if (at != ops.size()) {
    return Error{ErrorCode::damaged, std::to_string(ops.size() - at) + " bytes follow the last op"};
  }
  return commands;
}

std::string encode_block(const Block& block) {
  std::string bytes = encode_header(block.header);
  bytes += block.ops.view();
  return bytes;
}

Result<Block> decode_block(const SharedBytes& bytes) {
  if (bytes.size() < kHeaderBytes) {
    return Error{ErrorCode::damaged, "block: " + std::to_string(bytes.size()) +
                                         " bytes, expected a header of " +
                                         std::to_string(kHeaderBytes)};
  }
  const std::string_view header_bytes = bytes.view().substr(0, kHeaderBytes);
  Block block;
  block.header = read_header(header_bytes);
  const BlockHeader& header = block.header;
  if (header.format_version != kFormatVersion) {
    return damaged(header.height, "format version " + std::to_string(header.format_version) +
                                      ", expected " + std::to_string(kFormatVersion));
  }
  if (header_bytes[kReservedAt] != '\0') {
    return damaged(header.height, "the reserved byte is not zero");
  }
  if (header.height == Height(0)) return damaged(header.height, "height 0 is genesis, not a block");
  if (header.work_bits > kWorkBitsMax) {
    return damaged(header.height, std::to_string(header.work_bits) +
                                      " bits of work, expected at most " +
                                      std::to_string(kWorkBitsMax));
  }
  block.ops = bytes.slice(kHeaderBytes);
  const auto commands = split_ops(block.ops.view(), header.op_count);
  if (!commands) return damaged(header.height, commands.error().message);
  const Digest root = ops_root(*commands);
  if (root != header.ops_root) {
    return damaged(header.height,
                   "ops root " + root.hex() + ", the header says " + header.ops_root.hex());
  }
  if (!has_work(header.ops_root, header.nonce, header.work_bits)) {
    return damaged(header.height, "nonce " + std::to_string(header.nonce) +
                                      " does not do the work of " +
                                      std::to_string(header.work_bits) + " bits");
  }
  block.hash = tagged_sha256("paxledger/block/2", {header_bytes});
  return block;
}

Digest ops_root(const std::vector<std::string_view>& commands) {
  return merkle_root_of(commands);
}

bool has_work(const Digest& ops_root, std::uint64_t nonce, std::uint8_t work_bits) {
  if (work_bits == 0) return true;
  std::string nonce_bytes;
  append_le(nonce_bytes, nonce);
  const Digest work = tagged_sha256("paxledger/work/1", {ops_root.view(), nonce_bytes});
  return leading_zero_bits(work) >= work_bits;
}

std::uint64_t find_work(const Digest& ops_root, std::uint8_t work_bits) {
  invariant(work_bits <= kWorkBitsMax, "work is bounded by kWorkBitsMax");
  std::uint64_t nonce = 0;
  while (!has_work(ops_root, nonce, work_bits)) ++nonce;
  return nonce;
}

}  // namespace paxledger::ledger
