// What all parts of one front share. It outlives them.
#pragma once

#include "client/transport/client.hpp"
#include "servers/zeromq/callbacks.hpp"
#include "servers/zeromq/logic/timeline.hpp"

namespace paxledger::zeromq {

// The locks and held messages of a killed front are free again after this time.
inline constexpr std::uint64_t kLeaseTtlMs = 3000;

// The bytes that all entries have read, and that the cluster has not confirmed.
class Backlog {
 public:
  static constexpr std::size_t kBytesMax = std::size_t{32} << 20;

  void add(std::size_t bytes) {
    bytes_ += bytes;
    if (bytes_ >= limit_) is_full_ = true;
  }
  // Reading continues only when there is room for many senders, so that none starves.
  void remove(std::size_t bytes) {
    bytes_ -= bytes;
    if (bytes_ <= limit_ / 4 * 3) is_full_ = false;
  }
  // A front that stops needs room for what waits in its sockets.
  void double_limit() {
    limit_ = 2 * kBytesMax;
    remove(0);
  }
  [[nodiscard]] bool is_full() const { return is_full_; }

 private:
  std::size_t limit_ = kBytesMax;
  std::size_t bytes_ = 0;
  bool is_full_ = false;
};

struct Services {
  net::Loop& loop;
  client::Client& client;
  Backlog backlog;
  Timeline timeline;
  Errands errands;
  Instant heard_at;  // when the cluster last showed that it has a majority
};

}  // namespace paxledger::zeromq
