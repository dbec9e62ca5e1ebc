// Keeps a bounded number of commands under way.
#pragma once

#include <algorithm>
#include <deque>
#include <future>

#include "client/transport/client.hpp"

namespace paxledger::client {

class WritePipeline {
 public:
  explicit WritePipeline(Client& client, std::size_t bytes_at_once = std::size_t{8} << 20)
      : client_(client), bytes_at_once_(bytes_at_once) {}

  Result<void> add(const kv::Operation& operation) {
    std::size_t bytes = 0;
    kv::for_each_access(operation, [&bytes](const kv::KeyAccess& access) {
      bytes += access.key.size() + access.value.size();
    });
    writes_.push_back({client_.execute(operation, {.deadline = std::chrono::minutes(1)}), bytes});
    bytes_ += writes_.back().bytes;
    return wait_until_left(kWritesAtOnce);
  }

  Result<void> wait_until_left(std::size_t count) {
    while (writes_.size() > count || bytes_ > bytes_at_once_) {
      const auto written = writes_.front().outcome.get();
      bytes_ -= writes_.front().bytes;
      writes_.pop_front();
      if (!written.ok()) return written.error();
      newest_ = std::max(newest_, written.revision);
    }
    return {};
  }

  // Returns the highest revision of the commands that have ended.
  [[nodiscard]] Revision newest() const { return newest_; }

 private:
  static constexpr std::size_t kWritesAtOnce = 1000;

  struct Write {
    std::future<Outcome> outcome;
    std::size_t bytes = 0;
  };
  Client& client_;
  std::size_t bytes_at_once_;
  std::deque<Write> writes_;
  std::size_t bytes_ = 0;
  Revision newest_;
};

}  // namespace paxledger::client
