// Injected faults that are not healed yet, as <data_dir>/faults.json keeps them:
//
//   { "links": [ {"from": 1, "to": 2, "block": true, "drop": 0.0, "delay_ms": 0, "jitter_ms": 0,
//                 "duplicate": 0.0, "reorder": 0.0} … ],
//     "killed": [3 …] }
//
// A link that loses large packets also has "drop_large" and "above_bytes".
//
// A link is one direction: what `from` sends to `to`. A process forgets the faults of its links
// when it ends; LocalCluster starts the next one with them.
#pragma once

#include <cstdint>
#include <filesystem>
#include <set>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"

namespace paxledger::local_cluster {

// The faults of one direction of a link, as the user sets them. A node applies them in its
// net::LinkFilter.
struct LinkFaultSetting {
  NodeId from;
  NodeId to;
  bool block = false;
  double drop = 0;  // probability, like duplicate and reorder
  double delay_ms = 0;
  double jitter_ms = 0;  // added to the delay, uniform between 0 and this
  double duplicate = 0;
  double reorder = 0;
  // A packet of more than `above_bytes` is also dropped with this probability.
  double drop_large = 0;
  std::uint64_t above_bytes = 0;

  // Whether it does nothing.
  [[nodiscard]] bool is_clear() const;
  // E.g. "blocked" or "drop 10 %, delay 50 ms + up to 10 ms", or "clear".
  [[nodiscard]] std::string text() const;
  // The argument of the admin action "fault" for the sending node.
  [[nodiscard]] std::string admin_argument() const;

  bool operator==(const LinkFaultSetting&) const = default;
};

// Errors of the fault: bad_request, with the option's name.
[[nodiscard]] Result<void> check(const LinkFaultSetting& fault);

// Invariant: `links` has at most one entry per (from, to). A clear entry belongs to a paused node,
// which is told when it resumes.
struct FaultRecord {
  std::vector<LinkFaultSetting> links;
  std::set<NodeId> killed;

  [[nodiscard]] bool empty() const { return links.empty() && killed.empty(); }
  void set_link(const LinkFaultSetting& fault);     // replaces the fault of the same direction
  void remove_link(const LinkFaultSetting& fault);  // of the same direction
  // The node runs and knows the faults of its links.
  void set_running(NodeId node);
};

[[nodiscard]] std::string to_json(const FaultRecord& record);
// A missing file is an empty record. Errors: io, damaged.
[[nodiscard]] Result<FaultRecord> read_fault_record(const std::filesystem::path& file);
// An empty record removes the file. Errors: io.
[[nodiscard]] Result<void> write_fault_record(const std::filesystem::path& file,
                                              const FaultRecord& record);

}  // namespace paxledger::local_cluster
