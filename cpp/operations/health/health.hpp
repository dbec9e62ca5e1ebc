// The verdict on a cluster, from what its nodes report. `paxledger status`, the Python package and
// the console all show this one.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/os/wall_clock.hpp"
#include "operations/health/node_report.hpp"

namespace paxledger::health {

using WallTime = std::chrono::system_clock::time_point;

struct Health {
  struct Problem {
    std::string kind;        // one of operations/health/problem_kinds.hpp
    std::uint32_t node = 0;  // 0 for a problem of the message bus
    std::string text;
  };
  // A voter that is not in the list of reports, as another node sees it.
  struct UnlistedVoter {
    std::uint32_t node = 0;
    bool leads = false;
    bool heard = false;
    std::uint64_t height = 0;
    std::string head;
  };
  // All of it is empty if only nodes of earlier releases answered.
  struct Upkeep {
    struct Line {
      std::string topic;  // such as "mirror", "history", "scrub", "backup" or "zeromq"
      std::string text;
    };
    std::optional<std::uint32_t> history_copies;  // the lowest that a node reports
    std::optional<std::string> history_since;     // the earliest
    std::optional<std::string> last_backup;       // the latest
    std::vector<Line> lines;
  };
  using Table = std::vector<std::vector<std::string>>;  // The first row has the titles.
  // All of it is empty before assess_bus() (bus/bus_health.hpp).
  struct Bus {
    Table entries;
    Table subscribers;
    std::string json;  // an object, whose members to_json() adds
  };

  std::optional<bool> takes_writes;  // nothing: the reports do not tell
  bool serves_reads = false;         // The cluster has a leader, and a node that answered is ready.
  std::size_t survives = 0;          // further failures of voters
  std::vector<std::uint32_t> voters;
  std::vector<std::uint32_t> working;  // the voters that could be part of a majority at once
  std::vector<UnlistedVoter> unlisted;
  std::vector<Problem> attention;     // the worst first
  std::uint32_t cluster_version = 0;  // 0: no node answered
  std::string version_text;           // what `status` says of it, or empty
  std::string verdict;                // one sentence on writes and failures
  std::string advice;                 // one sentence on `attention`
  std::uint64_t data_bytes_max = 0;
  std::uint64_t message_bytes = 0;      // that all topics keep
  std::uint64_t message_bytes_max = 0;  // their budget; 0: none, or unknown
  Upkeep upkeep;
  Bus bus;

  [[nodiscard]] std::string summary() const { return verdict + " " + advice; }
};

// `reports` has an item for each node that was asked. `now` only serves to tell ages.
[[nodiscard]] Health assess(const std::vector<NodeReport>& reports,
                            WallTime now = os::to_time_point(os::wall_now()));

// Does the same for a JSON array, which Python passes. Each item is a node's answer to `status`, or
// else has only "node", if that is known. It may also have "process", "etcd_front" and "joining".
[[nodiscard]] Health assess(std::string_view reports,
                            WallTime now = os::to_time_point(os::wall_now()));

// Returns an object with the fields that docs/reference/commands.md lists for `status`.
[[nodiscard]] std::string to_json(const Health& health);

}  // namespace paxledger::health
