// kv::Append: adds messages to topics, perhaps with a transaction and with acknowledgements.
//
// A command with k messages raises the revision by k, so each gets a revision as its number. The
// command cannot be rolled back. So run() checks all that could refuse it before it runs the
// transaction, and changes the topics last.
#include <map>
#include <set>

#include "core/kv/commands/operations.hpp"
#include "core/kv/topics/large_messages.hpp"
#include "core/kv/topics/run_writer.hpp"
#include "core/kv/topics/settler.hpp"
#include "core/kv/transactions/evaluation.hpp"
#include "core/kv/transactions/transaction_results.hpp"

namespace paxledger::kv {
namespace {

// Only these messages become the values of keys.
std::vector<std::string_view> delayed_values(const std::vector<Section>& sections) {
  std::vector<std::string_view> values;
  for (const Section& each : sections) {
    if (each.delay_ms == 0) continue;
    for (ByteReader in(each.values); !in.empty();) values.push_back(in.varint_sized());
  }
  return values;
}

std::string_view prefix_of_topic(std::string_view key) {
  return key.substr(0, topic_of(key).size() + kTopicInfix.size());
}

// One run of the command.
class Appending {
 public:
  Appending(WriteTransaction& writes, const Append::Parts& parts)
      : writes_(writes), parts_(parts) {}

  // Changes no key.
  [[nodiscard]] std::optional<CommandResult> refusal() {
    for (const auto& [group, settlement] : parts_.acks) {
      const std::optional<Revision> lost = settler_of(group).first_lost(settlement);
      if (lost)
        return CommandResult::of({Reason::message_not_held, {}, std::to_string(lost->value())});
    }
    std::size_t leases = 0;
    std::set<Revision> adopted;
    for (const Section& section : parts_.sections) {
      RunWriter& topic = topic_of_key(section.list);
      if (!topic.has_valid_retention()) return CommandResult::of({Reason::invalid_retention});
      if (section.is_large && !may_adopt_parts(topic, section, adopted))
        return CommandResult::of({Reason::upload_lost});
      if (!section.id.empty()) ++leases;
      if (section.list != topic.keys().prefix) leases += section.count;
    }
    if (!parts_.transaction.empty()) {
      Transaction{parts_.transaction}.accesses(
          [&](const KeyAccess& step) { leases += step.has_ttl ? 1 : 0; });
    }
    // A timer may exceed the limit by one lease for each topic, so that no plain publish fails.
    const auto too_many = leases == 0 ? std::nullopt : writes_.check_new_leases(leases);
    if (too_many) return CommandResult::of(*too_many);
    return std::nullopt;
  }

  // Returns the numbers of all messages if any is a duplicate, and else nothing.
  std::string apply() {
    settlers_.clear();  // The transaction may have changed their keys.
    for (const auto& [group, settlement] : parts_.acks) settler_of(group).settle(settlement);
    for (auto& [group, settler] : settlers_) settler.store_ranges();
    for (auto& [group, settler] : settlers_) settler.drop_acknowledged();

    std::vector<Revision> firsts;
    bool has_duplicates = false;
    std::uint32_t index = 0;
    for (const Section& section : parts_.sections) {
      const Revision own = writes_.began_at().plus(index + 1);
      firsts.push_back(topic_of_key(section.list).publish_section(section, own, index));
      has_duplicates = has_duplicates || firsts.back() != own;
      index += section.count;
    }
    for (auto& [name, topic] : topics_) topic.finish(false);

    std::string numbers;
    for (std::size_t i = 0; has_duplicates && i < firsts.size(); ++i) {
      for (std::uint32_t k = 0; k < parts_.sections[i].count; ++k)
        append_le(numbers, firsts[i].value() + k);
    }
    return numbers;
  }

 private:
  RunWriter& topic_of_key(std::string_view key) {
    const std::string_view name = topic_of(key);
    return topics_.try_emplace(name, writes_, name).first->second;
  }
  Settler& settler_of(std::string_view group) {
    return settlers_.try_emplace(group, writes_, topic_of_key(group), GroupKeys::of(group))
        .first->second;
  }
  // No part may belong to two messages. A repeated message has parts of its own, or none any more.
  bool may_adopt_parts(const RunWriter& topic, const Section& section,
                       std::set<Revision>& adopted) {
    if (!section.id.empty() && writes_.find(topic.keys().id_prefix().append(section.id)))
      return true;
    const Manifest manifest =
        Manifest::parse(ByteReader(section.values).varint_sized()).value_or(Manifest());
    const std::size_t before = adopted.size();
    adopted.insert(manifest.parts.begin(), manifest.parts.end());
    return adopted.size() == before + manifest.parts.size() &&
           has_uploaded(writes_.tree(), topic.keys(), manifest);
  }

  WriteTransaction& writes_;
  const Append::Parts& parts_;
  std::map<std::string_view, RunWriter> topics_;  // by name
  std::map<std::string_view, Settler> settlers_;  // by the prefix of the group
};

}  // namespace

void Append::accesses(const AccessVisitor& visit) const {
  const Parts all = parts();
  if (!all.transaction.empty()) Transaction{all.transaction}.accesses(visit);
  const auto visit_topic = [&visit](std::string_view key) {
    visit({.kind = KeyAccess::Kind::remove, .key = prefix_of_topic(key)});  // as in TopicOperation
  };
  for (const Acknowledgement& ack : all.acks) visit_topic(ack.group);
  for (const Section& section : all.sections) visit_topic(section.list);
}

// A plain section adds one run to a page. Only the first message of a topic adds keys, which the
// leader's admission counts itself.
Cost Append::cost(const Leases* /*leases*/) const {
  constexpr std::uint64_t kStepsEach = 4;
  const Parts all = parts();
  Cost cost{.steps = 1 + kStepsEach * all.acks.size()};
  for (const Section& each : all.sections) {
    const std::uint64_t key = Tree::memory_of({each.list, each.list});
    if (each.delay_ms != 0) cost.bytes += each.count * key + each.values.size();
    if (!each.id.empty()) cost.bytes += key + Leases::kBytesEach + 2 * each.id.size();
    const bool are_parts = each.list.ends_with(kPartsName);
    if (are_parts) cost.bytes += each.count * (key + Leases::kBytesEach);
    cost.steps += kStepsEach * (each.delay_ms != 0 || are_parts ? each.count : 1);
  }
  return cost;
}

std::string Append::note(const CommandResult& result, std::span<const Change> changes) const {
  const Parts all = parts();
  const std::string_view results = ByteReader(result.value.view()).sized();
  const std::string sums = Transaction{all.transaction}.sums_in(results);
  return Outcome::note_of_puts(choices_of(results),
                               sums + encode_puts(changes, delayed_values(all.sections)));
}

void Append::writes(const Outcome& outcome, const AccessVisitor& visit) const {
  const Parts all = parts();
  ByteReader puts(outcome.puts);
  if (!all.transaction.empty()) Transaction{all.transaction}.writes(outcome, visit, puts);
  visit_puts(puts.rest(), visit, delayed_values(all.sections));
}

CommandResult Append::run(WriteTransaction& writes) const {
  const Parts all = parts();
  Appending appending(writes, all);
  if (auto refused = appending.refusal()) return *refused;

  writes.use_numbers(all.count);
  CommandResult result =
      all.transaction.empty() ? CommandResult() : evaluate(all.transaction, writes);
  if (result.code != ErrorCode::ok) return result;
  follow_acknowledgements(writes);
  const bool conditions_held = choices_of(result.value.view()).empty();
  const std::string numbers = conditions_held ? appending.apply() : std::string();
  // Sessions keep a result without a value at little cost, and never lose it.
  if (result.value.empty() && numbers.empty()) return {ErrorCode::ok, writes.revision(), {}};
  std::string value;
  append_sized(value, result.value.view());
  return {ErrorCode::ok, writes.revision(), SharedBytes(value + numbers)};
}

}  // namespace paxledger::kv
