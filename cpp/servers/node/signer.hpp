// The thread that hashes and signs copies of the state, and frees them.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <vector>

#include "base/os/task_thread.hpp"
#include "core/engine/io.hpp"
#include "network/config/configuration.hpp"

namespace paxledger::node {

// No call waits for the thread.
class Signer {
 public:
  // The Ed25519 key is derived from the node's secret key. In an unsecured cluster it is derived
  // from a file beside the node's directory, which is created if necessary. Errors: configuration.
  static Result<std::unique_ptr<Signer>> start(const config::Configuration& configuration,
                                               NodeId self);
  Signer(NodeId self, const Digest& secret);

  // Returns this node's line of cluster.pub.
  [[nodiscard]] const std::string& verifier_key() const { return verifier_key_; }

  // Hashes and signs the copy in the signer's thread, and calls `done` there.
  void sign(engine::StateCopy copy, std::function<void(engine::StateHashed)> done);
  // Returns the signed note for a kv::AnswerDigest. It runs in the caller's thread.
  [[nodiscard]] std::string sign_answer(ClusterId cluster, const Digest& digest) const;
  // Frees the trees in the signer's thread, because a large one would stall the event loop.
  void release(std::vector<kv::Tree> trees);
  // While this is on, hashing takes a fifth of a processor, and the signer does not count as busy.
  void set_slow(bool is_on) { is_slow_ = is_on; }
  [[nodiscard]] bool is_busy() const { return thread_.is_busy() && !is_slow_; }

 private:
  Digest hash(const kv::Tree& tree);

  const NodeId self_;
  const Digest secret_;
  const std::string verifier_key_;
  std::atomic<bool> is_slow_ = false;
  std::atomic<int> waiting_ = 0;  // While calls of sign() wait, release() makes no pauses.
  std::atomic<std::size_t> unreleased_ = 0;  // trees that wait to be freed
  // Proofs wait for it, so it has normal priority.
  os::TaskThread thread_{os::background_work("signer")};
};

}  // namespace paxledger::node
