// When each node last passed the check of a watching client (dispatcher_polls.cpp). The clients of
// a process share this, so that one of them checks a node for all.
#pragma once

#include <algorithm>
#include <compare>
#include <map>
#include <mutex>
#include <optional>
#include <string>

#include "base/ids.hpp"
#include "client/transport/host.hpp"

namespace paxledger::client {

// Thread-safe.
class NodeChecks {
 public:
  // A check holds only for the same user, and for the same way to the same node. The endpoint alone
  // may be that of a load balancer.
  struct Subject {
    std::string public_key;
    std::string endpoint;
    ClusterId cluster;
    NodeId node;
    auto operator<=>(const Subject&) const = default;
  };

  void note_passed(const Subject& subject, Clock::time_point began) {
    const std::lock_guard lock(mutex_);
    if (passed_.size() >= kSubjectsMax) passed_.clear();  // This only causes further checks.
    Clock::time_point& newest = passed_[subject];
    newest = std::max(newest, began);
  }

  // Returns when the newest check began that the node has passed.
  [[nodiscard]] std::optional<Clock::time_point> last_passed(const Subject& subject) const {
    const std::lock_guard lock(mutex_);
    const auto found = passed_.find(subject);
    if (found == passed_.end()) return std::nullopt;
    return found->second;
  }

 private:
  static constexpr std::size_t kSubjectsMax = 4096;

  mutable std::mutex mutex_;
  std::map<Subject, Clock::time_point> passed_;
};

}  // namespace paxledger::client
