// Records what the checks of a run let pass, and why.
//
// An excuse covers only the parts of the history that it names. All others are still checked.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "sim/checks/agreed_history.hpp"
#include "sim/checks/last_copy.hpp"

namespace paxledger::sim {

// docs/internals/simulation.md explains each.
enum class Excuse : std::uint8_t {
  fault,
  full_disk,
  retention,
  forgery,
  dropped_result,
  tiny_window,
};

class Excuses {
 public:
  void count(Excuse excuse) { used_.insert(excuse); }
  // Returns the names of those that were counted.
  [[nodiscard]] std::vector<std::string> names() const;

  // The loss of a block or of its index also excuses that of the values which the block wrote.
  void excuse(const HistoryPart& part) { parts_.insert(part); }
  void excuse_values_below(Height height) { values_below_ = std::max(values_below_, height); }
  [[nodiscard]] bool covers(const HistoryPart& part) const;
  // Tells whether some part of the history may be lost.
  [[nodiscard]] bool has_loss() const;

  // No block from this one on is excused, and neither is its index.
  [[nodiscard]] Height first_whole() const;
  // Nor does a change from this block on replace an excused value.
  [[nodiscard]] Height first_sound(const AgreedHistory& history) const;

 private:
  std::set<Excuse> used_;
  std::set<HistoryPart> parts_;
  Height values_below_{1};
};

}  // namespace paxledger::sim
