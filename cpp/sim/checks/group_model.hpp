// What a consumer group has handed out and not finished, derived from commands and their results.
//
// It has one entry for each message, and knows nothing of how ranges are split. MessageList
// (message_list.hpp) has one for each group, and compares it with the group's keys.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/kv/topics/commands.hpp"
#include "sim/checks/model.hpp"

namespace paxledger::sim {

// A function that returns a text says what is wrong, or nothing. `kept` has the numbers of the
// messages that the topic keeps. The rules:
//  1. A take gives the next kept messages after the cursor, or unfinished ones that are neither
//     held nor dead. It counts each attempt that a member has seen.
//  2. A settlement takes effect exactly for the messages that its take still holds.
//  3. The keys list exactly the unfinished messages, each once, and have the keys of their holders.
class GroupModel {
 public:
  using Numbers = std::set<std::uint64_t>;

  [[nodiscard]] std::string take(const kv::GroupKeys& keys, const kv::Take::Given& given,
                                 LeaseId lease, Revision token, const Numbers& kept);
  // A take has made a dead letter.
  [[nodiscard]] std::string give_up(std::uint64_t number, std::uint64_t attempts_max);
  // Returns the numbers of the settlement that its take no longer holds.
  [[nodiscard]] std::vector<Revision> lost_of(const kv::Settlement& settlement) const;
  void settle(const kv::Settlement& settlement);
  // The messages that are held under this lease come again, and their attempt does not count.
  void give_back(LeaseId lease);
  void edit(const kv::EditTopic::Edit& edit, Revision revision);
  // A transaction, or the end of a lease, has changed a key of the group.
  void follow_key(const kv::GroupKeys& keys, const Model::Change& change);

  [[nodiscard]] std::string compare(const kv::GroupKeys& keys, const Model::State& state,
                                    const Numbers& kept) const;

  [[nodiscard]] bool exists() const { return cursor_.has_value(); }
  [[nodiscard]] bool has_finished(std::uint64_t number) const {
    return number <= cursor_.value_or(0) && !unfinished_.contains(number);
  }
  [[nodiscard]] bool is_held(std::uint64_t number) const;
  [[nodiscard]] bool is_dead(std::uint64_t number) const;
  // All that members have acknowledged, in that order.
  [[nodiscard]] const std::vector<std::uint64_t>& acknowledged() const { return acknowledged_; }

 private:
  struct Unfinished {
    std::uint64_t attempts = 0;
    bool is_dead = false;
    std::string held_key;  // empty unless a member holds it
    Revision token;
    LeaseId lease;
  };

  [[nodiscard]] bool holds(const kv::Settlement& settlement, Revision number) const;

  std::optional<std::uint64_t> cursor_;
  std::map<std::uint64_t, Unfinished> unfinished_;
  std::vector<std::uint64_t> acknowledged_;
};

}  // namespace paxledger::sim
