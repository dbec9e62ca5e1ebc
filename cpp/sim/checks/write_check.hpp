// Compares what the real client said of each write with what the write did to the model.
#pragma once

#include <map>
#include <set>
#include <string>

#include "sim/checks/model.hpp"

namespace paxledger::sim {

// Each write has a number of its own, by which the check finds it among the changes.
inline constexpr std::string_view kValuesPrefix = "work/app/value/";  // A put stores its number.
inline constexpr std::string_view kSumKey = "work/app/sum";  // An increment adds its number.
// A transaction reads this key, and writes one more.
inline constexpr std::string_view kTransactionsKey = "work/app/transactions";

// Each function returns "rule: what is wrong", or nothing. The rules:
//  - exactly-once: a call changes the data at most once, whichever sessions it has used.
//  - outcome: a call that succeeded has made the revision that it names. One that failed has no
//    effect, even later, unless it said that its outcome is unknown.
//  - transaction: none overwrites a change that it has not read.
class WriteCheck {
 public:
  [[nodiscard]] std::uint64_t next_number() { return ++last_number_; }
  [[nodiscard]] std::string follow(const Model& model);
  // Precondition of these two: follow() has seen the newest changes.
  [[nodiscard]] std::string succeeded(std::uint64_t number, std::uint64_t revision) const;
  [[nodiscard]] std::string check_refused() const;
  void refused(std::uint64_t number) { refused_.insert(number); }

 private:
  std::uint64_t last_number_ = 0;
  std::size_t changes_seen_ = 0;
  std::map<std::uint64_t, std::uint64_t> revisions_;  // by the number of the write
  std::set<std::uint64_t> refused_;
};

}  // namespace paxledger::sim
