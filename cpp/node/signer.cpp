#include "node/signer.hpp"

#include <pthread.h>

#include "ledger/sha256.hpp"
#include "ledger/signed_note.hpp"
#include "net/key_file.hpp"

namespace paxledger::node {

Result<std::unique_ptr<Signer>> Signer::start(const Configuration& configuration, NodeId self) {
  const auto keys = net::read_or_make_key(
      configuration.has_keys() ? configuration.secret_key_file(self).string()
                               : configuration.node_directory(self).string() + ".signing-key");
  if (!keys) return Error{ErrorCode::configuration, keys.error().message};
  return std::make_unique<Signer>(
      self, ledger::tagged_sha256("paxledger/signing-key/1", {keys->secret_key}));
}

Signer::Signer(NodeId self, const Digest& secret)
    : self_(self),
      secret_(secret),
      verifier_key_(ledger::verifier_key(self, ledger::public_key_of(secret))),
      thread_([this](const std::stop_token& stop) { run(stop); }) {}

void Signer::sign(engine::StateCopy copy, std::function<void(engine::StateHashed)> done) {
  add([this, copy = std::move(copy), done = std::move(done)] {
    ledger::Checkpoint checkpoint = copy.record.checkpoint;
    checkpoint.state = copy.tree.digest();
    done({checkpoint, ledger::sign(checkpoint, self_, secret_)});
  });
}

void Signer::release(std::vector<kv::Tree> trees) {
  if (!trees.empty()) add([trees = std::move(trees)]() mutable { trees.clear(); });
}

void Signer::add(std::function<void()> task) {
  const std::lock_guard lock(mutex_);
  tasks_.push_back(std::move(task));
  work_.notify_one();
}

void Signer::run(const std::stop_token& stop) {
  ::pthread_setname_np(::pthread_self(), "signer");
  for (;;) {
    std::unique_lock lock(mutex_);
    if (!work_.wait(lock, stop, [this] { return !tasks_.empty(); })) return;
    const auto tasks = std::exchange(tasks_, {});
    lock.unlock();
    for (const auto& task : tasks) task();
  }
}

}  // namespace paxledger::node
