#include "core/ledger/checkpoint.hpp"

#include "base/byte_reader.hpp"

namespace paxledger::ledger {

std::string encode_checkpoint(const SignedCheckpoint& record) {
  const auto& [cluster, height, chain, state] = record.checkpoint;
  std::string bytes;
  append_le(bytes, cluster.value());
  append_le(bytes, height.value());
  bytes += chain.view();
  bytes += state.view();
  for (const Signature& signature : record.signatures) {
    append_le(bytes, signature.node.value());
    bytes += signature.public_key;
    bytes += signature.bytes;
  }
  return bytes;
}

Result<SignedCheckpoint> decode_checkpoint(std::string_view bytes) {
  ByteReader in(bytes);
  SignedCheckpoint record{{in.id<ClusterId>(), in.id<Height>(), in.digest(), in.digest()}, {}};
  NodeId last = kNobody;
  do {
    Signature signature{in.id<NodeId>(), std::string(in.bytes(kPublicKeyBytes)),
                        std::string(in.bytes(kSignatureBytes))};
    if (in.failed() || signature.node <= last) {
      return Error{ErrorCode::damaged, "malformed checkpoint"};
    }
    last = signature.node;
    record.signatures.push_back(std::move(signature));
  } while (!in.empty());
  return record;
}

}  // namespace paxledger::ledger
