// Which nodes have been well connected, and since when.
#pragma once

#include <cstddef>
#include <map>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "sim/faults/fault.hpp"

namespace paxledger::sim {

// Remembers when each node and each link was last disturbed.
class Connectivity {
 public:
  // Nothing counts as well connected before `begin`.
  explicit Connectivity(Instant begin) : begin_(begin) {}

  void disturb(NodeId node, Instant until);
  void disturb(const Link& link, Instant until);
  void disturb_all(Instant until) { begin_ = until; }

  [[nodiscard]] Instant sound_since(NodeId node) const;
  // Returns `size` of the `candidates`, with `node` among them, such that neither they nor the
  // links between them were disturbed after `since`. Empty if there are none.
  [[nodiscard]] std::vector<NodeId> group_of(NodeId node, const std::vector<NodeId>& candidates,
                                             std::size_t size, Instant since) const;

 private:
  [[nodiscard]] bool fits(NodeId node, const std::vector<NodeId>& group, Instant since) const;
  // Adds candidates from index `first` on. Returns whether the group has reached `size`.
  bool grow(std::vector<NodeId>& group, const std::vector<NodeId>& candidates, std::size_t first,
            std::size_t size, Instant since) const;

  Instant begin_;
  std::map<NodeId, Instant> nodes_;
  std::map<Link, Instant> links_;  // from the lower id to the higher one, for both directions
};

}  // namespace paxledger::sim
