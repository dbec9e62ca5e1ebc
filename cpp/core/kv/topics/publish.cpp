// kv::Publish: adds messages to topics, perhaps together with a transaction.
//
// A command with k messages raises the revision by k, so each gets a revision as its number. The
// command cannot be rolled back. So run() checks all that could refuse the messages before it runs
// the transaction, and adds them last.
#include <algorithm>
#include <map>
#include <set>

#include "base/try.hpp"
#include "core/kv/commands/operations.hpp"
#include "core/kv/topics/topic_writer.hpp"
#include "core/kv/transactions/evaluation.hpp"
#include "core/kv/transactions/transaction_results.hpp"

namespace paxledger::kv {
namespace {

template <class Visit>
void for_each_publication(std::string_view list, const Visit& visit) {
  for (ByteReader in(list); !in.empty();) visit(Publication::read(in));
}

std::vector<std::string_view> published_values(std::string_view list) {
  std::vector<std::string_view> values;
  for_each_publication(list, [&](const Publication& each) { values.push_back(each.value); });
  return values;
}

bool is_valid(const Publication& each) {
  const std::string_view name = topic_of(each.topic);
  return !name.empty() && name.size() + kTopicInfix.size() == each.topic.size() &&
         each.delay_ms <= kLeaseMillisecondsMax && each.id.size() <= kLabelBytesMax &&
         (each.id.empty() ? each.id_ms == 0 : check_ttl(each.id_ms).ok());
}

// Tells whether a step could change a key that the publications change too, or take one of their
// numbers.
bool interferes(std::string_view transaction, std::string_view list) {
  std::set<std::string_view> topics;
  for_each_publication(list, [&](const Publication& each) { topics.insert(each.topic); });
  bool found = false;
  Transaction{transaction}.accesses([&](const KeyAccess& step) {
    if (step.kind == KeyAccess::Kind::read || (!step.to && !group_of(step.key).empty())) return;
    const auto above = topics.upper_bound(step.key);
    found = found || (step.to && step.kind == KeyAccess::Kind::put) ||
            (above != topics.begin() && step.key.starts_with(*std::prev(above))) ||
            (above != topics.end() && step.keys().range().contains(*above));
  });
  return found;
}

// Adds the message, and returns its number. A duplicate returns the number of its original.
Revision add_publication(WriteTransaction& writes, TopicWriter& topic, const Publication& message,
                         Revision number) {
  if (!message.id.empty()) {
    const std::string key = topic.keys().id_prefix().append(message.id);
    if (const auto first = writes.find(key)) return Revision(decimal_in(first->value));
    topic.put_for(key, std::to_string(number.value()), message.id_ms);
  }
  if (message.delay_ms == 0) {
    topic.add_message(number, message.value);
  } else {
    writes.put(topic.keys().delayed_key(topic.due_in(message.delay_ms), number), message.value);
  }
  return number;
}

}  // namespace

void Publication::append_to(std::string& list) const {
  append_sized(list, topic);
  append_sized(list, value);
  append_le(list, delay_ms);
  append_sized(list, id);
  append_le(list, id_ms);
}

Publication Publication::read(ByteReader& in) {
  return {in.sized(), in.sized(), in.number<std::uint64_t>(), in.sized(),
          in.number<std::uint64_t>()};
}

Publish::Published Publish::Published::of(std::string_view value, Revision revision,
                                          std::size_t count) {
  ByteReader in(value);
  Published published{in.sized(), std::vector<Revision>(count)};
  // Without a list, the messages have the last `count` revisions up to that of the command.
  for (Revision& number : published.numbers)
    number = in.empty() ? Revision(revision.value() - --count) : in.id<Revision>();
  return published;
}

Need Publish::need() const {
  const Need own = TopicOperation<Publish>::need();
  const Need of_steps = Transaction{transaction()}.need();
  return of_steps.version > own.version ? of_steps : own;
}

Result<void> Publish::check() const {
  if (body.size() > kValueBytesMax) {
    return Error{ErrorCode::too_large, "the messages take " + std::to_string(body.size()) +
                                           " bytes; at most " + std::to_string(kValueBytesMax) +
                                           " are allowed"};
  }
  ByteReader in(list());
  std::size_t count = 0;
  for (; !in.empty(); ++count) {
    if (!is_valid(Publication::read(in))) in.fail();
  }
  if (in.failed() || count == 0)
    return Error{ErrorCode::bad_request,
                 "invalid message: its id may have 300 bytes, and its delay 365 days"};
  if (count > kMessagesAtOnceMax)
    return Error{ErrorCode::too_large, "the transaction publishes more than 1000 messages"};
  if (transaction().empty()) return {};
  RETURN_IF_ERROR(check_transaction(transaction()));
  if (!interferes(transaction(), list())) return {};
  return Error{
      ErrorCode::bad_request,
      "a transaction that publishes cannot write other keys of that topic, nor numbered ones"};
}

std::string Publish::text(const TextContext& context) const {
  std::string text = transaction().empty() ? "" : Transaction{transaction()}.text(context) + "; ";
  std::size_t count = 0;
  for_each_publication(list(), [&](const Publication& each) {
    if (++count > context.items_max) return;
    text += (count == 1 ? "publish " : ", ") + context.show(topic_of(each.topic)) + " \"" +
            context.show(each.value) + "\"";
    if (each.delay_ms != 0) text += " in " + std::to_string(each.delay_ms) + " ms";
    if (!each.id.empty()) text += " with id " + context.show(each.id);
  });
  if (count <= context.items_max) return text;
  return text + ", … " + std::to_string(count - context.items_max) + " more";
}

Fields Publish::fields() const {
  std::vector<Fields> messages;
  for_each_publication(list(), [&](const Publication& each) {
    Fields& message =
        messages.emplace_back(Fields{{"topic", topic_of(each.topic)}, {"value", each.value}});
    if (each.delay_ms != 0) message.emplace_back("delay_ms", each.delay_ms);
    if (!each.id.empty()) message.insert(message.end(), {{"id", each.id}, {"id_ms", each.id_ms}});
  });
  Fields fields = transaction().empty() ? Fields() : Transaction{transaction()}.fields();
  fields.emplace_back("messages", std::move(messages));
  return fields;
}

void Publish::accesses(const AccessVisitor& visit) const {
  if (!transaction().empty()) Transaction{transaction()}.accesses(visit);
  for_each_publication(list(), [&](const Publication& each) {
    visit({.kind = KeyAccess::Kind::remove, .key = each.topic});  // as in TopicOperation
  });
}

Cost Publish::cost(const Leases* /*leases*/) const {
  Cost cost{.steps = 1};
  for_each_publication(list(), [&](const Publication& each) {
    // Count the lease too that a retention by age would give it.
    const std::uint64_t key = Tree::memory_of({each.topic, each.topic}) + Leases::kBytesEach;
    cost.bytes += key + each.value.size() + (each.id.empty() ? 0 : key + 2 * each.id.size());
  });
  return cost;
}

std::string Publish::note(const CommandResult& result, std::span<const Change> changes) const {
  const std::string_view results = ByteReader(result.value.view()).sized();
  const std::string sums = Transaction{transaction()}.sums_in(results);
  return Outcome::note_of_puts(choices_of(results),
                               sums + encode_puts(changes, published_values(list())));
}

void Publish::writes(const Outcome& outcome, const AccessVisitor& visit) const {
  ByteReader puts(outcome.puts);
  if (!transaction().empty()) Transaction{transaction()}.writes(outcome, visit, puts);
  visit_puts(puts.rest(), visit, published_values(list()));
}

CommandResult Publish::run(WriteTransaction& writes) const {
  std::map<std::string_view, TopicWriter> topics;
  std::size_t count = 0;
  std::size_t leases = 0;
  for_each_publication(list(), [&](const Publication& each) {
    const Retention retention =
        topics.try_emplace(each.topic, writes, topic_of(each.topic)).first->second.retention();
    leases += (each.id.empty() ? 0U : 1U) + (retention.keep_for_ms == 0 ? 0U : 1U) +
              (each.delay_ms == 0 && retention.keep == 0 ? 0U : 1U);
    ++count;
  });
  Transaction{transaction()}.accesses(
      [&](const KeyAccess& step) { leases += step.has_ttl ? 1 : 0; });
  if (const auto refusal = writes.check_new_leases(leases)) return CommandResult::of(*refusal);
  for (auto& [prefix, topic] : topics) {
    if (!topic.has_valid_retention()) return CommandResult::of({Reason::invalid_retention});
  }

  writes.use_numbers(count);
  CommandResult result = transaction().empty() ? CommandResult() : evaluate(transaction(), writes);
  if (result.code != ErrorCode::ok) return result;
  follow_acknowledgements(writes);
  std::string numbers;
  bool has_duplicates = false;
  const bool conditions_held = choices_of(result.value.view()).empty();
  if (conditions_held) {
    Revision next = writes.began_at();
    for_each_publication(list(), [&](const Publication& each) {
      next = next.next();
      const Revision number = add_publication(writes, topics.at(each.topic), each, next);
      append_le(numbers, number.value());
      has_duplicates = has_duplicates || number != next;
    });
    for (auto& [prefix, topic] : topics) topic.finish();
  }
  // Sessions keep a result without a value at little cost, and never lose it.
  if (result.value.empty() && !has_duplicates) return {ErrorCode::ok, writes.revision(), {}};
  std::string value;
  append_sized(value, result.value.view());
  return {ErrorCode::ok, writes.revision(), SharedBytes(value + numbers)};
}

}  // namespace paxledger::kv
