#include "servers/node/signer.hpp"

#include <ctime>

#include "base/watchdog/watchdog.hpp"
#include "core/ledger/sha256.hpp"
#include "core/ledger/signed_note.hpp"
#include "network/net/key_file.hpp"

namespace paxledger::node {
namespace {

// With pauses, scans could leave trees behind faster than they are freed.
constexpr std::size_t kUnreleasedTreesMax = 4;

std::chrono::microseconds processor_time_of_thread() {
  timespec time{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return std::chrono::seconds(time.tv_sec) + std::chrono::microseconds(time.tv_nsec / 1000);
}

}  // namespace

Result<std::unique_ptr<Signer>> Signer::start(const config::Configuration& configuration,
                                              NodeId self) {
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
      verifier_key_(ledger::verifier_key(self, ledger::public_key_of(secret))) {}

void Signer::sign(engine::StateCopy copy, std::function<void(engine::StateHashed)> done) {
  ++waiting_;
  thread_.post([this, copy = std::move(copy), done = std::move(done)] {
    --waiting_;
    ledger::Checkpoint checkpoint = copy.record.checkpoint;
    checkpoint.state = hash(copy.tree);
    done({checkpoint, ledger::sign(checkpoint, self_, secret_)});
  });
}

Digest Signer::hash(const kv::Tree& tree) {
  static constexpr int kRestPerWork = 4;
  static constexpr std::chrono::microseconds kRestMax = std::chrono::milliseconds(20);
  auto step_began = processor_time_of_thread();
  return tree.digest([this, &step_began] {
    const auto worked = processor_time_of_thread() - step_began;
    step_began += worked;
    watchdog::note_progress();
    if (is_slow_ && unreleased_ <= kUnreleasedTreesMax) {
      (void)thread_.sleep(std::min(kRestPerWork * worked, kRestMax));
    } else {
      std::this_thread::yield();
    }
  });
}

std::string Signer::sign_answer(ClusterId cluster, const Digest& digest) const {
  return ledger::sign_text(ledger::answer_text(cluster, digest), self_, secret_);
}

void Signer::release(std::vector<kv::Tree> trees) {
  if (trees.empty()) return;
  unreleased_ += trees.size();
  thread_.post([this, trees = std::move(trees)]() mutable {
    for (kv::Tree& tree : trees) {
      tree.clear([this] {
        watchdog::note_progress();
        if (waiting_ > 0 || unreleased_ > kUnreleasedTreesMax) return;
        (void)thread_.sleep(std::chrono::milliseconds(1));
      });
      --unreleased_;
    }
  });
}

}  // namespace paxledger::node
