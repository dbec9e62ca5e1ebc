#include "sim/checks/queue_check.hpp"

#include <span>

namespace paxledger::sim {

// The changes of a revision come in the order of their keys: dead, delayed, open, message.
void QueueCheck::follow(const Model& model) {
  const std::string prefix = std::string(topic_) + "#topic/";
  const std::size_t seen = std::exchange(changes_seen_, model.changes().size());
  for (const Model::Change& change : std::span(model.changes()).subspan(seen)) {
    if (!change.key.starts_with(prefix)) continue;
    const std::string_view rest = std::string_view(change.key).substr(prefix.size());
    const std::uint64_t number =
        std::strtoull(change.key.c_str() + change.key.rfind('/') + 1, nullptr, 10);
    if (rest.starts_with("delayed/") && change.item) delayed_at_[change.item->value] = change.time;
    if (rest.starts_with("message/") && change.item) {
      if (!values_.empty() && number <= values_.rbegin()->first)
        violated(change.key + " is out of order");
      values_[number] = change.item->value;
      if (!published_.insert(change.item->value).second)
        violated(change.key + " was published twice");
      if (const auto delayed = delayed_at_.extract(change.item->value))
        check_delay(change, delayed.mapped());
    }
    for (const std::string_view group : {kSharedGroup, kSingleGroup}) {
      const Place place{group, number};
      if (rest.starts_with("group/" + std::string(group)))
        follow_group(change, place, rest.substr(rest.find('#') + 1));
      if (rest.starts_with("message/") && !change.item &&
          (!ended_.contains(place) || ended_[place]))
        violated(change.key + " was deleted before it was acknowledged");
    }
  }
}

void QueueCheck::follow_group(const Model::Change& change, Place place, std::string_view kind) {
  if (change.item && ended_.contains(place))
    violated(change.key + " was put after the end of its message");
  if (change.item && kind.starts_with("dead/")) ended_[place] = true;
  if (change.item && kind.starts_with("delayed/")) failed_at_[place] = change.time;
  if (change.item && change.previous && kind.starts_with("held/"))
    violated(change.key + " has two holders");
  if (!kind.starts_with("open/")) return;
  if (change.item) {
    if (const auto failed = failed_at_.extract(place)) check_delay(change, failed.mapped());
  } else if (!failed_at_.contains(place) && ended_.emplace(place, false).second &&
             !acknowledging_.contains(place)) {
    violated(change.key + " is gone, although no member acknowledged it");
  }
}

void QueueCheck::check_delay(const Model::Change& change, std::uint64_t since) {
  const std::uint64_t due = since + kQueueDelayMs * 1000;
  if (change.time < due)
    violated(change.key + " came " + std::to_string(due - change.time) + " µs early");
}

void QueueCheck::published(const std::string& value) {
  if (!published_.contains(value) && !delayed_at_.contains(value))
    violated("the message with the value " + value + " was confirmed, but not published");
}

void QueueCheck::delivered(Place place, std::string_view value) {
  const std::string name = "message " + std::to_string(place.second);
  if (!values_.contains(place.second) || values_[place.second] != value)
    violated(name + " has another value");
  if (is_ordered_ && place.first == kSingleGroup &&
      std::exchange(last_of_single_, place.second) > place.second)
    violated("the single member got " + name + " after a later one");
}

void QueueCheck::acknowledged(Place place) {
  const std::string name = "message " + std::to_string(place.second);
  if (!acknowledged_.insert(place).second) violated(name + " was acknowledged twice");
  if (!ended_.contains(place) || ended_[place])
    violated(name + " was acknowledged, but has not ended so");
}

}  // namespace paxledger::sim
