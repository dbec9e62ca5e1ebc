// Measures the proof of one key among a million: its size, and the time to make and to check it.
#include <chrono>
#include <cstdio>
#include <string>

#include "base/prng.hpp"
#include "core/kv/tree/proof.hpp"
#include "core/ledger/sha256.hpp"
#include "core/ledger/signed_note.hpp"

namespace paxledger {
namespace {

constexpr std::uint64_t kKeys = 1'000'000;
constexpr std::size_t kProofs = 2000;

std::string key_of(std::uint64_t number) {
  return "bench/" + std::to_string(100'000'000 + number).substr(1);
}

template <class Work>
void measure(const char* name, Work work) {
  const auto start = std::chrono::steady_clock::now();
  for (std::size_t i = 0; i < kProofs; ++i) work(i);
  const std::chrono::duration<double, std::micro> time = std::chrono::steady_clock::now() - start;
  std::printf("%-42s %6.1f µs\n", name, time.count() / kProofs);
}

void run() {
  kv::Tree tree;
  const std::string value(256, 'v');
  for (std::uint64_t i = 0; i < kKeys; ++i) tree.write(key_of(i), value, Revision(i + 1));
  ledger::SignedCheckpoint record{{ClusterId(1), Height(kKeys), {}, tree.digest()}, {}};
  ledger::ClusterKeys keys{ClusterId(1), {}};
  for (const std::uint32_t node : {1U, 2U, 3U}) {
    const Digest secret = ledger::sha256({std::to_string(node)});
    record.signatures.push_back(ledger::sign(record.checkpoint, NodeId(node), secret));
    keys.keys[NodeId(node)] = ledger::public_key_of(secret);
  }

  Prng prng(Seed{1});
  std::vector<std::string> proofs(kProofs);
  std::size_t largest = 0;
  measure("make a proof", [&](std::size_t i) {
    const auto range = kv::KeyRange::of_key(key_of(prng.below(kKeys)));
    proofs[i] = kv::encode_proof({to_note(record), range, kv::prove_range(tree, range), {}});
    largest = std::max(largest, proofs[i].size());
  });
  measure("check it", [&](std::size_t i) {
    const kv::Proof proof = *kv::decode_proof(proofs[i]);
    invariant(kv::verify_range(proof.tree, record.checkpoint.state, proof.range).ok(), "valid");
  });
  const std::string note = to_note(record);
  measure("check the signatures, once per checkpoint",
          [&](std::size_t) { invariant(verify_note(note, keys).ok(), "signed"); });
  std::printf("%-42s %6zu bytes\n", "largest proof, with note and value", largest);
}

}  // namespace
}  // namespace paxledger

int main() {
  paxledger::run();
}
