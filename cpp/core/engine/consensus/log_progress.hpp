// What this node's log has yet to make durable, and whether its disk keeps up.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "base/ids.hpp"
#include "base/invariant.hpp"
#include "base/state_hasher.hpp"
#include "base/time.hpp"
#include "core/engine/io.hpp"

namespace paxledger::engine {

class LogProgress {
 public:
  // Above `pending_bytes_max` the log is backpressured.
  explicit LogProgress(std::size_t pending_bytes_max) : bytes_max_(pending_bytes_max) {}

  // The ticket for the records of a new step.
  Ticket begin(Instant now) {
    if (is_idle()) moved_at_ = now;
    last_ = last_.next();
    pending_.push_back({last_, 0});
    return last_;
  }
  // A record was added to the newest ticket.
  void add(std::size_t bytes, Instant now) {
    pending_.back().bytes += bytes;
    pending_bytes_ += bytes;
    watch_backpressure(now);
  }
  void on_durable(Ticket ticket, Instant now) {
    invariant(ticket <= last_, "only tickets that were handed out become durable");
    if (ticket > durable_) moved_at_ = now;
    durable_ = std::max(durable_, ticket);
    while (!pending_.empty() && pending_.front().ticket <= durable_) {
      pending_bytes_ -= pending_.front().bytes;
      pending_.pop_front();
    }
    watch_backpressure(now);
  }
  void on_disk_changed(DiskChanged disk, Instant now) {
    disk_ = disk;
    watch_backpressure(now);
  }

  [[nodiscard]] const DiskChanged& disk() const { return disk_; }
  [[nodiscard]] bool is_durable(Ticket ticket) const { return ticket <= durable_; }
  [[nodiscard]] bool is_idle() const { return durable_ == last_; }
  // Too many bytes wait for the disk. The replica then accepts and proposes nothing; heartbeats,
  // promises and reads continue.
  [[nodiscard]] bool is_backpressured() const {
    return pending_bytes_ > bytes_max_ || disk_.backlogged;
  }
  // Whether it was so all the time for `duration`.
  [[nodiscard]] bool is_backpressured_for(Duration duration, Instant now) const {
    return backpressured_since_ && now - *backpressured_since_ >= duration;
  }
  // Whether a record would become durable within about `timeout`.
  [[nodiscard]] bool keeps_up(Duration timeout, Instant now) const {
    return !is_backpressured() && (is_idle() || now - moved_at_ < timeout);
  }

  // Tickets are only compared with each other, so their distance from the last durable one is all
  // that counts.
  [[nodiscard]] std::uint64_t distance(Ticket ticket) const {
    return is_durable(ticket) ? 0 : ticket.value() - durable_.value();
  }
  void hash_into(StateHasher& hasher) const {
    const auto& [bytes_max, last, durable, pending, pending_bytes, moved_at, backpressured_since,
                 disk] = *this;
    hasher.add(distance(last), pending.size());
    for (const auto& [ticket, bytes] : pending) hasher.add(distance(ticket), bytes);
    hasher.add(pending_bytes, backpressured_since, disk.backlogged, disk.full, disk.at_reserve);
    if (!is_idle()) hasher.add(moved_at);
  }

 private:
  void watch_backpressure(Instant now) {
    if (!is_backpressured()) {
      backpressured_since_.reset();
    } else if (!backpressured_since_) {
      backpressured_since_ = now;
    }
  }

  struct Pending {
    Ticket ticket;
    std::size_t bytes = 0;
  };

  std::size_t bytes_max_;
  Ticket last_;
  Ticket durable_;
  std::deque<Pending> pending_;
  std::size_t pending_bytes_ = 0;
  Instant moved_at_;  // when records last became durable, or the log began to write
  std::optional<Instant> backpressured_since_;
  DiskChanged disk_;
};

}  // namespace paxledger::engine
