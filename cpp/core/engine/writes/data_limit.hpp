// The limit for the memory of the data (docs/decisions/0030).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/state_hasher.hpp"
#include "core/engine/step.hpp"
#include "core/engine/writes/lowest_limit.hpp"

namespace paxledger::engine {

class DataLimit {
 public:
  // 0: this node has no limit.
  DataLimit(NodeId self, std::uint64_t own_bytes) : limits_(self, own_bytes) {}

  struct Limit : NodeLimit {
    // Whether so little room is left that ordinary writes may not fit.
    [[nodiscard]] bool is_reached_by(std::uint64_t data_bytes) const;
    // How many bytes of results a node with this limit can keep beside the data.
    [[nodiscard]] std::uint64_t for_results() const;
    // Why a write is refused, and what to do.
    [[nodiscard]] std::string explain() const;
  };
  // Returns the lowest limit among this node and these voters.
  [[nodiscard]] Limit lowest(const std::vector<NodeId>& voters) const {
    return {limits_.lowest(voters)};
  }

  void hear(NodeId from, std::uint64_t bytes) { limits_.hear(from, bytes); }

  // Writes a notice when the data has reached the limit, or is below it again.
  void report(const std::vector<NodeId>& voters, const Step& step);

  void hash_into(StateHasher& hasher) const;

 private:
  LowestLimit limits_;
  bool is_reached_ = false;
};

}  // namespace paxledger::engine
