#include "sim/checks/bus_check.hpp"

#include <span>

#include "core/kv/topics/ranges.hpp"

namespace paxledger::sim {

void BusCheck::follow(const AgreedHistory& history) {
  const std::vector<Model::Change>& changes = history.model().changes();
  const std::size_t seen = std::exchange(changes_seen_, changes.size());
  for (const Model::Change& change : std::span(changes).subspan(seen)) {
    follow_messages(history.messages(), change.revision);
    const std::size_t mark = change.key.find('#');
    if (mark == std::string::npos || !change.item) continue;
    const std::string topic = change.key.substr(0, mark);
    const std::string_view rest = std::string_view(change.key).substr(mark + 1);
    if (topic == kRequestTopic) follow_request(change, rest.substr(rest.find('#') + 1));
    if (topic.starts_with(kNewsPrefix) && rest.starts_with("subscriber/"))
      follow_place(change.item->value);
  }
  follow_acknowledgements(history.messages());
}

void BusCheck::follow_messages(const MessageList& messages, std::uint64_t through) {
  for (auto each = messages.all().upper_bound(messages_seen_);
       each != messages.all().end() && each->first <= through; ++each) {
    const auto& [number, message] = *each;
    messages_seen_ = number;
    if (message.list.ends_with(kv::kPartsName)) continue;
    const std::string topic(kv::topic_of(message.list));
    if (topic == kRequestTopic) requests_[number] = {message.value};
    if (topic.starts_with(kNewsPrefix)) news_[number] = {topic, messages.bytes_of(number)};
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

void BusCheck::follow_request(const Model::Change& change, std::string_view kind) {
  const std::uint64_t number = kv::number_in(change.key).value();
  if (kind.starts_with("held/") || kind.starts_with("holder/")) {
    const kv::Entry holder{change.key, change.item->value};
    const std::uint64_t first =
        kind.starts_with("held/") ? number : kv::first_of_holder(holder).value();
    for (auto each = requests_.lower_bound(first); each != requests_.upper_bound(number); ++each)
      each->second.was_taken = true;
  }
  const auto found = requests_.find(number);
  if (found == requests_.end() || !(kind.starts_with("reply/") || kind.starts_with("dead/")))
    return;
  Request& request = found->second;
  if (request.reply || request.dead)
    violation_ = "reply: request " + std::to_string(number) + " has ended twice";
  (kind.starts_with("reply/") ? request.reply : request.dead) = change.item->value;
  ++ended_requests_;
  if (request.reply) ++replies_;
}

// Both have followed the same commands, so each acknowledgement must have its reply by now.
void BusCheck::follow_acknowledgements(const MessageList& messages) {
  const kv::GroupKeys servers(kv::TopicKeys(kRequestTopic), kServingGroup);
  const auto group = messages.groups().find(servers.prefix);
  if (group == messages.groups().end()) return;
  const std::vector<std::uint64_t>& all = group->second.acknowledged();
  const std::size_t seen = std::exchange(acknowledgements_seen_, all.size());
  for (const std::uint64_t number : std::span(all).subspan(seen)) {
    if (!requests_.at(number).reply)
      violation_ = "reply: request " + std::to_string(number) + " was acknowledged without a reply";
  }
  if (replies_ > all.size()) violation_ = "reply: one is stored without its acknowledgement";
}

void BusCheck::check_no_reply_is_left(const Model& model) {
  const std::string prefix = std::string(kRequestTopic) + "#reply/";
  const auto first = model.state().lower_bound(prefix);
  if (first != model.state().end() && first->first.starts_with(prefix)) {
    violation_ = "reply: the key " + first->first + " is left behind";
  }
}

}  // namespace paxledger::sim
