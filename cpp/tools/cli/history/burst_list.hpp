// Prints the bursts of `activity`.
//
// The bursts of Kubernetes are found later than those of plain keys. So the list holds bursts until
// print() is called, and puts the latest first.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "client/history/outages.hpp"
#include "tools/cli/commands.hpp"
#include "undo/kube/bursts/burst.hpp"

namespace paxledger::cli {

class BurstList {
 public:
  BurstList(const CommonOptions& options, Listing& listing, std::uint64_t changes_min,
            std::optional<std::size_t> limit, const client::Outages& outages)
      : options_(options),
        listing_(listing),
        changes_min_(changes_min),
        limit_(limit),
        outages_(outages) {}

  void add(const kv::Tally& keys);
  void add(const kube::Burst& objects);
  // Tells whether it holds bursts of Kubernetes, or too many others to wait for those.
  [[nodiscard]] bool should_print() const;
  void print();

  // is_empty() and is_full() count the bursts that were printed.
  [[nodiscard]] bool is_empty() const { return count_ == 0; }
  [[nodiscard]] bool is_full() const { return count_ == limit_; }
  // Tells whether it has left out a burst with too few changes.
  [[nodiscard]] bool has_small_ones() const { return has_small_ones_; }

 private:
  struct Held {
    kv::Tally changes;
    std::optional<kube::Burst> objects;
  };

  void hold(Held held);
  void print_heading(bool has_objects);

  const CommonOptions& options_;
  Listing& listing_;
  const std::uint64_t changes_min_;
  const std::optional<std::size_t> limit_;
  const client::Outages& outages_;  // Their bursts are shown without times.
  std::vector<Held> held_;
  std::size_t count_ = 0;
  bool holds_objects_ = false;
  bool has_object_columns_ = false;
  bool has_small_ones_ = false;
};

}  // namespace paxledger::cli
