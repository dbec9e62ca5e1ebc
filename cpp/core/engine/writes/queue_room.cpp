#include "core/engine/writes/queue_room.hpp"

#include <algorithm>
#include <set>

namespace paxledger::engine {
namespace {

// Held messages may take this much above the limit, and so may leases that hold nothing.
std::uint64_t allowance_of(std::uint64_t limit) {
  return limit / 16;
}

// Other writes may fill the limit, and then a reserve of the same size may turn into data. With the
// allowances, that stays below this. Only messages without a reserve can get further.
std::uint64_t ceiling_of(std::uint64_t limit) {
  return 2 * limit + limit / 4;
}

bool has_groups(const kv::Tree& tree, const kv::TopicKeys& topic) {
  return !kv::groups_of(tree, topic, 1).empty();
}

// Returns the further reserve of a group that begins, or begins again, at the message `first`.
std::uint64_t reserve_from(const kv::Tree& tree, const kv::GroupKeys& group, std::uint64_t first) {
  if (!has_groups(tree, group.topic)) return 0;  // The messages have the reserve of one group.
  const auto count_from = [&](Revision number) {
    return kv::count_numbered(tree, group.topic.message_prefix(), number);
  };
  std::uint64_t count = count_from(std::max(Revision(first), Revision(1)));
  if (const auto cursor = tree.find(group.cursor_key())) {
    count -= std::min(count, count_from(kv::GroupKeys::parse_cursor(cursor->value).next()));
  } else {
    count += tree.totals(kv::KeyRange::of_prefix(group.topic.delayed_prefix())).keys;
  }
  return count * bytes_of_failure(kv::topic_of(group.prefix), kv::group_of(group.prefix));
}

// Returns the keys `open/N` that a transaction may delete, and that exist.
std::set<std::string_view> acknowledgements_in(const kv::Tree& tree,
                                               const kv::Operation& operation) {
  std::set<std::string_view> keys;
  kv::for_each_access(operation, [&](const kv::KeyAccess& access) {
    if (access.kind != kv::KeyAccess::Kind::remove || access.to) return;
    if (kv::group_of(access.key).empty()) return;
    if (access.key.starts_with(kv::GroupKeys::of(access.key).open_prefix()) &&
        tree.find(access.key)) {
      keys.insert(access.key);
    }
  });
  return keys;
}

// Returns what acknowledging the message of this `open/N` frees. Only the last group deletes the
// message, but the others must get there first. So each group is credited with an equal share.
std::uint64_t share_of_message(const kv::Tree& tree, std::string_view open_key,
                               std::map<std::string, std::size_t>& group_counts) {
  const kv::TopicKeys topic(kv::topic_of(open_key));
  const auto message = tree.find(kv::with_number(topic.message_prefix(), kv::number_in(open_key)));
  if (!message || !tree.find(topic.until_acked_key())) return 0;
  std::size_t& groups = group_counts[topic.prefix];
  if (groups == 0) groups = kv::groups_of(tree, topic, kv::kAckingGroupsMax).size();
  const std::uint64_t lease = message->lease == kNoLease ? 0 : kv::Leases::kBytesEach;
  return (kv::Tree::memory_of(*message) + lease) / std::max<std::size_t>(groups, 1);
}

// Tells whether it acknowledges messages, and thereby frees as much as it adds.
bool pays_with_messages(const kv::Tree& tree, const kv::Operation& operation,
                        std::uint64_t growth) {
  std::uint64_t credit = 0;
  std::map<std::string, std::size_t> group_counts;
  for (const std::string_view key : acknowledgements_in(tree, operation))
    credit += share_of_message(tree, key, group_counts);
  if (credit == 0) return false;
  kv::for_each_access(operation, [&](const kv::KeyAccess& access) {
    if (access.kind != kv::KeyAccess::Kind::remove || access.to) return;
    // The keys of the group were only borrowed by the take.
    if (!kv::group_of(access.key).empty()) return;
    if (const auto entry = tree.find(access.key)) credit += kv::Tree::memory_of(*entry);
  });
  // Publish::cost() assumes a lease for each message, which only a retention by age gives it.
  const auto* const publish = std::get_if<kv::Publish>(&operation);
  for (ByteReader in(publish == nullptr ? "" : publish->list()); !in.empty();) {
    const kv::TopicKeys topic(kv::topic_of(kv::Publication::read(in).topic));
    const auto retention = kv::Retention::of(tree, topic);
    if (retention && retention->keep_for_ms == 0) credit += kv::Leases::kBytesEach;
  }
  return credit >= growth;
}

QueueRoom::Exemption exemption_of_take(const QueueRoom& room, const kv::Take& take,
                                       std::uint64_t growth) {
  using enum QueueRoom::Exemption;
  const QueueLoad& load = room.census.load();
  if (room.store.memory_bytes() > ceiling_of(room.limit) && load.failed > room.limit) return none;
  if (load.held + growth <= allowance_of(room.limit)) return now;
  if (room.in_flight > 0) return after_those_in_flight;
  // Each group gets one message, even if others hold the whole allowance.
  const kv::NumberedWalk held(room.store.tree(), kv::GroupKeys::of(take.prefix).held_prefix());
  return take.request().count == 1 && !held ? now : none;
}

QueueRoom::Exemption exemption_of_edit(const QueueRoom& room, const kv::EditTopic& command) {
  using enum QueueRoom::Exemption;
  const kv::Tree& tree = room.store.tree();
  const kv::GroupKeys group = kv::GroupKeys::of(command.prefix);
  const kv::EditTopic::Action action = command.edit().action;
  if (action == kv::EditTopic::Action::grant) {
    const std::uint64_t idle = room.store.leases().count_without_keys() * kv::Leases::kBytesEach;
    if (idle > allowance_of(room.limit)) return none;
    return idle + room.in_flight <= allowance_of(room.limit) ? now : after_those_in_flight;
  }
  if (action == kv::EditTopic::Action::add_group) {
    if (tree.find(group.cursor_key())) return now;  // A member joins, which writes nothing.
    if (has_groups(tree, group.topic)) return none;
  }
  // The first group and the retention add a few keys, once for each topic that has messages.
  const bool has_messages =
      kv::NumberedWalk(tree, group.topic.message_prefix()) || kv::first_due(tree, group.topic);
  return has_messages || tree.find(group.topic.retention_key()) ? now : none;
}

}  // namespace

QueueLoad QueueRoom::demand_of(const kv::Operation& operation) const {
  using Action = kv::EditTopic::Action;
  const kv::Tree& tree = store.tree();
  QueueLoad demand;
  if (const auto* const publish = std::get_if<kv::Publish>(&operation)) {
    for (ByteReader in(publish->list()); !in.empty();) {
      const std::string_view topic = kv::topic_of(kv::Publication::read(in).topic);
      demand.reserve += census.reserve_per_message(tree, topic);
    }
  } else if (const auto* const take = std::get_if<kv::Take>(&operation)) {
    demand.held = take->cost(nullptr).bytes;
  } else if (const auto* const command = std::get_if<kv::EditTopic>(&operation)) {
    const kv::EditTopic::Edit edit = command->edit();
    const kv::GroupKeys group = kv::GroupKeys::of(command->prefix);
    const bool exists = tree.find(group.cursor_key()).has_value();
    if (edit.action == (exists ? Action::rewind : Action::add_group))
      demand.reserve = reserve_from(tree, group, edit.first);
  }
  return demand;
}

bool QueueRoom::fits(const kv::Operation& operation, std::uint64_t growth,
                     std::uint64_t reserve) const {
  const std::uint64_t reserved = census.load().reserve + reserve;
  if (store.memory_bytes() + in_flight + growth + reserved <= limit) return true;
  // A job that publishes its next step is no new work: refusing it would stop the queue.
  const auto* const publish = std::get_if<kv::Publish>(&operation);
  if (publish == nullptr) return false;
  const std::size_t acknowledged = acknowledgements_in(store.tree(), operation).size();
  std::size_t published = 0;
  for (ByteReader in(publish->list()); !in.empty(); ++published) kv::Publication::read(in);
  return acknowledged >= published || (acknowledged > 0 && reserved <= limit);
}

QueueRoom::Exemption QueueRoom::exemption_of(const kv::Operation& operation,
                                             std::uint64_t growth) const {
  if (const auto* const take = std::get_if<kv::Take>(&operation))
    return exemption_of_take(*this, *take, growth);
  if (const auto* const edit = std::get_if<kv::EditTopic>(&operation))
    return exemption_of_edit(*this, *edit);
  // A transaction's conditions may skip the acknowledgement, so it needs a bound too.
  const std::uint64_t used = store.memory_bytes() + growth;
  if (used > ceiling_of(limit) || !pays_with_messages(store.tree(), operation, growth))
    return Exemption::none;
  return used + in_flight > ceiling_of(limit) ? Exemption::after_those_in_flight : Exemption::now;
}

}  // namespace paxledger::engine
