// What a queue promises, checked against the list of messages and what the members were told.
#pragma once

#include <map>
#include <set>
#include <string>

#include "sim/checks/agreed_history.hpp"

namespace paxledger::sim {

// sim/run/queue.hpp and sim/activities/jobs.cpp use these. Each value is published once.
inline constexpr std::string_view kQueueTopic = "work/queue";
inline constexpr std::string_view kSharedGroup = "shared";
inline constexpr std::string_view kSingleGroup = "single";  // it has one member
inline constexpr std::uint64_t kQueueDelayMs = 250;  // of all messages and retries that have one

// The rules. Each violation starts with "queue".
//  - A message ends once for each group: acknowledged by a member, or dead. It is kept until then.
//  - A member gets the bytes that were published. A stream has neither a hole nor another order.
//  - None comes before its delay is over, by cluster time.
//  - The single member gets no message after a later one.
class QueueCheck {
 public:
  using Place = std::pair<std::string_view, std::uint64_t>;  // a group and a message

  explicit QueueCheck(std::string_view topic = kQueueTopic) : topic_(topic) {}

  // From now on the single group may have a second member.
  void allow_any_order() { is_ordered_ = false; }
  void follow(const AgreedHistory& history);
  void published(const std::string& value);
  // The two values are neighbours in a stream.
  void must_follow(const std::string& value, const std::string& before) { before_[value] = before; }
  void handed_out(Place place);
  void delivered(Place place, std::string_view value);  // the same, with the bytes
  void acknowledging(Place place) { acknowledging_.insert(place); }
  void acknowledged(Place place);
  void violated(const std::string& text) { violation_ = "queue: " + text; }

  [[nodiscard]] std::string take_violation() { return std::exchange(violation_, {}); }
  // Counts each message once for each group in which it has not ended.
  [[nodiscard]] std::size_t backlog() const { return 2 * values_.size() - ended_.size(); }
  [[nodiscard]] bool is_done() const { return delayed_at_.empty() && backlog() == 0; }

 private:
  void follow_key(const Model::Change& change);
  void follow_messages(const MessageList& messages);
  void follow_group(const MessageList& messages, std::string_view group);
  void check_delay(const std::string& what, std::uint64_t time, std::uint64_t since);

  kv::TopicKeys topic_;
  bool is_ordered_ = true;
  Height followed_;
  std::size_t changes_seen_ = 0;
  std::map<std::string_view, std::size_t> acknowledgements_seen_;  // by group
  std::map<std::uint64_t, std::string> values_;
  std::set<std::string> published_;
  std::map<std::string, std::string> before_;        // by value
  std::map<std::string, std::uint64_t> delayed_at_;  // by value
  std::map<Place, std::uint64_t> failed_at_;
  std::map<Place, bool> ended_;  // true: dead
  std::set<Place> acknowledging_;
  std::set<Place> acknowledged_;
  std::uint64_t last_of_single_ = 0;
  std::string violation_;
};

}  // namespace paxledger::sim
