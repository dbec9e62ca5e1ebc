// A checkpoint: the digests of the history and of the state after one block.
//
//   encoded := cluster:u64 height:u64 chain:bytes[32] state:bytes[32]
//              { node:u32 public_key:bytes[32] signature:bytes[64] }+      by rising nodes
//
// Integers are little-endian. Nodes sign the text in core/ledger/signed_note.hpp, not these bytes.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/digest.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"

namespace paxledger::ledger {

inline constexpr std::size_t kPublicKeyBytes = 32;
inline constexpr std::size_t kSignatureBytes = 64;

struct Checkpoint {
  ClusterId cluster;
  Height height;
  Digest chain;  // RFC 6962 root over the hashes of the blocks 1 … height
  Digest state;  // of the tree (core/kv/tree/tree.hpp) after these blocks

  bool operator==(const Checkpoint&) const = default;
};

// Ed25519.
struct Signature {
  NodeId node;
  std::string public_key;
  std::string bytes;

  bool operator==(const Signature&) const = default;
};

struct SignedCheckpoint {
  Checkpoint checkpoint;
  std::vector<Signature> signatures;

  bool operator==(const SignedCheckpoint&) const = default;
};

[[nodiscard]] std::string encode_checkpoint(const SignedCheckpoint& record);
// Does not check the signatures. Errors: damaged.
[[nodiscard]] Result<SignedCheckpoint> decode_checkpoint(std::string_view bytes);

}  // namespace paxledger::ledger
