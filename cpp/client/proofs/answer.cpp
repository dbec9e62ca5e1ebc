#include "client/proofs/answer.hpp"

#include <utility>

#include "base/byte_reader.hpp"

namespace paxledger::client {

Result<std::vector<NodeId>> SignedAnswer::verify(const ledger::ClusterKeys& keys) const {
  kv::AnswerDigest digest(question, since, until);
  for (const kv::Difference& row : rows) digest.add(row);
  if (ledger::text_of_note(note) != ledger::answer_text(keys.cluster, digest.digest())) {
    return Error{ErrorCode::unverified,
                 "the answer is not the one that was signed, or the keys are of another cluster"};
  }
  std::vector<NodeId> signers = ledger::signers_of(note, keys);
  if (2 * signers.size() > keys.keys.size()) return signers;
  return Error{ErrorCode::unverified, "the answer is signed by " + std::to_string(signers.size()) +
                                          " of the " + std::to_string(keys.keys.size()) +
                                          " known keys, which is no majority"};
}

std::string SignedAnswer::encode() const {
  std::string proof(kAnswerMagic);
  append_sized(proof, note);
  append_sized(proof, kv::encode_diff_query(question));
  append_le(proof, since.value());
  append_le(proof, until.value());
  for (const kv::Difference& row : rows) kv::append_row(proof, row);
  return proof;
}

Result<SignedAnswer> SignedAnswer::decode(const SharedBytes& proof) {
  ByteReader in(proof.view());
  const bool has_magic = in.bytes(kAnswerMagic.size()) == kAnswerMagic;
  const std::string_view note = in.sized();
  auto question = kv::decode_diff_query(in.sized());
  const auto since = in.id<Revision>();
  const auto until = in.id<Revision>();
  auto rows = kv::decode_rows(proof.slice(proof.size() - in.rest().size()));
  if (!has_magic || in.failed() || !question || question->signs || question->from || !rows) {
    return Error{ErrorCode::unverified, "the proof is cut off or malformed"};
  }
  return SignedAnswer{std::move(*question), since, until, std::move(*rows), std::string(note)};
}

}  // namespace paxledger::client
