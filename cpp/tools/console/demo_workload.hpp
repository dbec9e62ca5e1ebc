// Writes phone numbers, so that there is something to see.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <mutex>
#include <vector>

#include "base/prng.hpp"
#include "client/transport/client.hpp"

namespace paxledger::console {

// Threads: one, besides those of the client.
//
// Invariant: at most kOutstandingMax writes are under way.
class DemoWorkload {
 public:
  static constexpr std::size_t kOutstandingMax = 100;

  struct Sample {
    std::vector<double> latencies_ms;  // of the writes that ended, sorted
    std::size_t failed = 0;
  };

  explicit DemoWorkload(client::Client& db) : db_(db) {}

  void write();
  // What ended since the last call.
  [[nodiscard]] Sample take();

 private:
  struct Progress {
    std::mutex mutex;
    std::size_t outstanding = 0;
    Sample sample;
  };
  client::Client& db_;
  Prng prng_{Seed{1}};
  // Shared with the callbacks, which may outlive the workload.
  std::shared_ptr<Progress> progress_ = std::make_shared<Progress>();
};

}  // namespace paxledger::console
