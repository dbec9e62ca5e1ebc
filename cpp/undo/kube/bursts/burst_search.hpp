// Finds the bursts of Kubernetes, from the tallies that the nodes count for `activity`.
//
// The tallies tell which kinds have changed when. The search collects some thousand changes, reads
// them kind by kind, and keeps their steps until it joins them.
//
// Invariants:
//  1. Its memory does not depend on the number of changes.
//  2. After `read_time_max` it reads only namespaces and definitions. Of other kinds it then knows
//     only the counts, so a change of status looks like any other write.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "undo/kube/bursts/burst_steps.hpp"

namespace paxledger::kube {

struct BurstQuery {
  std::string namespace_name;               // If set, only the bursts of this namespace are found.
  Duration gap = std::chrono::seconds(15);  // A longer pause ends a burst.
  Duration read_time_max = std::chrono::seconds(30);
  // The number of buffered steps at which the newer ones are joined.
  std::size_t steps_max = 20'000;
};

class BurstSearch {
 public:
  using Sink = std::function<void(const Burst&)>;

  // `sink` gets the bursts, the latest first.
  BurstSearch(Store& store, BurstQuery query, Sink sink)
      : store_(store), query_(std::move(query)), sink_(std::move(sink)) {}

  // Takes the newest second first, and returns whether the tally is one that the query asks for.
  // `kinds` must outlive the search. Errors: those of the store.
  Result<bool> add(const Kinds& kinds, const kv::Tally& tally);
  // Gives out the remaining bursts.
  Result<void> finish();

  // Tells whether it has changes whose bursts it has not given out.
  [[nodiscard]] bool has_pending() const { return !unread_.empty() || !steps_.empty(); }
  // Returns the time of the newest change for which reading was given up.
  [[nodiscard]] std::optional<Timestamp> only_counted_to() const { return only_counted_to_; }

 private:
  // The tallies of one kind.
  struct Unread {
    const Kinds* kinds = nullptr;
    bool is_always_read = false;
    std::vector<kv::Tally> tallies;
  };

  Result<void> read_all_kinds();
  Result<void> read_kind(const Unread& unread);
  void keep(std::vector<BurstStep> steps);
  [[nodiscard]] std::size_t place_of_cut() const;
  void give_out(std::size_t first_step);

  Store& store_;
  const BurstQuery query_;
  const Sink sink_;
  std::map<std::string, Unread> unread_;  // by the prefix of the kind's keys
  std::uint64_t unread_changes_ = 0;
  std::uint64_t second_ = 0;  // of the last tally
  std::uint64_t read_microseconds_ = 0;
  std::optional<Timestamp> only_counted_to_;
  std::vector<BurstStep> steps_;
};

}  // namespace paxledger::kube
