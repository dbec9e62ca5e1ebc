// Proofs of which entries a range of keys has (docs/spec/proof-format.md). A range of one key
// proves its value, or that it is absent.
//
//   proof := note:str from:str to:str tree:str consistency:str       str := length:u32 bytes
//   tree  := 0x00 entry                        within the range (core/kv/entry.hpp)
//          | 0x01 head value_digest()          a neighbour of the range
//          | 0x02 position:u16 tree tree       an inner node
//          | 0x03 digest                       a subtree that cannot have keys of the range
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "core/kv/key_range.hpp"
#include "core/kv/tree/tree.hpp"

namespace paxledger::kv {

// The answer of a node.
struct Proof {
  std::string note;         // the signed checkpoint
  KeyRange range;           // ends earlier than the client asked if there are more pages
  std::string tree;         // of prove_range()
  std::string consistency;  // from the checkpoint that the client knows
};

[[nodiscard]] std::string encode_proof(const Proof& proof);
// Verifies nothing. Errors: unverified.
[[nodiscard]] Result<Proof> decode_proof(std::string_view bytes);

// The beginning of `range` whose entries take about `bytes_max` bytes, but at least one entry.
[[nodiscard]] KeyRange first_page(const Tree& tree, KeyRange range, std::size_t bytes_max);
// Precondition: tree.digest() was called.
[[nodiscard]] std::string prove_range(const Tree& tree, const KeyRange& range);
// All entries of `range` in the tree with this digest, as views into `proof`. Errors: unverified.
[[nodiscard]] Result<std::vector<Entry>> verify_range(std::string_view proof, const Digest& digest,
                                                      const KeyRange& range);

}  // namespace paxledger::kv
