// The thread that hashes and signs copies of the state, and frees them.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <vector>

#include "config/configuration.hpp"
#include "engine/io.hpp"
#include "storage/disk/background_thread.hpp"

namespace paxledger::node {

// No call waits for the thread.
class Signer {
 public:
  // The Ed25519 key is derived from the node's secret key. In a cluster without keys it is derived
  // from a file beside the node's directory, which is created if necessary. Errors: configuration.
  static Result<std::unique_ptr<Signer>> start(const config::Configuration& configuration,
                                               NodeId self);
  Signer(NodeId self, const Digest& secret);

  // A line of cluster.pub.
  [[nodiscard]] const std::string& verifier_key() const { return verifier_key_; }

  // Calls `done` in the thread.
  void sign(engine::StateCopy copy, std::function<void(engine::StateHashed)> done);
  // At once: the note for a kv::AnswerDigest.
  [[nodiscard]] std::string sign_answer(ClusterId cluster, const Digest& digest) const;
  void release(std::vector<kv::Tree> trees);
  [[nodiscard]] bool is_busy() const { return thread_.is_busy(); }

 private:
  const NodeId self_;
  const Digest secret_;
  const std::string verifier_key_;
  std::atomic<int> waiting_ = 0;                // calls of sign(), for which release() hurries
  std::atomic<std::size_t> unreleased_ = 0;     // trees
  storage::BackgroundThread thread_{"signer"};  // at normal priority: proofs wait for it
};

}  // namespace paxledger::node
