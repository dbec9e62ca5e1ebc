// A burst of Kubernetes: the changes of one incident. Start here to read the files burst_*.
//
// One command changes many kinds, and thus many prefixes. Controllers react for a while, and
// other programs write all the time. So the keys and the pauses alone do not show an incident.
//
//   burst_steps.hpp   reads what each change did, and drops the changes of status
//   burst_join.hpp    decides which of these steps belong together
//   burst_search.hpp  feeds both from the tallies of `activity`, in bounded time and memory
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/kv/changes/tally.hpp"

namespace paxledger::kube {

// The texts of a burst come from keys and values, so they must be escaped for printing.
struct Burst {
  static constexpr std::size_t kNamesMax = 8;  // of objects, of tools and of users

  // The order in which objects are named. The first tell most about an incident.
  enum class Rank : std::uint8_t { container, workload, other, made };

  // The prefix is that of the whole Kubernetes. The counts include what controllers did in reply,
  // which may be later than `until`.
  kv::Tally changes;
  std::string namespace_name;   // the namespace; empty for a burst outside namespaces
  std::set<std::string> kinds;  // of its objects outside namespaces
  std::set<std::pair<Rank, std::string>> objects;
  std::set<std::string> tools;
  std::set<std::string> users;
  std::string release;  // the release, if the burst is one operation of Helm
  bool has_more_objects = false;
  bool has_namespaced = false;  // Some of its objects are in a namespace.
  bool deletes = false;         // `kube undelete` takes it back, rather than `kube undo`.
  bool is_routine = false;      // steady writes, or work of controllers without a cause
  bool is_unfinished = false;   // An object outside namespaces is still terminating.

  // Adds the counts and the names of `other`, and keeps the times and the revisions.
  void include(const Burst& other);
  // The same, but it also ends no earlier than `other`.
  void extend(const Burst& other);

  // Returns names such as "deployment.apps/web", or "pods" for objects that were only counted.
  [[nodiscard]] std::vector<std::string> object_names() const;
};

}  // namespace paxledger::kube
