#include "sim/checks/drop_rules.hpp"

#include <algorithm>
#include <iterator>

#include "core/kv/runs/published.hpp"

namespace paxledger::sim {

kv::Retention retention_in(const Model::State& keys, const kv::TopicKeys& topic) {
  const auto named = keys.find(topic.retention_key());
  kv::Retention retention;
  if (named != keys.end()) {
    if (const auto parsed = kv::Retention::parse(named->second.value)) retention = *parsed;
  }
  retention.until_acked = keys.contains(topic.until_acked_key());
  retention.is_default = named == keys.end() && !retention.until_acked;
  return retention;
}

DropRules::DropRules(const AppliedCommand& applied, const MessageList& messages,
                     const std::string& list)
    : applied_(applied),
      messages_(messages),
      kept_(messages.kept(list)),
      topic_(kv::topic_of(list)),
      is_of_parts_(list != topic_.prefix),
      retention_(retention_in(applied.keys, topic_)) {
  const std::string published = kv::published_key_of(list);
  is_deleted_ = !applied.keys.contains(published) && applied.names(published);
  for (const auto& [prefix, group] : messages.groups()) {
    if (prefix.starts_with(topic_.prefix) && group.exists()) groups_.push_back(&group);
  }
}

std::string_view DropRules::reason_to_go(std::uint64_t number) const {
  const MessageList::Message& message = messages_.all().at(number);
  if (is_deleted_ && message.at.height != Height(0)) return "deleted";
  if (is_of_parts_) return is_part_unused(number) ? "part" : "";
  if (message.expires != 0 && message.expires <= applied_.time) return "age";
  if (applied_.names(kv::with_number(topic_.message_prefix(), Revision(number)))) return "deleted";
  if (is_purged(number)) return "purged";
  if (retention_.until_acked && !groups_.empty() && have_groups_finished(number))
    return "acknowledged";
  const auto newer = std::distance(kept_.upper_bound(number), kept_.end());
  if (retention_.keep != 0 && static_cast<std::uint64_t>(newer) >= retention_.keep) return "count";
  const bool makes_room = applied_.command.as<kv::DropFinished>() != nullptr;
  return makes_room && retention_.is_default && have_readers_finished(number) ? "finished" : "";
}

bool DropRules::must_go(std::uint64_t number) const {
  const MessageList::Message& message = messages_.all().at(number);
  if (is_deleted_ && message.at.height != Height(0)) return true;
  return message.whole != 0 && !messages_.keeps(message.whole);
}

bool DropRules::is_part_unused(std::uint64_t number) const {
  const std::uint64_t whole = messages_.all().at(number).whole;
  if (whole != 0) return !messages_.keeps(whole);
  return applied_.names(kv::with_number(topic_.upload_prefix(), Revision(number)));
}

bool DropRules::is_purged(std::uint64_t number) const {
  const auto* const command = applied_.command.as<kv::EditTopic>();
  if (command == nullptr) return false;
  const auto [action, first, last] = command->edit();
  const auto spares = [number](const GroupModel* group) {
    return group->is_held(number) || group->is_dead(number);
  };
  return action == kv::EditTopic::Action::purge && number >= first && number <= last &&
         std::ranges::none_of(groups_, spares);
}

bool DropRules::have_groups_finished(std::uint64_t number) const {
  return std::ranges::all_of(
      groups_, [number](const GroupModel* group) { return group->has_finished(number); });
}

bool DropRules::have_readers_finished(std::uint64_t number) const {
  constexpr std::string_view kPlace = R"("after":")";
  const Model::State& keys = applied_.keys;
  const std::string subscribers = topic_.subscribers_prefix();
  bool has_reader = !groups_.empty();
  for (auto each = keys.lower_bound(subscribers);
       each != keys.end() && each->first.starts_with(subscribers); ++each) {
    const std::string_view value = each->second.value;
    const std::size_t at = value.find(kPlace);
    if (at == std::string_view::npos || kv::decimal_in(value.substr(at + kPlace.size())) < number)
      return false;
    has_reader = true;
  }
  return (has_reader || keys.contains(topic_.transient_key())) && have_groups_finished(number);
}

}  // namespace paxledger::sim
