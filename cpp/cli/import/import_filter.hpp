// What `import` does with keys whose meaning depends on the cluster that they came from: those of
// leases, locks and topics (docs/reference/recipes.md).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "cli/connection.hpp"

namespace paxledger::cli {

class ImportFilter {
 public:
  // Each is "keep", "skip", or empty if the user did not choose.
  struct Choices {
    std::string leased;
    std::string topics;
  };

  // Only the keys of topics need the connection, so a dry run mostly works without a cluster.
  ImportFilter(const Result<Connection>& connection, Choices choices)
      : connection_(connection), choices_(std::move(choices)) {}

  // Whether to write the key. Errors: bad_request, if its topic would lose later messages; those of
  // a read.
  [[nodiscard]] Result<bool> admit(std::string_view key, std::string_view value, bool has_lease);
  // Prints a warning for each kind of key for which the user did not choose.
  void warn() const;
  [[nodiscard]] std::uint64_t skipped() const { return skipped_; }

 private:
  struct Tally {
    std::uint64_t count = 0;
    std::string first;

    void add(std::string_view key) {
      if (count++ == 0) first = key;
    }
  };

  [[nodiscard]] Result<void> check_message_number(std::string_view key, Revision number);

  const Result<Connection>& connection_;
  Choices choices_;
  Revision reached_;  // by the cluster, at least
  std::uint64_t skipped_ = 0;
  Tally claims_;
  Tally leased_;
  Tally topics_;
};

}  // namespace paxledger::cli
