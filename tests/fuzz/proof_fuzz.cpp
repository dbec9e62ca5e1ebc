// Proofs, receipts, signed answers, and the files with the keys that check them.

#include "base/invariant.hpp"
#include "client/proofs/answer.hpp"
#include "client/proofs/receipt.hpp"
#include "client/proofs/trust.hpp"
#include "fuzz/forged_state.hpp"
#include "fuzz/memory_files.hpp"
#include "fuzz/samples.hpp"
#include "fuzz/target.hpp"

namespace paxledger::fuzz {
namespace {

struct ReceiptParts {
  std::string head;  // the magic and the written value
  std::string proof;
};

ReceiptParts split_receipt(std::string_view receipt) {
  ByteReader in(receipt);
  ReceiptParts parts;
  parts.head = in.bytes(client::kReceiptMagic.size());
  append_sized(parts.head, in.sized());
  parts.proof = in.rest();
  return parts;
}

std::vector<ReceiptParts> sample_receipts() {
  return {split_receipt(sample("85e0529/receipt/deed.receipt")),
          split_receipt(sample("85e0529/receipt-transaction/deed.receipt"))};
}

// Returns the encoded entries of a valid proof. It does not check the signatures.
std::optional<std::string> proven_entries(std::string_view bytes) {
  const auto proof = kv::decode_proof(bytes);
  if (!proof) return std::nullopt;
  const auto checkpoint = ledger::parse_note(proof->note);
  if (!checkpoint) return std::nullopt;
  (void)ledger::verify_extends({checkpoint->cluster, Height(3)}, *checkpoint, proof->consistency);
  const auto entries = kv::verify_range(proof->tree, checkpoint->state, proof->range);
  if (!entries) return std::nullopt;
  std::string encoded;
  for (const kv::Entry& entry : *entries) {
    invariant(proof->range.contains(entry.key), "a proof gives only keys of its range");
    kv::append_entry(encoded, entry);
  }
  return encoded;
}

bool fuzz_proof(std::string_view input) {
  return proven_entries(input).has_value();
}

Seeds proof_seeds() {
  Seeds seeds;
  for (const ReceiptParts& receipt : sample_receipts()) seeds.push_back(receipt.proof);
  return seeds;
}

// The input is a receipt with plain entries in the place of its proof. They are signed here.
bool fuzz_receipt(std::string_view input) {
  const auto [head, entries] = split_receipt(input);
  const ForgedState state({ClusterId(1), Height(1)}, entries);
  invariant(!client::verify_receipt(input, state.keys()), "an unsigned receipt is refused");
  const std::string_view first_key = ByteReader(entries).sized();
  return client::verify_receipt(head + state.proof(kv::KeyRange::of_key(first_key)), state.keys())
      .ok();
}

Seeds receipt_seeds() {
  Seeds seeds;
  for (const auto& [head, proof] : sample_receipts())
    seeds.push_back(head + *proven_entries(proof));
  return seeds;
}

bool fuzz_signed_answer(std::string_view input) {
  const auto answer = client::SignedAnswer::decode(SharedBytes::copy_of(input));
  if (!answer) return false;
  const auto again = client::SignedAnswer::decode(SharedBytes(answer->encode()));
  invariant(again && again->rows == answer->rows, "an answer survives encoding");
  const ledger::ClusterKeys strangers{ClusterId(1), {{NodeId(1), ledger::public_key_of({})}}};
  invariant(!answer->verify(strangers), "the keys of another cluster verify nothing");
  return true;
}

bool fuzz_trusted_keys(std::string_view input) {
  const MemoryFile file(input);
  if (const auto keys = client::read_keys(file.path())) {
    const auto again = ledger::parse_cluster_keys(ledger::to_text(*keys));
    invariant(again && *again == *keys, "keys survive encoding");
    return true;
  }
  const auto trust = client::read_trust(file.path());
  return trust && trust->keys && ledger::verify_note(trust->note, *trust->keys).ok();
}

}  // namespace

Targets proof_targets() {
  return {{"proof", fuzz_proof, proof_seeds},
          {"receipt", fuzz_receipt, receipt_seeds},
          {"signed_answer", fuzz_signed_answer,
           sample_files({"85e0529/proofs/diff.proof", "85e0529/proofs/history.proof"})},
          {"trusted_keys", fuzz_trusted_keys,
           sample_files({"85e0529/etcd/cluster.pub", "85e0529/etcd/data/client.trust"})}};
}

}  // namespace paxledger::fuzz
