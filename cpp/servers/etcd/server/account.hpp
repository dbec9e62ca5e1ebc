// What a connection uses of the server's limits.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <memory>
#include <utility>

#include "base/time.hpp"
#include "servers/etcd/server/call.hpp"
#include "servers/etcd/server/options.hpp"

namespace paxledger::etcd {

struct Usage {
  // A call may be dropped on any thread.
  std::atomic<std::size_t> calls = 0;
  std::atomic<std::size_t> watch_calls = 0;
  std::atomic<std::size_t> keep_alive_calls = 0;
  std::atomic<std::size_t> request_bytes = 0;
  std::atomic<std::size_t> kept_bytes = 0;
  std::size_t unread_bytes = 0;
};

// Lives as long as the connection's last call. After the connection, only drop_…() may be used.
class Account {
 public:
  Account(std::shared_ptr<Usage> total, const ServerLimits& limits)
      : total_(std::move(total)), limits_(limits) {}

  // The add functions return false, and add nothing, if a limit would be exceeded.
  [[nodiscard]] bool add_call(Method method) {
    return add(calls_of(method), 1, limits_.reserved_calls,
               lasts(method) ? limits_.lasting_calls_per_connection : limits_.calls_per_connection,
               lasts(method) ? limits_.lasting_calls : limits_.calls);
  }
  [[nodiscard]] bool add_request_bytes(std::size_t count) {
    return add(&Usage::request_bytes, count, limits_.reserved_bytes,
               limits_.request_bytes_per_connection, limits_.request_bytes);
  }
  [[nodiscard]] bool add_kept_bytes(std::size_t count) {
    return add(&Usage::kept_bytes, count, limits_.reserved_bytes, limits_.kept_bytes_per_connection,
               limits_.kept_bytes);
  }
  void drop_kept_bytes(std::size_t count) { drop(&Usage::kept_bytes, count); }
  void drop_call(Method method) { drop(calls_of(method), 1); }
  void drop_request_bytes(std::size_t count) { drop(&Usage::request_bytes, count); }

  // The peer stays valid after the connection has closed.
  [[nodiscard]] Peer& peer() { return peer_; }

  // Replaces the amount `charged` by `wanted`.
  void set_unread(std::size_t& charged, std::size_t wanted, Instant now) {
    if (!is_lagging()) lagging_since_ = now;
    const std::size_t before = std::exchange(charged, wanted);
    own_.unread_bytes = own_.unread_bytes - before + wanted;
    total_->unread_bytes = total_->unread_bytes - before + wanted;
    unread_weight_ -= std::min(before, limits_.unread_weight_per_call);
    unread_weight_ += std::min(wanted, limits_.unread_weight_per_call);
  }
  [[nodiscard]] std::size_t unread_bytes() const { return own_.unread_bytes; }
  [[nodiscard]] bool is_lagging() const { return own_.unread_bytes > limits_.reserved_bytes; }
  [[nodiscard]] Instant lagging_since() const { return lagging_since_; }
  [[nodiscard]] bool has_room() const {
    return !is_lagging() || (unread_weight_ < limits_.unread_bytes_per_connection &&
                             total_->unread_bytes < limits_.unread_bytes / 2);
  }

 private:
  using Counter = std::atomic<std::size_t> Usage::*;

  static Counter calls_of(Method method) {
    if (method == Method::lease_keep_alive) return &Usage::keep_alive_calls;
    return lasts(method) ? &Usage::watch_calls : &Usage::calls;
  }
  bool add(Counter counter, std::size_t count, std::size_t reserved, std::size_t own_max,
           std::size_t total_max) {
    const std::size_t own = own_.*counter + count;
    if (own > own_max || (own > reserved && *total_.*counter + count > total_max)) return false;
    own_.*counter += count;
    *total_.*counter += count;
    return true;
  }
  void drop(Counter counter, std::size_t count) {
    own_.*counter -= count;
    *total_.*counter -= count;
  }

  Usage own_;
  std::shared_ptr<Usage> total_;
  const ServerLimits& limits_;
  Instant lagging_since_;
  std::size_t unread_weight_ = 0;
  Peer peer_;
};

}  // namespace paxledger::etcd
