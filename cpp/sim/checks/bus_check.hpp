// What feeds, named subscribers and replies promise, checked against the list of messages and the
// changes of the model.
#pragma once

#include <map>
#include <set>
#include <string>

#include "sim/checks/agreed_history.hpp"

namespace paxledger::sim {

// sim/activities/feeds.cpp and requests.cpp use these.
inline constexpr std::string_view kNewsPrefix = "work/app/news/";
inline constexpr std::string_view kArchivedTopic = "work/app/news/a";  // the subscriber's topic
inline constexpr std::string_view kPurgedTopic = "work/app/news/b";
inline constexpr std::string_view kSubscriberName = "archive";
inline constexpr std::string_view kRequestTopic = "work/app/calls";
inline constexpr std::string_view kServingGroup = "servers";

// The rules. Each violation starts with the name of its rule.
//  - subscriber: the stored place passes only messages that a reader has acknowledged since the
//    last rewind. A reader gets no message while an earlier one was never acknowledged.
//  - reply: a request ends as a dead letter, or with exactly one reply, which is stored together
//    with its acknowledgement. No key of a reply remains.
class BusCheck {
 public:
  struct News {
    std::string topic;
    std::string value;
  };
  struct Request {
    std::string value;
    bool was_taken = false;
    std::optional<std::string> reply;
    std::optional<std::string> dead;  // the value of the key of its dead letter
  };

  void follow(const AgreedHistory& history);
  void delivered(std::uint64_t number);
  void acknowledged(std::uint64_t number);
  // Call it when all leases have ended.
  void check_no_reply_is_left(const Model& model);

  // Both are by number, and have all that were ever published.
  [[nodiscard]] const std::map<std::uint64_t, News>& news() const { return news_; }
  [[nodiscard]] const std::map<std::uint64_t, Request>& requests() const { return requests_; }
  [[nodiscard]] std::uint64_t place() const { return place_; }
  [[nodiscard]] bool has_subscriber_caught_up() const { return owed_.empty(); }
  [[nodiscard]] std::size_t open_requests() const { return requests_.size() - ended_requests_; }
  [[nodiscard]] std::string take_violation() { return std::exchange(violation_, {}); }

 private:
  // Takes in the messages up to this number.
  void follow_messages(const MessageList& messages, std::uint64_t through);
  void follow_acknowledgements(const MessageList& messages);
  void follow_place(const std::string& value);
  void follow_request(const Model::Change& change, std::string_view kind);

  std::size_t changes_seen_ = 0;
  std::uint64_t messages_seen_ = 0;  // a number
  std::size_t acknowledgements_seen_ = 0;
  std::map<std::uint64_t, News> news_;
  std::uint64_t place_ = 0;
  // Sets of messages of kArchivedTopic.
  std::set<std::uint64_t> owed_;            // above the stored place
  std::set<std::uint64_t> unacknowledged_;  // since the last rewind
  std::set<std::uint64_t> never_acknowledged_;
  std::map<std::uint64_t, Request> requests_;
  std::size_t ended_requests_ = 0;
  std::size_t replies_ = 0;
  std::string violation_;
};

}  // namespace paxledger::sim
