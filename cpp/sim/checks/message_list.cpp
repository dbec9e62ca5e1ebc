#include "sim/checks/message_list.hpp"

#include <algorithm>
#include <utility>

#include "core/kv/runs/run_list.hpp"
#include "core/kv/topics/large_messages.hpp"
#include "core/kv/topics_as_keys/conversion.hpp"
#include "core/kv/topics_as_keys/publish.hpp"
#include "core/kv/topics_as_keys/take_keys.hpp"
#include "sim/checks/drop_rules.hpp"

namespace paxledger::sim {
namespace {

std::vector<kv::Publication> publications_of(const kv::Append& append) {
  std::vector<kv::Publication> all;
  for (const kv::Section& each : append.parts().sections) {
    for (ByteReader in(each.values); !in.empty();)
      all.push_back(
          {each.list, in.varint_sized(), each.delay_ms, each.id, each.id_ms, each.is_large});
  }
  return all;
}

std::vector<kv::Publication> publications_of(const kv::Publish& publish) {
  std::vector<kv::Publication> all;
  for (ByteReader in(publish.list()); !in.empty();) all.push_back(kv::read_publication(in));
  return all;
}

bool conditions_held(const kv::CommandResult& result) {
  return ByteReader(ByteReader(result.value.view()).sized()).sized().empty();
}

// Returns the names of the topics that the command has named or changed.
std::set<std::string> topics_of(const AppliedCommand& applied) {
  std::set<std::string> names;
  for (const Model::Change& change : applied.changes) names.emplace(kv::topic_of(change.key));
  std::visit(
      [&names]<class Kind>(const Kind& operation) {
        if constexpr (std::is_base_of_v<kv::TopicOperation<Kind>, Kind>)
          names.emplace(kv::topic_of(operation.prefix));
      },
      applied.command.operation);
  names.erase("");
  return names;
}

}  // namespace

std::string MessageList::follow(const AppliedCommand& applied) {
  if (applied.effect.repeated) return {};
  for (const Model::Change& change : applied.changes) {
    if (kv::group_of(change.key).empty() || !applied.names(change.key)) continue;
    const kv::GroupKeys keys = kv::GroupKeys::of(change.key);
    groups_[keys.prefix].follow_key(keys, change);
  }
  if (const auto* const append = applied.command.as<kv::Append>()) acknowledge(applied, *append);
  if (applied.effect.result.code == ErrorCode::ok) {
    follow_messages(applied);
    follow_groups(applied);
  }

  const std::set<std::string> topics = topics_of(applied);
  for (const std::string& name : topics) {
    const kv::TopicKeys topic(name);
    compare(applied, topic.prefix);
    compare(applied, topic.parts_prefix());
    for (const auto& [prefix, group] : groups_) {
      if (!prefix.starts_with(topic.prefix)) continue;
      const kv::GroupKeys keys = kv::GroupKeys::of(prefix);
      violated("group", prefix, group.compare(keys, applied.keys, kept(topic.prefix)));
    }
  }
  if (!topics.empty()) find_blocks();
  return std::exchange(violation_, {});
}

void MessageList::violated(std::string_view rule, std::string_view prefix,
                           const std::string& text) {
  if (text.empty() || !violation_.empty()) return;
  violation_ = std::string(rule) + ": " + std::string(prefix) + " " + text;
}

// --- messages -----------------------------------------------------------------------------------

void MessageList::follow_messages(const AppliedCommand& applied) {
  const kv::Command& command = applied.command;
  if (const auto* const append = command.as<kv::Append>()) {
    publish(applied, publications_of(*append));
  } else if (const auto* const old = command.as<kv::Publish>()) {
    publish(applied, publications_of(*old));
  } else if (const auto* const tend = command.as<kv::TendTopic>()) {
    publish_due(applied, *tend);
  } else if (const auto* const carry = command.as<kv::Carry>()) {
    follow_carried(applied, carry->prefix, carry->body);
  } else if (const auto* const convert = command.as<kv::ConvertTopic>()) {
    follow_carried(applied, convert->prefix, convert->body);
  } else if (const auto* const restore = command.as<kv::RestoreMessages>()) {
    follow_carried(applied, restore->prefix, restore->body);
  }
}

void MessageList::add(const AppliedCommand& applied, const kv::Publication& message,
                      std::uint32_t index) {
  const std::uint64_t number = applied.began_at.value() + 1 + index;
  Message& added = all_[number];
  added = {std::string(message.topic), std::string(message.value), message.is_large};
  added.time = applied.time;
  added.published = applied.at.height;
  if (applied.store.version() >= kv::kRunsVersion)
    added.at = {applied.at.height, applied.at.command, index};
  const kv::TopicKeys topic(kv::topic_of(message.topic));
  const std::uint64_t age_ms = retention_in(applied.keys, topic).keep_for_ms;
  if (age_ms != 0) added.expires = applied.time + 1000 * age_ms;
  published_[added.list].push_back(number);
  kept_[added.list].insert(number);
  if (!message.is_large) return;

  ++counts_.large;
  for (const Revision part : kv::Manifest::parse(message.value).value_or(kv::Manifest()).parts) {
    if (!kept(topic.parts_prefix()).contains(part.value()) ||
        std::exchange(all_.at(part.value()).whole, number) != 0) {
      violated("messages", added.list, "publishes a large message that lacks a part of its own");
    }
  }
}

// A repeated message has the number of its original, and a delayed one gets its number later.
void MessageList::publish(const AppliedCommand& applied,
                          const std::vector<kv::Publication>& messages) {
  const kv::CommandResult& result = applied.effect.result;
  if (!conditions_held(result)) return;
  const std::vector<Revision> numbers =
      kv::Append::Published::of(result.value.view(), result.revision, messages.size()).numbers;
  for (std::uint32_t i = 0; i < messages.size(); ++i) {
    const bool is_new = numbers[i] == applied.began_at.plus(i + 1);
    if (is_new && messages[i].delay_ms == 0) add(applied, messages[i], i);
    if (!is_new && messages[i].id.empty())
      violated("messages", messages[i].topic, "takes a message without an id for a repeated one");
  }
}

// Each delayed message whose key is gone must have been published, in the order of those keys.
void MessageList::publish_due(const AppliedCommand& applied, const kv::TendTopic& tend) {
  const std::string delayed = kv::TopicKeys(kv::topic_of(tend.prefix)).delayed_prefix();
  const std::vector<std::string_view> values = tend.messages();
  std::uint32_t index = 0;
  for (const Model::Change& change : applied.changes) {
    if (!change.key.starts_with(delayed) || !change.previous) continue;
    if (index >= values.size() || values[index] != change.previous->value)
      return violated("messages", change.key, "is gone, and was not published");
    add(applied, {tend.prefix, values[index]}, index);
    ++index;
  }
}

void MessageList::follow_carried(const AppliedCommand& applied, std::string_view list,
                                 std::string_view body) {
  const bool restores = applied.command.as<kv::RestoreMessages>() != nullptr;
  const bool converts = applied.command.as<kv::ConvertTopic>() != nullptr;
  kv::Location here = applied.at;
  for (const kv::CarriedRun& run : kv::carried_runs_in(body)) {
    ByteReader values(run.values);
    kv::Location from = run.from;
    for (std::uint32_t i = 0; i < run.count; ++i, ++here.index, ++from.index) {
      const std::uint64_t number = run.first.value() + i;
      const std::string value(values.varint_sized());
      if (restores) {
        const std::uint64_t expires = run.ttl_ms == 0 ? 0 : applied.time + 1000 * run.ttl_ms;
        all_[number] = {std::string(list), value, run.is_large, here, applied.time, expires};
        kept_[std::string(list)].insert(number);
        ++counts_.restored;
        continue;
      }
      const auto found = all_.find(number);
      if (found == all_.end() || found->second.list != list || found->second.value != value ||
          found->second.is_large != run.is_large) {
        return violated("messages", list,
                        "carries something else as message " + std::to_string(number));
      }
      kv::Location& at = found->second.at;
      if (!keeps(number) || at != (converts ? kv::Location() : from)) continue;
      at = here;
      ++(converts ? counts_.converted : counts_.carried);
    }
  }
}

// --- groups -------------------------------------------------------------------------------------

void MessageList::follow_groups(const AppliedCommand& applied) {
  const kv::Command& command = applied.command;
  const std::string_view result = applied.effect.result.value.view();
  if (const auto* const runs = command.as<kv::Take>()) {
    take(applied, *runs, kv::Take::Taken::of(result).given);
  } else if (const auto* const keys = command.as<kv::TakeKeys>()) {
    std::vector<kv::Take::Given> given;
    for (const auto& [number, attempt, value] : kv::TakeKeys::Taken::of(result).messages) {
      given.push_back({{number, number}, attempt});
      if (keeps(number.value()) && all_.at(number.value()).value != value)
        violated("messages", keys->prefix, "hands out other bytes than were published");
    }
    take(applied, keys->as_take(), given);
  } else if (const auto* const report = command.as<kv::Settle>()) {
    settle(applied, *report);
  } else if (const auto* const edit = command.as<kv::EditTopic>(); edit && edit->is_of_group()) {
    groups_[std::string(edit->prefix)].edit(edit->edit(), applied.began_at);
  }
}

void MessageList::take(const AppliedCommand& applied, const kv::Take& command,
                       const std::vector<kv::Take::Given>& given) {
  const kv::GroupKeys keys = kv::GroupKeys::of(command.prefix);
  const kv::Take::Request request = command.request();
  GroupModel& group = groups_[keys.prefix];
  for (const Model::Change& change : applied.changes) {
    if (!change.item || !change.key.starts_with(keys.dead_prefix())) continue;
    violated("group", keys.prefix,
             group.give_up(kv::number_in(change.key).value(), request.attempts_max));
  }
  const Revision token = applied.effect.result.revision;
  for (const kv::Take::Given& each : given) {
    if (each.is_range) counts_.in_ranges += each.numbers.size();
    violated("group", keys.prefix,
             group.take(keys, each, request.lease, token, kept(keys.topic.prefix)));
  }
}

void MessageList::settle(const AppliedCommand& applied, const kv::Settle& command) {
  GroupModel& group = groups_[std::string(command.prefix)];
  std::string lost;
  for (ByteReader in(command.body); !in.empty();) {
    const kv::Settlement each = kv::Settlement::read(in);
    for (const Revision number : group.lost_of(each)) append_le(lost, number.value());
    group.settle(each);
  }
  group.give_back(command.ended);
  counts_.settled_late += lost.size() / sizeof(std::uint64_t);
  if (lost != applied.effect.result.value.view())
    violated("group", command.prefix, "says that other messages were no longer held");
}

void MessageList::acknowledge(const AppliedCommand& applied, const kv::Append& command) {
  const kv::CommandResult& result = applied.effect.result;
  const bool is_refused = result.reason == Reason::message_not_held;
  if (result.code != ErrorCode::ok && !is_refused) return;
  const std::vector<kv::Append::Acknowledgement> acks = command.parts().acks;
  const bool are_held = std::ranges::all_of(acks, [this](const auto& ack) {
    return groups_[std::string(ack.group)].lost_of(ack.settlement).empty();
  });
  if (are_held == is_refused) {
    return violated("group", "an append",
                    is_refused ? "is refused, although it holds what it acknowledges"
                               : "acknowledges a message that it does not hold");
  }
  if (is_refused || !conditions_held(result)) return;
  for (const auto& [group, settlement] : acks) groups_[std::string(group)].settle(settlement);
}

// --- comparing ----------------------------------------------------------------------------------

MessageList::Numbers MessageList::listed_in(const AppliedCommand& applied,
                                            const std::string& list) {
  const Numbers& expected = kept(list);
  Numbers listed;
  const auto find = [&](std::uint64_t number, kv::Location at) -> const Message* {
    if (expected.contains(number) && listed.insert(number).second && all_.at(number).at == at)
      return &all_.at(number);
    violated("messages", list, "lists message " + std::to_string(number) + " where it is not");
    return nullptr;
  };
  const kv::Tree& tree = applied.store.tree();
  for (const kv::Run& run : kv::RunList(tree, list).runs_in(kv::kAllNumbers, UINT64_MAX)) {
    for (std::uint32_t i = 0; i < run.count; ++i) {
      const Message* const message =
          find(run.first.value() + i, {run.at.height, run.at.command, run.at.index + i});
      if (message != nullptr && message->is_large != run.is_large)
        violated("messages", list, "takes a manifest for a message, or the other way round");
    }
  }
  for (kv::NumberedWalk each(tree, list + "message/"); each; each.advance()) {
    const Message* const message = find(each.number.value(), {});
    if (message != nullptr && message->value != each.entry.value)
      violated("messages", each.entry.key, "has other bytes than were published");
    if (applied.store.version() >= kv::kRunsVersion && !kv::is_converting(tree, list))
      violated("messages", each.entry.key, "is still a key after the conversion");
  }
  return listed;
}

void MessageList::compare(const AppliedCommand& applied, const std::string& list) {
  Numbers listed = listed_in(applied, list);
  const DropRules rules(applied, *this, list);
  const kv::RunSummary summary = kv::RunList(applied.store.tree(), list).summary();
  for (const std::uint64_t number : kept(list)) {
    const auto name = [number] { return "message " + std::to_string(number); };
    if (listed.contains(number)) {
      if (rules.must_go(number)) violated("messages", list, "still keeps " + name());
      continue;
    }
    const std::string_view reason = rules.reason_to_go(number);
    if (reason.empty()) violated("messages", list, "has lost " + name());
    ++dropped_[reason];
    const bool is_run = all_.at(number).at.height != Height(0);
    if (is_run && !rules.is_deleted() && summary.dropped_through.value() < number)
      violated("messages", list, "does not remember that it has dropped " + name());
  }
  kept_[list] = std::move(listed);
}

void MessageList::find_blocks() {
  blocks_.clear();
  for (const auto& [list, numbers] : kept_) {
    for (const std::uint64_t number : numbers) blocks_.insert(all_.at(number).at.height);
  }
  blocks_.erase(Height(0));
}

// --- looking ------------------------------------------------------------------------------------

std::span<const std::uint64_t> MessageList::published(std::string_view list) const {
  const auto found = published_.find(list);
  if (found == published_.end()) return {};
  return found->second;
}

const MessageList::Numbers& MessageList::kept(std::string_view list) const {
  static const Numbers none;
  const auto found = kept_.find(list);
  return found == kept_.end() ? none : found->second;
}

std::string MessageList::bytes_of(std::uint64_t number) const {
  const Message& message = all_.at(number);
  if (!message.is_large) return message.value;
  std::string bytes;
  for (const Revision part : kv::Manifest::parse(message.value).value_or(kv::Manifest()).parts)
    bytes += all_.at(part.value()).value;
  return bytes;
}

bool MessageList::keeps(std::uint64_t number) const {
  const auto found = all_.find(number);
  return found != all_.end() && kept(found->second.list).contains(number);
}

}  // namespace paxledger::sim
