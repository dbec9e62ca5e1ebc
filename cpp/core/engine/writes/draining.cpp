#include "core/engine/writes/draining.hpp"

#include <algorithm>
#include <variant>

#include "core/engine/writes/key_growth.hpp"
#include "core/kv/topics/ranges.hpp"

namespace paxledger::engine {
namespace {

using Exemption = Draining::Exemption;

std::uint64_t ceiling_of(std::uint64_t limit) {
  return limit + limit / 4;
}

// Tells when `bytes` stay within `bound`.
Exemption within(std::uint64_t bound, std::uint64_t bytes, std::uint64_t in_flight) {
  if (bytes > bound) return Exemption::none;
  return bytes + in_flight > bound ? Exemption::after_those_in_flight : Exemption::now;
}

Exemption exemption_of_take(const Draining& draining, const kv::Take& take, std::uint64_t growth) {
  const Exemption in_full = within(ceiling_of(draining.limit),
                                   draining.store.memory_bytes() + growth, draining.in_flight);
  if (in_full != Exemption::none || take.request().count > 1) return in_full;
  if (draining.in_flight > 0) return Exemption::after_those_in_flight;
  const kv::NumberedWalk held(draining.store.tree(), kv::GroupKeys::of(take.prefix).held_prefix());
  return held ? Exemption::none : Exemption::now;
}

Exemption exemption_of_edit(const Draining& draining, const kv::EditTopic& command) {
  const kv::StateMachine& store = draining.store;
  const kv::GroupKeys group = kv::GroupKeys::of(command.prefix);
  const kv::EditTopic::Action action = command.edit().action;
  if (action == kv::EditTopic::Action::grant) {
    const std::uint64_t idle = store.leases().count_without_keys() * kv::Leases::kBytesEach;
    return within(draining.limit / 16, idle, draining.in_flight);
  }
  if (action == kv::EditTopic::Action::add_group) {
    if (store.find(group.cursor_key()))
      return Exemption::now;  // A member joins: it writes nothing.
    if (!kv::groups_of(store.tree(), group.topic, 1).empty()) return Exemption::none;
  }
  // The first group and the retention add a few keys, once for each topic that has messages.
  const bool has_messages = store.runs().totals_of(group.topic.prefix).count > 0 ||
                            kv::NumberedWalk(store.tree(), group.topic.message_prefix()) ||
                            kv::first_due(store.tree(), group.topic);
  return has_messages || store.find(group.topic.retention_key()) ? Exemption::now : Exemption::none;
}

// A transaction acknowledges a single message by deleting its `open/N`.
bool is_acknowledgement(const kv::Tree& tree, const kv::KeyAccess& access) {
  return access.kind == kv::KeyAccess::Kind::remove && !access.to &&
         !kv::group_of(access.key).empty() &&
         access.key.starts_with(kv::GroupKeys::of(access.key).open_prefix()) &&
         tree.find(access.key);
}

// A reply expires after a second.
bool is_reply(const kv::KeyAccess& access) {
  const std::string_view rest =
      access.key.substr(std::min(access.key.find('#'), access.key.size()));
  return rest.starts_with("#reply/") && (access.has_ttl || access.lease != kNoLease);
}

bool reports_failure(const kv::Settle& settle) {
  for (ByteReader in(settle.body); !in.empty();) {
    if (kv::Settlement::read(in).verdict != kv::Settlement::Verdict::done) return true;
  }
  return false;
}

}  // namespace

Exemption Draining::exemption_of(const kv::Operation& operation, std::uint64_t growth,
                                 std::uint64_t of_messages) const {
  if (const auto* const take = std::get_if<kv::Take>(&operation))
    return exemption_of_take(*this, *take, growth);
  if (const auto* const take = std::get_if<kv::TakeKeys>(&operation))
    return exemption_of_take(*this, take->as_take(), growth);
  if (const auto* const edit = std::get_if<kv::EditTopic>(&operation))
    return exemption_of_edit(*this, *edit);
  const auto* const append = std::get_if<kv::Append>(&operation);
  bool acknowledges = append != nullptr && !append->parts().acks.empty();
  std::uint64_t exempt = of_messages;
  kv::for_each_access(operation, [&](const kv::KeyAccess& access) {
    acknowledges = acknowledges || is_acknowledgement(store.tree(), access);
    if (is_reply(access)) exempt += memory_needed(access);
  });
  if (!acknowledges || exempt < growth) return Exemption::none;
  // The command itself does not count, so a reply of any size gets its turn.
  return within(ceiling_of(limit), store.memory_bytes(), in_flight);
}

std::uint64_t Draining::failure_limit() const {
  if (limit == 0) return 0;
  return store.memory_bytes() > ceiling_of(limit) ? 1 : std::max<std::uint64_t>(limit / 8, 1);
}

bool Draining::forbids(const kv::Operation& operation) const {
  if (limit == 0 || store.memory_bytes() <= 2 * limit) return false;
  if (const auto* const take = std::get_if<kv::Take>(&operation))
    return !kv::GivenRanges::of(store.tree(), kv::GroupKeys::of(take->prefix)).returned.empty();
  const auto* const settle = std::get_if<kv::Settle>(&operation);
  return settle != nullptr && (settle->ended != kNoLease || reports_failure(*settle)) &&
         kv::NumberedWalk(store.tree(), kv::GroupKeys::of(settle->prefix).holder_prefix());
}

}  // namespace paxledger::engine
