// The simulator's own list of all messages: the oracle for the run lists of cpp/core/kv.
//
// The model (model.hpp) sees only keys, and a message is no key. So this list learns the number,
// the bytes and the place of each message from the decided commands and their results. After each
// command it compares itself with the pages, and with the keys `message/N` of the form with keys. A
// message that is missing there must have a reason to go (drop_rules.hpp). All other checks of
// messages rest on this list.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/kv/topics/carry.hpp"
#include "sim/checks/applied_command.hpp"
#include "sim/checks/group_model.hpp"

namespace paxledger::sim {

// The rules, whose violations begin with "messages", or with "group" (group_model.hpp):
//  1. The pages list exactly the kept messages, each at the place that published or carried it.
//  2. A command that carries or converts a message has the bytes of that message.
//  3. A message is dropped only for a reason, and its list remembers the highest such number.
//  4. The parts of a large message go with it, and a deleted topic keeps nothing.
class MessageList {
 public:
  using Numbers = GroupModel::Numbers;

  struct Message {
    std::string list;  // the name of its run list
    std::string value;
    bool is_large = false;
    kv::Location at;            // The height is 0 while it is a key.
    std::uint64_t time = 0;     // of the publish, as cluster time in µs
    std::uint64_t expires = 0;  // the same; 0: never
    Height published;
    std::uint64_t whole = 0;  // of a part: the large message that has it
  };

  // How often the rare things have happened, in messages.
  struct Counts {
    std::uint64_t carried = 0;
    std::uint64_t converted = 0;
    std::uint64_t restored = 0;
    std::uint64_t large = 0;
    std::uint64_t in_ranges = 0;
    std::uint64_t settled_late = 0;
  };

  // Call it after each command. Returns "rule: what is wrong", or nothing.
  [[nodiscard]] std::string follow(const AppliedCommand& applied);

  // All that were ever published, by number.
  [[nodiscard]] const std::map<std::uint64_t, Message>& all() const { return all_; }
  // The numbers of those in one list, in rising order.
  [[nodiscard]] std::span<const std::uint64_t> published(std::string_view list) const;
  [[nodiscard]] const Numbers& kept(std::string_view list) const;
  [[nodiscard]] const std::map<std::string, Numbers, std::less<>>& lists() const { return kept_; }
  // Returns what a reader gets: for a large message, its parts together.
  [[nodiscard]] std::string bytes_of(std::uint64_t number) const;
  [[nodiscard]] bool keeps(std::uint64_t number) const;
  // The blocks that have kept messages, and the lowest of those.
  [[nodiscard]] const std::set<Height>& blocks() const { return blocks_; }
  [[nodiscard]] std::optional<Height> pin() const {
    return blocks_.empty() ? std::nullopt : std::optional(*blocks_.begin());
  }
  // By their prefixes. A group that was deleted stays here.
  [[nodiscard]] const std::map<std::string, GroupModel>& groups() const { return groups_; }
  [[nodiscard]] const Counts& counts() const { return counts_; }
  // Counts the messages that were dropped for this reason (DropRules::reason_to_go).
  [[nodiscard]] std::uint64_t dropped(std::string_view reason) const {
    return dropped_.contains(reason) ? dropped_.at(reason) : 0;
  }

 private:
  void violated(std::string_view rule, std::string_view prefix, const std::string& text);

  void add(const AppliedCommand& applied, const kv::Publication& message, std::uint32_t index);
  void publish(const AppliedCommand& applied, const std::vector<kv::Publication>& messages);
  void publish_due(const AppliedCommand& applied, const kv::TendTopic& tend);
  void follow_carried(const AppliedCommand& applied, std::string_view list, std::string_view body);
  void follow_messages(const AppliedCommand& applied);

  void take(const AppliedCommand& applied, const kv::Take& command,
            const std::vector<kv::Take::Given>& given);
  void settle(const AppliedCommand& applied, const kv::Settle& command);
  void acknowledge(const AppliedCommand& applied, const kv::Append& command);
  void follow_groups(const AppliedCommand& applied);

  // Returns the numbers that the store has in a list, and checks their places.
  [[nodiscard]] Numbers listed_in(const AppliedCommand& applied, const std::string& list);
  void compare(const AppliedCommand& applied, const std::string& list);
  void find_blocks();

  std::map<std::uint64_t, Message> all_;
  // Both are by the name of the list.
  std::map<std::string, std::vector<std::uint64_t>, std::less<>> published_;
  std::map<std::string, Numbers, std::less<>> kept_;
  std::map<std::string, GroupModel> groups_;
  std::set<Height> blocks_;
  Counts counts_;
  std::map<std::string_view, std::uint64_t> dropped_;
  std::string violation_;
};

}  // namespace paxledger::sim
