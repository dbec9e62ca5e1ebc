// kv::EditTopic: adds, deletes and rewinds groups, handles dead letters, sets the retention, and
// purges a topic.
#include <algorithm>
#include <array>

#include "core/kv/topics/commands.hpp"
#include "core/kv/topics/queues.hpp"
#include "core/kv/topics/ranges.hpp"
#include "core/kv/topics/topic_writer.hpp"

namespace paxledger::kv {
namespace {

std::string action_name(EditTopic::Action action) {
  constexpr std::array kNames = {"add_group", "delete_group",  "rewind", "retry_dead",
                                 "drop_dead", "grant",         "retain", "retain_until_acked",
                                 "purge",     "retain_default"};
  return kNames.at(static_cast<std::size_t>(action) - 1);
}

bool sets_retention(EditTopic::Action action) {
  return action == EditTopic::Action::retain || action == EditTopic::Action::retain_until_acked;
}

struct Editing {
  using enum EditTopic::Action;

  WriteTransaction& writes;
  TopicWriter& topic;
  GroupKeys group;
  EditTopic::Edit edit;
  EditTopic::Edited edited{writes.now().next()};
  bool exists = writes.find(group.cursor_key()).has_value();

  [[nodiscard]] std::optional<Refusal> check() const {
    if (!exists && edit.action >= rewind && edit.action <= drop_dead)
      return Refusal{Reason::no_group, {}, group_of(group.prefix)};
    const bool adds =
        edit.action == add_group && !exists && writes.find(group.topic.until_acked_key());
    const std::size_t most = kAckingGroupsMax - (adds ? 1 : 0);
    if ((adds || edit.action == retain_until_acked) &&
        groups_of(writes.tree(), group.topic, most + 1).size() > most) {
      return Refusal{Reason::too_many_groups};
    }
    if (edit.action == purge &&
        groups_of(writes.tree(), group.topic, kPurgedGroupsMax + 1).size() > kPurgedGroupsMax) {
      return Refusal{Reason::too_many_groups_to_purge};
    }
    return topic.check(2);
  }

  // A cursor above the revision would hide later messages.
  void begin_at_first() {
    const Revision last(std::max<std::uint64_t>(edit.first, 1) - 1);
    writes.put(group.cursor_key(), GroupKeys::cursor_value(std::min(last, writes.began_at())));
    topic.sweep_from(Revision(1));
    edited.count = 1;
  }

  void add() {
    if (exists) return;
    writes.remove({group.deleted_key()});
    begin_at_first();
  }

  // Without the mark, a member that still runs would start the group again.
  void remove() {
    constexpr std::uint64_t kRememberedMs = 24ULL * 60 * 60 * 1000;
    if (writes.remove(Keys::of(KeyRange::of_prefix(group.prefix))) == 0) return;
    topic.put_for(group.deleted_key(), "true", kRememberedMs);
    topic.sweep_from(Revision(1));
    edited.count = 1;
  }

  void move_cursor() {
    for (const std::string& prefix :
         {group.open_prefix(), group.held_prefix(), group.delayed_prefix(), group.dead_prefix()}) {
      writes.remove(Keys::of(numbered_keys(prefix, Revision(edit.first))));
    }
    if (writes.version() >= kRunsVersion) {
      forget_ranges_from(writes, group, Revision(edit.first));
      return_queues(writes, group);
    }
    begin_at_first();
  }

  void take_dead() {
    std::vector<Revision> messages;
    for (NumberedWalk dead(writes.tree(), group.dead_prefix(), Revision(edit.first));
         dead && dead.number.value() <= edit.second && edited.next == Revision(0); dead.advance()) {
      if (messages.size() < kMessagesAtOnceMax) {
        messages.push_back(dead.number);
      } else {
        edited.next = dead.number;
      }
    }
    for (const Revision message : messages) {
      writes.remove({with_number(group.dead_prefix(), message)});
      if (!topic.keeps(message)) continue;
      ++edited.count;
      if (edit.action == drop_dead) {
        topic.drop_if_acknowledged({message, message});
      } else {
        writes.put(with_number(group.open_prefix(), message), attempts_value(0, kGivenBack));
      }
    }
  }

  void grant_lease() {
    const LeaseId lease = writes.next_leases(1);
    writes.grant(lease, edit.first, false);
    edited.count = lease.value();
  }

  void purge_topic() {
    if (edit.first == 0)
      edited.count = writes.remove(Keys::of(KeyRange::of_prefix(group.topic.delayed_prefix())));
    const TopicWriter::Purged purged = topic.purge({Revision(edit.first), Revision(edit.second)});
    edited.count += purged.count;
    edited.next = purged.next;
  }

  void set_retention() {
    writes.put(group.topic.retention_key(), Retention{edit.first, edit.second}.encode());
    if (edit.action == retain) {
      writes.remove({group.topic.until_acked_key()});
    } else {
      writes.put(group.topic.until_acked_key(), "true");
    }
    topic.sweep_from(Revision(1));
  }

  void remove_retention() {
    writes.remove({group.topic.retention_key()});
    writes.remove({group.topic.until_acked_key()});
  }
};

}  // namespace

std::string EditTopic::Edit::encode() const {
  std::string bytes{static_cast<char>(action)};
  append_le(bytes, first);
  append_le(bytes, second);
  return bytes;
}

EditTopic::Edit EditTopic::edit() const {
  ByteReader in(body);
  return {static_cast<Action>(in.number<std::uint8_t>()), in.number<std::uint64_t>(),
          in.number<std::uint64_t>()};
}

Need EditTopic::need() const {
  if (edit().action == Action::purge) return {Version(4), "a purge"};
  return edit().action == Action::retain_default ? need_of_runs() : TopicOperation::need();
}

EditTopic::Edited EditTopic::Edited::of(std::string_view value) {
  ByteReader in(value);
  return {in.id<ClusterTime>(), in.number<std::uint64_t>(), in.id<Revision>()};
}

std::string_view EditTopic::validate() const {
  const auto [action, first, second] = edit();
  if (edit().encode() != body || action < Action::add_group || action > Action::retain_default)
    return "expected an action and two numbers";
  if (action == Action::grant && !check_ttl(first)) return "expected a time to live";
  if (action >= Action::purge) return is_of_topic() ? "" : "expected a topic";
  if (action < Action::retain) return is_of_group() ? "" : "expected a group";
  return is_of_topic() && (second == 0 || check_ttl(second)) ? ""
                                                             : "expected a topic and its retention";
}

std::string EditTopic::text(const TextContext& context) const {
  const auto [action, first, second] = edit();
  std::string text = "edit " + subject(context) + ": " + action_name(action);
  if (action == Action::grant) return text + " a lease for " + std::to_string(first) + " ms";
  if (sets_retention(action)) return text + " " + Retention{first, second}.encode();
  if (first == 0) return text;
  return text + " from " + (first == UINT64_MAX ? "now" : std::to_string(first));
}

Fields EditTopic::fields() const {
  const auto [action, first, second] = edit();
  return with_subject({{"action", action_name(action)}, {"first", first}, {"second", second}});
}

Cost EditTopic::cost(const Leases* /*leases*/) const {
  if (edit().action == Action::grant) return {Leases::kBytesEach, 0};
  const bool adds = edit().action == Action::add_group || sets_retention(edit().action);
  return {adds ? 2 * Tree::memory_of({prefix, body}) : 0, kMessagesAtOnceMax};
}

CommandResult EditTopic::run(WriteTransaction& writes) const {
  const auto writer = TopicWriter::of(writes, topic_of(prefix));
  TopicWriter& topic = *writer;
  Editing editing{writes, topic, GroupKeys::of(prefix), edit()};
  if (const auto refusal = editing.check()) return CommandResult::of(*refusal);
  writes.begin_computed();
  switch (editing.edit.action) {
    case Action::add_group:
      editing.add();
      break;
    case Action::delete_group:
      editing.remove();
      break;
    case Action::rewind:
      editing.move_cursor();
      break;
    case Action::retry_dead:
    case Action::drop_dead:
      editing.take_dead();
      break;
    case Action::grant:
      editing.grant_lease();
      break;
    case Action::purge:
      editing.purge_topic();
      break;
    case Action::retain_default:
      editing.remove_retention();
      break;
    default:
      editing.set_retention();
  }
  // Reading the clock makes finish() look at the timer, which may have been deleted or imported.
  std::ignore = topic.due_in(0);
  topic.finish();
  const auto [time, count, next] = editing.edited;
  std::string value;
  for (const std::uint64_t number : {time.value(), count, next.value()}) append_le(value, number);
  return {ErrorCode::ok, writes.revision(), SharedBytes(std::move(value))};
}

}  // namespace paxledger::kv
