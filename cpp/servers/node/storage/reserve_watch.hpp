// Decides whether a node has reached the reserve of its disk (docs/decisions/0141).
#pragma once

#include <cstdint>

#include "network/config/configuration.hpp"

namespace paxledger::node {

struct DiskLimit {
  std::uint64_t reserve_bytes = 0;
  std::uint64_t stop_bytes = 0;  // the reserve, and what the node may still write after a stop
};

// The node and a mirror both stop at limit(). The caller measures the disk in another thread.
class ReserveWatch {
 public:
  ReserveWatch() = default;
  // `capacity_bytes` is the size of the file system, or 0 if that is unknown.
  ReserveWatch(const config::Configuration& configuration, std::uint64_t capacity_bytes);

  struct Sizes {
    std::uint64_t free_bytes = 0;
    std::uint64_t data_bytes = 0;
    std::uint64_t block_bytes = 0;   // of the block files, as they are stored
    std::uint64_t queued_bytes = 0;  // of the blocks that are not written yet
  };
  void update(const Sizes& sizes);

  [[nodiscard]] const DiskLimit& limit() const { return limit_; }
  [[nodiscard]] bool is_reached() const { return is_reached_; }
  // Returns the free space that writes need. After a stop it is higher, so that they do not stop
  // again at once.
  [[nodiscard]] std::uint64_t needed_bytes() const;

 private:
  config::ServiceSettings service_;
  DiskLimit limit_;
  bool is_reached_ = false;
};

}  // namespace paxledger::node
