// The few fields of a node's status from which `backup` and `prune` choose what to do.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

namespace paxledger::control {

struct NodeSummary {
  // Reads the JSON of `status`. A field that is missing or malformed keeps its default.
  [[nodiscard]] static NodeSummary parse(std::string_view status, bool is_reachable);

  std::uint32_t node = 0;
  bool is_reachable = false;
  bool is_ready = false;
  bool is_non_voting = false;
  bool has_leader = false;
  bool has_first_block = false;
  bool has_full_disk = false;
  std::vector<std::uint32_t> voters;
  std::vector<std::uint32_t> peers_with_room;  // The node hears them, and their disks are not full.
};

// Tells whether a voter has a full disk, and too few others that run have room.
[[nodiscard]] bool full_disks_stop_writes(const std::vector<NodeSummary>& nodes);

}  // namespace paxledger::control
