#include "sim/checks/bus_check.hpp"

#include <span>

namespace paxledger::sim {

void BusCheck::follow(const Model& model) {
  const std::size_t seen = std::exchange(changes_seen_, model.changes().size());
  for (const Model::Change& change : std::span(model.changes()).subspan(seen)) {
    const std::size_t mark = change.key.find('#');
    if (mark == std::string::npos) continue;
    const std::string topic = change.key.substr(0, mark);
    const std::string_view rest = std::string_view(change.key).substr(mark + 1);
    const std::uint64_t number =
        std::strtoull(change.key.c_str() + change.key.rfind('/') + 1, nullptr, 10);
    if (topic == kRequestTopic) follow_request(change, rest.substr(rest.find('#') + 1), number);
    if (!topic.starts_with(kNewsPrefix) || !change.item) continue;
    if (rest.starts_with("subscriber/")) follow_place(change.item->value);
    if (!rest.starts_with("topic/message/")) continue;
    news_[number] = {change.key, topic, change.item->value};
    if (topic != kArchivedTopic) continue;
    for (auto* const numbers : {&owed_, &unacknowledged_, &never_acknowledged_}) {
      numbers->insert(number);
    }
  }
}

void BusCheck::follow_place(const std::string& value) {
  const auto field = [&value](const std::string& name) {
    return std::stoull(value.substr(value.find(name) + name.size() + 3, 20));
  };
  place_ = field("after");
  owed_.clear();
  for (auto each = news_.upper_bound(place_); each != news_.end(); ++each) {
    if (each->second.topic == kArchivedTopic) owed_.insert(each->first);
  }
  const bool is_rewind = field("token") == 0;
  if (is_rewind) {
    unacknowledged_ = owed_;
    never_acknowledged_.erase(never_acknowledged_.begin(), never_acknowledged_.upper_bound(place_));
  } else if (!unacknowledged_.empty() && *unacknowledged_.begin() <= place_) {
    violation_ = "subscriber: its place " + std::to_string(place_) + " has passed message " +
                 std::to_string(*unacknowledged_.begin()) + " without an acknowledgement";
  }
}

void BusCheck::delivered(std::uint64_t number) {
  if (never_acknowledged_.empty() || *never_acknowledged_.begin() >= number) return;
  violation_ = "subscriber: it begins with message " + std::to_string(number) + ", and skips " +
               std::to_string(*never_acknowledged_.begin());
}

void BusCheck::acknowledged(std::uint64_t number) {
  unacknowledged_.erase(number);
  never_acknowledged_.erase(number);
}

// The changes of a revision come in the order of their keys: reply, dead, held, open, message.
void BusCheck::follow_request(const Model::Change& change, std::string_view kind,
                              std::uint64_t number) {
  if (kind.starts_with("topic/message/") && change.item) requests_[number] = {change.item->value};
  const auto found = requests_.find(number);
  if (found == requests_.end()) return;
  Request& request = found->second;
  const std::string subject = "reply: request " + std::to_string(number);
  if (change.item && (kind.starts_with("reply/") || kind.starts_with("dead/"))) {
    if (request.reply || request.dead) violation_ = subject + " has ended twice";
    (kind.starts_with("reply/") ? request.reply : request.dead) = change.item->value;
    request.replied_at = change.revision;
    ++ended_requests_;
  } else if (change.item && kind.starts_with("held/")) {
    request.was_taken = true;
  } else if (!change.item && kind.starts_with("open/") && request.replied_at != change.revision) {
    violation_ = subject + " was acknowledged without a reply";
  }
}

void BusCheck::check_no_reply_is_left(const Model& model) {
  const std::string prefix = std::string(kRequestTopic) + "#reply/";
  const auto first = model.state().lower_bound(prefix);
  if (first != model.state().end() && first->first.starts_with(prefix)) {
    violation_ = "reply: the key " + first->first + " is left behind";
  }
}

}  // namespace paxledger::sim
