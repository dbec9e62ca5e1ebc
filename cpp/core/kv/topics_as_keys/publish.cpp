#include "core/kv/topics_as_keys/publish.hpp"

#include <algorithm>
#include <map>

#include "base/try.hpp"
#include "core/kv/commands/operations.hpp"
#include "core/kv/topics/publishing.hpp"
#include "core/kv/topics/topic_writer.hpp"
#include "core/kv/transactions/evaluation.hpp"
#include "core/kv/transactions/transaction_results.hpp"

namespace paxledger::kv {
namespace {

template <class Visit>
void for_each_publication(std::string_view list, const Visit& visit) {
  for (ByteReader in(list); !in.empty();) visit(read_publication(in));
}

std::vector<Publication> publications_in(std::string_view list) {
  std::vector<Publication> all;
  for_each_publication(list, [&](const Publication& each) { all.push_back(each); });
  return all;
}

std::vector<std::string_view> published_values(std::string_view list) {
  std::vector<std::string_view> values;
  for_each_publication(list, [&](const Publication& each) { values.push_back(each.value); });
  return values;
}

bool is_valid(const Publication& each) {
  const std::string_view name = topic_of(each.topic);
  return !name.empty() && name.size() + kTopicInfix.size() == each.topic.size() &&
         has_valid_options(each.delay_ms, each.id, each.id_ms);
}

}  // namespace

void append_publication(std::string& list, const Publication& message) {
  append_sized(list, message.topic);
  append_sized(list, message.value);
  append_le(list, message.delay_ms);
  append_sized(list, message.id);
  append_le(list, message.id_ms);
}

Publication read_publication(ByteReader& in) {
  return {in.sized(), in.sized(), in.number<std::uint64_t>(), in.sized(),
          in.number<std::uint64_t>()};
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
    if (!is_valid(read_publication(in))) in.fail();
  }
  if (in.failed() || count == 0)
    return Error{ErrorCode::bad_request,
                 "invalid message: its id may have 300 bytes, and its delay 365 days"};
  if (count > kMessagesAtOnceMax)
    return Error{ErrorCode::too_large, "the transaction publishes more than 1000 messages"};
  if (transaction().empty()) return {};
  std::set<std::string_view> topics;
  for_each_publication(list(), [&](const Publication& each) { topics.insert(each.topic); });
  return check_publishing_transaction(transaction(), topics);
}

std::string Publish::text(const TextContext& context) const {
  const std::vector<Publication> messages = publications_in(list());
  return text_of_publishing(transaction(), messages, messages.size(), context);
}

Fields Publish::fields() const {
  return fields_of_publishing(transaction(), publications_in(list()));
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
  std::map<std::string_view, std::unique_ptr<TopicWriter>> topics;
  std::size_t count = 0;
  std::size_t leases = 0;
  for_each_publication(list(), [&](const Publication& each) {
    auto& topic = topics[each.topic];
    if (!topic) topic = TopicWriter::of(writes, topic_of(each.topic));
    const Retention retention = topic->retention();
    leases += (each.id.empty() ? 0U : 1U) + (retention.keep_for_ms == 0 ? 0U : 1U) +
              (each.delay_ms == 0 && retention.keep == 0 ? 0U : 1U);
    ++count;
  });
  Transaction{transaction()}.accesses(
      [&](const KeyAccess& step) { leases += step.has_ttl ? 1 : 0; });
  if (const auto refusal = writes.check_new_leases(leases)) return CommandResult::of(*refusal);
  for (auto& [prefix, topic] : topics) {
    if (!topic->has_valid_retention()) return CommandResult::of({Reason::invalid_retention});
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
      const auto index = static_cast<std::uint32_t>(next.value() - writes.began_at().value());
      next = next.next();
      const Revision number = topics.at(each.topic)->publish(each, next, index);
      append_le(numbers, number.value());
      has_duplicates = has_duplicates || number != next;
    });
    for (auto& [prefix, topic] : topics) topic->finish();
  }
  // Sessions keep a result without a value at little cost, and never lose it.
  if (result.value.empty() && !has_duplicates) return {ErrorCode::ok, writes.revision(), {}};
  std::string value;
  append_sized(value, result.value.view());
  return {ErrorCode::ok, writes.revision(), SharedBytes(value + numbers)};
}

}  // namespace paxledger::kv
