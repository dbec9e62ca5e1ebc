// What `import` does with keys whose meaning depends on the cluster that they came from: those of
// leases, locks (docs/spec/recipes.md) and topics (docs/reference/topics.md).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/ids.hpp"
#include "operations/importer/source.hpp"

namespace paxledger::importer {

class ImportFilter {
 public:
  // Each is "keep", "skip", or empty if the user did not choose.
  struct Choices {
    std::string leased;
    std::string topics;
  };

  // Returns the revision of the cluster. It gets a key that the user must be allowed to read.
  using ReadRevision = std::function<Result<Revision>(std::string_view key)>;

  // Only the keys of topics need the revision, so a dry run mostly works without a cluster.
  ImportFilter(ReadRevision read_revision, Choices choices)
      : read_revision_(std::move(read_revision)), choices_(std::move(choices)) {}

  // Whether to write the key. Errors: bad_request, if the user did not choose for such a key, or if
  // its topic has messages or would lose later ones; those of a read.
  [[nodiscard]] Result<bool> admit(std::string_view key, std::string_view value, bool has_lease);
  // Tells of the locks and claims that were skipped unasked.
  void warn(const Observer& observer) const;
  [[nodiscard]] std::uint64_t skipped() const { return skipped_; }

 private:
  struct Tally {
    std::uint64_t count = 0;
    std::string first;

    void add(std::string_view key) {
      if (count++ == 0) first = key;
    }
  };

  [[nodiscard]] Result<void> check_topic_key(std::string_view key, Revision message);
  [[nodiscard]] Result<void> check_message_number(std::string_view key, Revision number);

  ReadRevision read_revision_;
  Choices choices_;
  Revision reached_;  // by the cluster, at least
  std::uint64_t skipped_ = 0;
  Tally claims_;
};

}  // namespace paxledger::importer
