// kv::TendTopic: publishes the delayed messages that are due, returns failed messages whose delay
// has ended, drops messages that have reached their age, and continues to apply a retention.
//
// A topic with such work has a key `timer` with a lease. When that lease is due, the leader
// proposes this command in place of its expiry, and the command sets the timer for the next work.
#include "core/kv/commands/command.hpp"
#include "core/kv/topics/topic_writer.hpp"

namespace paxledger::kv {
namespace {

std::vector<std::string> due_keys(const Tree& tree, const std::string& prefix, std::uint64_t now) {
  std::vector<std::string> keys;
  for (const Entry& entry : due_entries(tree, prefix, now)) keys.emplace_back(entry.key);
  return keys;
}

// Commands in flight may have changed what the leader saw. So this publishes only the messages that
// still match, and the leader proposes the others again.
void publish_delayed(WriteTransaction& writes, TopicWriter& topic, Carried messages) {
  const auto keys = due_keys(writes.tree(), topic.keys().delayed_prefix(), topic.due_in(0));
  if (topic.retention().keep_for_ms != 0 && writes.check_new_leases(keys.size())) return;
  std::size_t count = 0;
  while (count < std::min(keys.size(), messages.size()) &&
         writes.find(keys[count])->value == messages[count]) {
    ++count;
  }
  writes.use_numbers(count);
  for (std::size_t i = 0; i < count; ++i) {
    writes.remove({keys[i]});
    topic.add_message(writes.began_at().plus(i + 1), messages[i], static_cast<std::uint32_t>(i));
  }
}

// The keys are `retry/DUE/GROUP#N`. A group that was deleted or rewound leaves its own behind.
void reopen_retries(WriteTransaction& writes, TopicWriter& topic) {
  const std::string prefix = topic.keys().retry_prefix();
  for (const std::string& key : due_keys(writes.tree(), prefix, topic.due_in(0))) {
    writes.remove({key});
    const std::string rest = key.substr(std::min(key.size(), prefix.size() + kNumberDigits + 1));
    const GroupKeys group(topic.keys(), rest.substr(0, std::min(rest.find('#'), kNameBytesMax)));
    const std::string delayed_key = with_number(group.delayed_prefix(), number_in(key));
    const auto delayed = writes.find(delayed_key);
    if (!delayed || decimal_in(detail_in(*delayed)) > topic.due_in(0)) continue;
    writes.put(with_number(group.open_prefix(), number_in(key)),
               attempts_value(attempts_in(*delayed), kGivenBack));
    writes.remove({delayed_key});
  }
}

}  // namespace

std::optional<SharedBytes> TendTopic::command_for(const Tree& tree, const Leases& leases,
                                                  LeaseId due, ClusterTime now) {
  if (leases.key_bound(due) != 1) return std::nullopt;
  const auto keys = leases.keys_of(tree, due);
  if (keys.empty() || topic_of(keys.front()).empty()) return std::nullopt;
  const TopicKeys topic(topic_of(keys.front()));
  if (keys.front() != topic.timer_key()) return std::nullopt;
  std::string body;
  const std::uint64_t time = TopicClock::of(tree, topic, now).now;
  for (const Entry& entry : due_entries(tree, topic.delayed_prefix(), time))
    append_sized(body, entry.value);
  if (body.size() > kValueBytesMax) return std::nullopt;  // no publish has made that key
  return leader_command(TendTopic{{topic.prefix, body}});
}

std::vector<std::string_view> TendTopic::messages() const {
  std::vector<std::string_view> values;
  for (ByteReader in(body); !in.empty();) values.push_back(in.sized());
  return values;
}

std::string_view TendTopic::validate() const {
  ByteReader in(body);
  while (!in.empty()) in.sized();
  return is_of_topic() && !in.failed() ? "" : "expected a topic and its messages";
}

std::string TendTopic::text(const TextContext& context) const {
  return "tend " + subject(context) + ": " + std::to_string(messages().size()) + " delayed are due";
}

Fields TendTopic::fields() const {
  std::vector<Fields> list;
  for (const std::string_view value : messages()) list.push_back({{"value", value}});
  return with_subject({{"messages", std::move(list)}});
}

CommandResult TendTopic::run(WriteTransaction& writes) const {
  const auto writer = TopicWriter::of(writes, topic_of(prefix));
  TopicWriter& topic = *writer;
  writes.begin_computed();
  publish_delayed(writes, topic, messages());
  reopen_retries(writes, topic);
  if (const auto sweep = writes.find(topic.keys().sweep_key()))
    topic.sweep_from(Revision(decimal_in(sweep->value)));
  topic.finish(true);
  writes.finish();
  return {};
}

}  // namespace paxledger::kv
