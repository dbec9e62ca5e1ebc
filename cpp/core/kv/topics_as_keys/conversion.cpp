#include "core/kv/topics_as_keys/conversion.hpp"

#include "core/kv/commands/command.hpp"
#include "core/kv/topics/run_writer.hpp"
#include "core/kv/topics_as_keys/old_messages.hpp"
#include "core/kv/topics_as_keys/status.hpp"

namespace paxledger::kv {
namespace {

// Adds the first messages of a topic, and returns whether they are all.
bool collect_messages(const Tree& tree, const TopicKeys& topic, ClusterTime now,
                      std::size_t bytes_goal, CarriedRunWriter& runs) {
  NumberedWalk each(tree, topic.message_prefix());
  for (; each; each.advance()) {
    const std::string_view value = each.entry.value;
    if (!as_keys::is_published(each.number, each.entry)) continue;
    if (!runs.has_room(value.size(), bytes_goal)) return false;
    const LeaseId id = each.entry.lease;
    const auto lease = id == kNoLease ? std::nullopt : Leases::find(tree, id);
    runs.add(as_keys::carried_run_of(tree, topic, each.number, lease, now), value);
  }
  return true;
}

void end_topic(WriteTransaction& writes, RunWriter& topic) {
  const TopicKeys& keys = topic.keys();
  const RunList list(writes.tree(), keys.prefix);
  RunSummary history = list.summary();
  const as_keys::KeptMessages kept{history.count, list.first_in(kAllNumbers).value_or(Run()).first};
  history.began = writes.began_at();
  history.dropped_through =
      std::max(history.dropped_through,
               as_keys::dropped_through(writes.tree(), keys, kept, writes.began_at()));
  topic.set_history(history);
  writes.remove(Keys::of(KeyRange::of_prefix(as_keys::time_prefix(keys))));
  if (topic.retention().is_default) writes.put(keys.retention_key(), Retention().encode());
  if (as_keys::is_former_default(topic.retention())) writes.put(keys.former_default_key(), "true");
  // An acknowledgement during the conversion has not found its message.
  if (topic.retention().until_acked) topic.sweep_from(Revision(1));
}

}  // namespace

bool is_converting(const Tree& tree, std::string_view prefix) {
  const auto next = tree.find(kConversionKey);
  return next && KeyRange::of_prefix(prefix).ends_after(next->value);
}

std::optional<Revision> first_unconverted(const Tree& tree, const TopicKeys& topic, Revision from) {
  if (!is_converting(tree, topic.prefix)) return std::nullopt;
  const NumberedWalk first(tree, topic.message_prefix(), from);
  return first ? std::optional(first.number) : std::nullopt;
}

std::vector<SharedBytes> ConvertTopic::next_commands(const Tree& tree, const TopicIndex& topics,
                                                     ClusterTime now, std::size_t bytes_goal) {
  constexpr std::size_t kTopicsMax = 64;
  std::vector<SharedBytes> commands;
  const auto next = tree.find(kConversionKey);
  if (!next) return commands;
  std::size_t bytes = 0;
  std::size_t messages = 0;
  auto prefix = topics.prefixes().lower_bound(next->value);
  for (; prefix != topics.prefixes().end(); ++prefix) {
    CarriedRunWriter runs;
    const bool is_whole =
        collect_messages(tree, TopicKeys(topic_of(*prefix)), now, bytes_goal, runs);
    const std::string body = runs.encode();
    bytes += prefix->size() + body.size();
    messages += runs.count();
    const bool is_full =
        bytes > bytes_goal || messages > kBatchMessagesMax || commands.size() == kTopicsMax;
    if (is_full && !commands.empty()) return commands;
    commands.push_back(leader_command(ConvertTopic{{*prefix, body}, is_whole}));
    if (!is_whole || is_full) return commands;
  }
  commands.push_back(leader_command(ConvertTopic{}));
  return commands;
}

std::string_view ConvertTopic::validate() const {
  if (prefix.empty()) return body.empty() ? "" : "expected a topic";
  return is_of_topic() && are_carried_runs(body) ? "" : "expected a topic and its messages";
}

std::string ConvertTopic::text(const TextContext& context) const {
  if (prefix.empty()) return "end the conversion of topics";
  return "convert " + carried_text(body) + " of " + subject(context);
}

Fields ConvertTopic::fields() const {
  return with_subject({{"messages", carried_fields(body)}, {"is_last", is_last}});
}

CommandResult ConvertTopic::run(WriteTransaction& writes) const {
  if (!is_converting(writes.tree(), prefix)) return {};
  if (prefix.empty()) {
    writes.remove_state(kConversionKey);
    return {};
  }
  const bool has_keys = writes.tree().totals(KeyRange::of_prefix(prefix)).keys > 0;
  if (is_last) writes.put_state(kConversionKey, KeyRange::of_prefix(prefix).to);
  if (!has_keys) return {};

  RunWriter topic(writes, topic_of(prefix));
  const std::string messages = topic.keys().message_prefix();
  writes.begin_computed();
  for_each_carried(writes, body, [&](const CarriedRun& carried, const Run& run) {
    // Convert each stretch of messages that still have their keys.
    Revision first = run.first;
    ByteReader values(carried.values);
    for (Revision number = run.first; number <= run.last(); number = number.next()) {
      const std::string key = with_number(messages, number);
      const std::string_view value = values.varint_sized();
      if (const auto entry = writes.find(key); entry && entry->value == value) {
        writes.remove({key});
        continue;
      }
      topic.adopt_run(run.slice({first, number_before(number)}), carried.ttl_ms);
      first = number.next();
    }
    topic.adopt_run(run.slice({first, run.last()}), carried.ttl_ms);
  });
  if (is_last) end_topic(writes, topic);
  topic.finish(false);
  writes.finish();
  return {};
}

}  // namespace paxledger::kv
