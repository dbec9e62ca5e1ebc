// Applies the settlements of one command to one group.
//
// A verdict counts only while the member's own `held/N` or holder exists. Otherwise the message may
// be with another member by now, so it is left alone, and counts as lost.
#pragma once

#include <map>

#include "core/kv/topics/ranges.hpp"
#include "core/kv/topics/topic_writer.hpp"

namespace paxledger::kv {

class Settler {
 public:
  Settler(WriteTransaction& writes, TopicWriter& topic, GroupKeys group)
      : writes_(writes), topic_(topic), group_(std::move(group)) {}

  // Returns the first message of the settlement that is not held. It changes no key.
  [[nodiscard]] std::optional<Revision> first_lost(const Settlement& settlement);
  void settle(const Settlement& settlement);
  // Tells whether this key of a lease holds messages of the group.
  [[nodiscard]] bool is_own_key(std::string_view key) const;
  // Gives back what is left of the messages of such a key, as unseen.
  void give_back(const std::string& key, LeaseId lease);
  // Writes the ranges. Call it once, after all settlements.
  void store_ranges();
  // Call it after all changes of groups.
  void drop_acknowledged();

  // The numbers of the messages that were no longer held, as u64.
  [[nodiscard]] const std::string& lost() const { return lost_; }

 private:
  // Returns null unless the settlement is for a range that its member holds.
  [[nodiscard]] HeldRanges* ranges_of(const Settlement& settlement);
  [[nodiscard]] bool holds_single(const Settlement& settlement, Revision message) const;
  void settle_single(const Settlement& settlement, Revision message);
  void settle_range(const Settlement& settlement, NumberRange numbers);
  void record_failure(const Settlement& settlement, Revision message, std::uint64_t attempts);

  WriteTransaction& writes_;
  TopicWriter& topic_;
  const GroupKeys group_;
  const std::string held_ = group_.held_prefix();
  const std::string open_ = group_.open_prefix();
  const bool has_ranges_ = writes_.version() >= kRunsVersion;
  std::map<Revision, HeldRanges> ranges_;  // by the numbers of their holders
  std::vector<NumberRange> acknowledged_;
  std::string lost_;
};

}  // namespace paxledger::kv
