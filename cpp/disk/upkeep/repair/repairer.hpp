// The loop that fills holes. It takes the first need that is due, and does one step for it.
//
// A need that cannot be met now is tried again when a peer returns or holds something else, and
// otherwise after a growing pause. Meanwhile the other needs have their turn.
#pragma once

#include <map>

#include "disk/upkeep/repair/needs.hpp"

namespace paxledger::upkeep {

class Repairer {
 public:
  Repairer(Context& context, Peers& peers) : context_(context), peers_(peers) {}

  Task<> run();
  // Returns the holes, without their times.
  [[nodiscard]] std::vector<Hole> holes(const std::vector<Need>& needs) const;
  // Returns why a need fails on this node's side; empty if none does.
  [[nodiscard]] std::string error() const;

 private:
  struct FailedAttempt {
    Outcome outcome = Outcome::waiting;
    std::string error;
    bool is_premature = false;  // The node had just started, and had not heard all peers yet.
    int count = 0;
    std::uint64_t changes = 0;  // changes() when the attempt began
    Instant not_before;
    Instant due_at;
  };
  using Key = std::pair<Hole::Part, HeightRange>;

  std::optional<Need> next_need();
  [[nodiscard]] bool is_due(const Need& need) const;
  Task<Outcome> attempt(const Need& need);
  void note_failed_attempt(const Need& need, const Result<Outcome>& outcome, Instant began,
                           std::uint64_t changes);
  void note_blocked_pruning(const Need& base);
  void log_news(const std::vector<Need>& needs);
  void limit_quarantine(bool lacks_room);
  [[nodiscard]] std::uint64_t changes() const { return peers_.changes() + steps_; }

  Context& context_;
  Peers& peers_;
  std::map<Key, FailedAttempt> failed_attempts_;
  std::uint64_t steps_ = 0;       // that made progress
  Instant next_base_at_;          // for pruning
  std::set<std::string> logged_;  // the damage that the log has named
  bool has_filled_ = false;       // since the node last had no hole
};

}  // namespace paxledger::upkeep
