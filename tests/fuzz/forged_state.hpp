// Hashes and signs any entries, as a forger with keys of their own would.
//
// A mutated proof or snapshot fails at its digest, so the code that reads the verified entries
// would never see bad ones. Targets reach that code by mutating the entries instead.
#pragma once

#include "core/kv/commands/layout.hpp"
#include "core/kv/tree/proof.hpp"
#include "core/ledger/signed_note.hpp"

namespace paxledger::fuzz {

class ForgedState {
 public:
  // Takes encoded entries (core/kv/entry.hpp), up to the first malformed one.
  ForgedState(ledger::Checkpoint checkpoint, std::string_view entries) {
    for (ByteReader in(entries); !in.empty();) {
      const kv::Entry entry = kv::read_entry(in);
      if (in.failed() || entry.key.size() > kv::kKeyBytesMax) break;
      tree_.put(entry);
    }
    checkpoint.state = tree_.digest();
    record_ = {checkpoint, {ledger::sign(checkpoint, NodeId(1), Digest())}};
  }

  [[nodiscard]] const ledger::SignedCheckpoint& record() const { return record_; }
  [[nodiscard]] ledger::ClusterKeys keys() const {
    return {record_.checkpoint.cluster, {{NodeId(1), record_.signatures.front().public_key}}};
  }
  [[nodiscard]] std::string proof(const kv::KeyRange& range) const {
    return kv::encode_proof({ledger::to_note(record_), range, kv::prove_range(tree_, range)});
  }

 private:
  kv::Tree tree_;
  ledger::SignedCheckpoint record_;
};

}  // namespace paxledger::fuzz
