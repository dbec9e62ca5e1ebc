// The verdict on a cluster, from what its nodes report. `paxledger status`, the Python package and
// the console all show this one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace paxledger::control {

struct Health {
  struct Problem {
    std::string kind;  // docs/guide/command-line.md lists them
    std::uint32_t node = 0;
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

  std::optional<bool> takes_writes;  // nothing: the reports do not tell
  std::size_t survives = 0;          // further failures of voters
  std::vector<std::uint32_t> voters;
  std::vector<UnlistedVoter> unlisted;
  std::vector<Problem> attention;     // the worst first
  std::uint32_t cluster_version = 0;  // 0: no node answered
  std::string version_text;           // one sentence on it, or empty
  std::string verdict;                // one sentence on writes and failures
  std::string advice;                 // one sentence on `attention`

  [[nodiscard]] std::string summary() const { return verdict + " " + advice; }
};

// `reports` is a JSON array with an object for each node that was asked: its answer to `status`
// (docs/reference/http.md), or else only "node", if that is known. "process" may say that the node
// is "stopped" or "paused", and "etcd_front" the same of its front. Fields that are missing or have
// another type count as unknown.
[[nodiscard]] Health assess(std::string_view reports);

// An object with takes_writes, survives, voters, cluster_version, attention and summary.
[[nodiscard]] std::string to_json(const Health& health);

}  // namespace paxledger::control
