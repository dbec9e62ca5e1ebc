// What topics promise, checked against the changes of their keys and what the members were told.
#pragma once

#include <array>
#include <map>
#include <set>
#include <string>

#include "sim/checks/model.hpp"

namespace paxledger::sim {

// sim/run/queue.hpp and sim/activities/jobs.cpp use these. Each value is published once.
inline constexpr std::string_view kQueueTopic = "work/queue";
inline constexpr std::string_view kSharedGroup = "shared";
inline constexpr std::string_view kSingleGroup = "single";  // it has one member
inline constexpr std::uint64_t kQueueDelayMs = 250;  // of all messages and retries that have one

// The rules. Each violation starts with "queue".
//  - A message ends once for each group: acknowledged by a member, or dead. It is kept until then.
//  - None comes before its delay is over, by cluster time.
//  - The single member gets no message after a later one.
class QueueCheck {
 public:
  using Place = std::pair<std::string_view, std::uint64_t>;  // a group and a message

  explicit QueueCheck(std::string_view topic = kQueueTopic) : topic_(topic) {}

  // From now on the single group may have a second member.
  void allow_any_order() { is_ordered_ = false; }
  void follow(const Model& model);
  void published(const std::string& value);
  void delivered(Place place, std::string_view value);
  void acknowledging(Place place) { acknowledging_.insert(place); }
  void acknowledged(Place place);
  void violated(const std::string& text) { violation_ = "queue: " + text; }

  [[nodiscard]] std::string take_violation() { return std::exchange(violation_, {}); }
  // Counts each message once for each group in which it has not ended.
  [[nodiscard]] std::size_t backlog() const { return 2 * values_.size() - ended_.size(); }
  [[nodiscard]] bool is_done() const { return delayed_at_.empty() && backlog() == 0; }

 private:
  void follow_group(const Model::Change& change, Place place, std::string_view kind);
  void check_delay(const Model::Change& change, std::uint64_t since);

  std::string_view topic_;
  bool is_ordered_ = true;
  std::size_t changes_seen_ = 0;
  std::map<std::uint64_t, std::string> values_;
  std::set<std::string> published_;
  std::map<std::string, std::uint64_t> delayed_at_;  // by value
  std::map<Place, std::uint64_t> failed_at_;
  std::map<Place, bool> ended_;  // true: dead
  std::set<Place> acknowledging_;
  std::set<Place> acknowledged_;
  std::uint64_t last_of_single_ = 0;
  std::string violation_;
};

}  // namespace paxledger::sim
