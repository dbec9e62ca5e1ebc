#include "sim/checks/queue_check.hpp"

#include <span>

namespace paxledger::sim {

void QueueCheck::follow(const AgreedHistory& history) {
  if (std::exchange(followed_, history.height()) == history.height()) return;
  const std::vector<Model::Change>& changes = history.model().changes();
  const std::size_t seen = std::exchange(changes_seen_, changes.size());
  for (const Model::Change& change : std::span(changes).subspan(seen)) {
    if (change.item && change.key.starts_with(topic_.prefix)) follow_key(change);
  }
  follow_messages(history.messages());
  for (const std::string_view group : {kSharedGroup, kSingleGroup})
    follow_group(history.messages(), group);
}

void QueueCheck::follow_key(const Model::Change& change) {
  if (change.key.starts_with(topic_.delayed_prefix()))
    delayed_at_[change.item->value] = change.time;
  for (const std::string_view group : {kSharedGroup, kSingleGroup}) {
    if (kv::group_of(change.key) != group) continue;
    const kv::GroupKeys keys(topic_, group);
    const Place place{group, kv::number_in(change.key).value()};
    if (change.key.starts_with(keys.dead_prefix()) && !ended_.emplace(place, true).second)
      violated(change.key + " was put after the end of its message");
    if (change.key.starts_with(keys.delayed_prefix())) failed_at_[place] = change.time;
    if (!change.key.starts_with(keys.open_prefix())) continue;
    if (const auto failed = failed_at_.extract(place))
      check_delay(change.key, change.time, failed.mapped());
  }
}

void QueueCheck::follow_messages(const MessageList& messages) {
  for (const std::uint64_t number : messages.published(topic_.prefix).subspan(values_.size())) {
    const std::string& value = values_[number] = messages.bytes_of(number);
    const std::string name = "message " + std::to_string(number);
    if (!published_.insert(value).second) violated(name + " was published twice");
    if (before_.contains(value) && !published_.contains(before_.at(value)))
      violated(name + " has passed an earlier one of its stream");
    if (const auto delayed = delayed_at_.extract(value))
      check_delay(name, messages.all().at(number).time, delayed.mapped());
  }
}

void QueueCheck::follow_group(const MessageList& messages, std::string_view group) {
  const auto found = messages.groups().find(kv::GroupKeys(topic_, group).prefix);
  if (found == messages.groups().end()) return;
  const std::vector<std::uint64_t>& all = found->second.acknowledged();
  const std::size_t seen = std::exchange(acknowledgements_seen_[group], all.size());
  for (const std::uint64_t number : std::span(all).subspan(seen)) {
    const Place place{group, number};
    const std::string name = "message " + std::to_string(number);
    if (!ended_.emplace(place, false).second) violated(name + " has ended twice");
    if (!acknowledging_.contains(place))
      violated(name + " has ended, although no member acknowledged it");
  }
  const MessageList::Numbers& kept = messages.kept(topic_.prefix);
  for (const auto& [number, value] : values_) {
    if (kept.contains(number)) continue;
    const auto end = ended_.find({group, number});
    if (end == ended_.end() || end->second)
      violated("message " + std::to_string(number) + " was deleted before it was acknowledged");
  }
}

void QueueCheck::check_delay(const std::string& what, std::uint64_t time, std::uint64_t since) {
  const std::uint64_t due = since + kQueueDelayMs * 1000;
  if (time < due) violated(what + " came " + std::to_string(due - time) + " µs early");
}

void QueueCheck::published(const std::string& value) {
  if (!published_.contains(value) && !delayed_at_.contains(value))
    violated("the message with the value " + value + " was confirmed, but not published");
}

void QueueCheck::handed_out(Place place) {
  if (is_ordered_ && place.first == kSingleGroup &&
      std::exchange(last_of_single_, place.second) > place.second)
    violated("the single member got message " + std::to_string(place.second) +
             " after a later one");
}

void QueueCheck::delivered(Place place, std::string_view value) {
  if (!values_.contains(place.second) || values_[place.second] != value)
    violated("message " + std::to_string(place.second) + " has another value");
  handed_out(place);
}

void QueueCheck::acknowledged(Place place) {
  const std::string name = "message " + std::to_string(place.second);
  if (!acknowledged_.insert(place).second) violated(name + " was acknowledged twice");
  if (!ended_.contains(place) || ended_[place])
    violated(name + " was acknowledged, but has not ended so");
}

}  // namespace paxledger::sim
