#include "tools/console/demo_workload.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

namespace paxledger::console {

void DemoWorkload::write() {
  static constexpr std::array kNames = {"alice", "bob",   "carol", "dave", "erin",    "frank",
                                        "grace", "heidi", "ivan",  "judy", "mallory", "trent"};
  {
    const std::lock_guard locked(progress_->mutex);
    if (progress_->outstanding == kOutstandingMax) return;
    ++progress_->outstanding;
  }
  const std::string key = fmt::format("phone/{}", kNames[prng_.below(kNames.size())]);
  const std::string value = fmt::format("555-{:04}", prng_.below(10'000));
  const kv::Put put{key, value};
  const auto begin = std::chrono::steady_clock::now();
  db_.execute(put, {}, [progress = progress_, begin](const client::Outcome& outcome) {
    const std::chrono::duration<double, std::milli> passed =
        std::chrono::steady_clock::now() - begin;
    const std::lock_guard locked(progress->mutex);
    --progress->outstanding;
    if (outcome.ok()) {
      progress->sample.latencies_ms.push_back(passed.count());
    } else {
      ++progress->sample.failed;
    }
  });
}

DemoWorkload::Sample DemoWorkload::take() {
  const std::lock_guard locked(progress_->mutex);
  Sample sample = std::exchange(progress_->sample, {});
  std::sort(sample.latencies_ms.begin(), sample.latencies_ms.end());
  return sample;
}

}  // namespace paxledger::console
