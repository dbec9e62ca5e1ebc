// kv::Transaction, the operation of core/kv/commands/operations.hpp.
#include <algorithm>
#include <array>

#include "core/kv/commands/operations.hpp"
#include "core/kv/state_keys.hpp"
#include "core/kv/topics/topic_writer.hpp"
#include "core/kv/transactions/evaluation.hpp"
#include "core/kv/transactions/transaction.hpp"
#include "core/kv/transactions/transaction_results.hpp"
#include "core/kv/user.hpp"

namespace paxledger::kv {
namespace {

// "get" is for one key.
std::string_view verb_of(const Step& step) {
  if (step.kind == Step::Kind::get) return step.keys.to ? "scan" : "get";
  if (step.kind == Step::Kind::transaction) return "transaction";
  if (step.increments) return "increment";
  return step.kind == Step::Kind::put ? "put" : "delete";
}

bool is_prefix(const Keys& keys) {
  return keys.to && KeyRange::of_prefix(keys.from).to == *keys.to;
}

std::string keys_text(const Keys& keys, const TextContext& context) {
  if (!keys.to) return context.show(keys.from);
  if (is_prefix(keys)) return "prefix \"" + context.show(keys.from) + "\"";
  return "from \"" + context.show(keys.from) + "\"" +
         (keys.to->empty() ? "" : " to \"" + context.show(*keys.to) + "\"");
}

std::string transaction_text(std::string_view transaction, const TextContext& context);

std::string steps_text(std::string_view steps, const TextContext& context) {
  std::string text;
  std::size_t count = 0;
  for (ByteReader in(steps); !in.empty();) {
    const Step step = read_step(in);
    if (++count > context.items_max) continue;
    if (count > 1) text += ", ";
    if (step.kind == Step::Kind::transaction) {
      text += "(" + transaction_text(step.value, context) + ")";
      continue;
    }
    text += std::string(verb_of(step)) + " " + keys_text(step.keys, context);
    if (step.numbered) text += "<revision>";
    if (step.increments) {
      text.append(" by ").append(step.value);
    } else if (step.kind == Step::Kind::put) {
      text += " \"" + context.show(step.value) + "\"";
    }
    if (step.lease != kNoLease) text += " with lease " + std::to_string(step.lease.value());
    if (step.ttl_ms != 0) text += " for " + std::to_string(step.ttl_ms) + " ms";
  }
  if (count > context.items_max)
    text += ", … " + std::to_string(count - context.items_max) + " more";
  return count == 0 ? "nothing" : text;
}

std::string transaction_text(std::string_view transaction, const TextContext& context) {
  const auto [when, then, otherwise] = Branches::of(transaction);
  std::string text;
  std::size_t count = 0;
  for (ByteReader in(when); !in.empty();) {
    const auto [target, relation, keys, number, value] = read_condition(in);
    if (++count > context.items_max) continue;
    text += (count == 1 ? "when " : " and ") + std::string(to_string(target)) + "(" +
            keys_text(keys, context) + ") " + std::string(to_string(relation)) + " ";
    text += target == Condition::Target::value ? "\"" + context.show(value) + "\""
                                               : std::to_string(number);
  }
  if (count > context.items_max)
    text += " and " + std::to_string(count - context.items_max) + " more";
  text += (count == 0 ? "" : " then ") + steps_text(then, context);
  return otherwise.empty() ? text : text + " otherwise " + steps_text(otherwise, context);
}

void add_keys(Fields& fields, const Keys& keys) {
  if (!keys.to || is_prefix(keys)) {
    fields.emplace_back(keys.to ? "prefix" : "key", keys.from);
    return;
  }
  fields.emplace_back("start", keys.from);
  if (!keys.to->empty()) fields.emplace_back("stop", *keys.to);
}

void add_branches(Fields& fields, std::string_view transaction);

std::vector<Fields> steps_fields(std::string_view steps) {
  std::vector<Fields> list;
  for (ByteReader in(steps); !in.empty();) {
    const Step step = read_step(in);
    Fields& fields = list.emplace_back(Fields{{"op", std::string(verb_of(step))}});
    if (step.kind == Step::Kind::transaction) {
      add_branches(fields, step.value);
      continue;
    }
    add_keys(fields, step.keys);
    if (step.increments) {
      fields.emplace_back("amount", parse_number(step.value).value_or(0));
    } else if (step.kind == Step::Kind::put) {
      fields.emplace_back("value", step.value);
    }
    if (step.lease != kNoLease) fields.emplace_back("lease", step.lease.value());
    if (step.ttl_ms != 0) fields.emplace_back("ttl_ms", step.ttl_ms);
    if (step.numbered) fields.emplace_back("numbered", true);
    if (step.limit != kNoLimit) fields.emplace_back("limit", std::uint64_t{step.limit});
    if (step.previous) fields.emplace_back("previous", true);
    if (step.reverse) fields.emplace_back("reverse", true);
    if (step.keys_only) fields.emplace_back("keys_only", true);
    if (step.count) fields.emplace_back("count", true);
  }
  return list;
}

void add_branches(Fields& fields, std::string_view transaction) {
  const auto [when, then, otherwise] = Branches::of(transaction);
  std::vector<Fields> conditions;
  for (ByteReader in(when); !in.empty();) {
    const auto [target, relation, keys, number, value] = read_condition(in);
    Fields& condition = conditions.emplace_back();
    add_keys(condition, keys);
    condition.emplace_back("is", std::string(to_string(relation)));
    if (target == Condition::Target::value) {
      condition.emplace_back("value", value);
    } else {
      condition.emplace_back(to_string(target), number);
    }
  }
  fields.emplace_back("when", std::move(conditions));
  fields.emplace_back("then", steps_fields(then));
  fields.emplace_back("otherwise", steps_fields(otherwise));
}

// What all keys of the writes begin with.
std::string common_prefix(std::string_view writes) {
  std::optional<std::string_view> prefix;
  for (ByteReader in(writes); !in.empty();) {
    const Keys keys = read_step(in).keys;
    const std::string_view before = prefix.value_or(keys.from);
    prefix = std::string_view(before.begin(), std::ranges::mismatch(before, keys.from).in1);
    if (!keys.to) continue;
    const KeyRange range = keys.range();
    const auto shared = std::ranges::mismatch(*prefix, *keys.to).in1 - prefix->begin();
    if (range.is_within(*prefix)) continue;
    // Beyond what both bounds share, only the prefix that ends where the range does can hold it.
    const std::string_view longer = prefix->substr(0, static_cast<std::size_t>(shared) + 1);
    prefix = range.is_within(longer) ? longer : longer.substr(0, static_cast<std::size_t>(shared));
  }
  return std::string(prefix.value_or(""));
}

void append_sums(std::string& sums, const StepResult& result) {
  for (const StepResult& each : result.results) append_sums(sums, each);
  if (!result.step.increments) return;
  for (const Entry& entry : result.decode_entries()) {
    append_varint_sized(sums, entry.value);
    append_varint(sums, entry.lease.value());
  }
}

}  // namespace

std::string Transaction::text(const TextContext& context) const {
  return "transaction: " + transaction_text(body, context) + (receipt ? " with a receipt" : "");
}

Fields Transaction::fields() const {
  Fields fields;
  add_branches(fields, body);
  if (receipt) fields.emplace_back("receipt", true);
  return fields;
}

void Transaction::accesses(const AccessVisitor& visit) const {
  using Kind = KeyAccess::Kind;
  const auto [when, then, otherwise] = Branches::of(body);
  for (ByteReader in(when); !in.empty();) {
    const Condition condition = read_condition(in);
    const bool walks = condition.keys.to && condition.target != Condition::Target::count;
    visit({.key = condition.keys.from, .to = condition.keys.to, .reads_max = walks ? kNoLimit : 0});
  }
  for (const std::string_view steps : {then, otherwise}) {
    for (ByteReader in(steps); !in.empty();) {
      const Step step = read_step(in);
      if (step.kind == Step::Kind::transaction) {
        Transaction{step.value}.accesses(visit);
        continue;
      }
      KeyAccess access{.key = step.keys.from,
                       .value = step.increments ? kLongestNumber : step.value,
                       .to = step.keys.to,
                       .lease = step.lease,
                       .has_ttl = step.ttl_ms != 0,
                       .is_computed = step.increments};
      const std::string end = step.numbered ? KeyRange::of_prefix(access.key).to : std::string();
      if (step.numbered) access.to = end;
      if (step.writes()) access.kind = step.kind == Step::Kind::put ? Kind::put : Kind::remove;
      if (!step.writes() || step.previous) access.reads_max = step.limit;
      visit(access);
    }
  }
}

Need Transaction::need() const {
  if (has_increments(body))
    return {Version(4), "an increment in a transaction or with a time to live"};
  return {Version(2), "a transaction"};
}

std::string Transaction::sums_in(std::string_view results) const {
  std::string sums;
  if (!has_increments(body)) return sums;
  const auto decoded = decode_results(body, results);
  invariant(decoded.ok(), "the results of a transaction fit its steps");
  append_sums(sums, *decoded);
  return sums;
}

std::string Transaction::note(const CommandResult& result,
                              std::span<const Change> /*changes*/) const {
  return Outcome::note_of_puts(choices_of(result.value.view()), sums_in(result.value.view()));
}

void Transaction::writes(const Outcome& outcome, const AccessVisitor& visit) const {
  ByteReader puts(outcome.puts);
  writes(outcome, visit, puts);
}

void Transaction::writes(const Outcome& outcome, const AccessVisitor& visit,
                         ByteReader& puts) const {
  std::uint64_t granted = 0;
  for_each_step(body, outcome.choices, [&](const Step& step) {
    if (!step.writes()) return;
    if (step.increments) {
      const std::string_view sum = puts.varint_sized();
      const LeaseId lease(puts.varint());
      const bool is_new_lease = step.ttl_ms != 0 && lease == outcome.lease.plus(granted);
      if (is_new_lease) ++granted;
      visit({.kind = KeyAccess::Kind::put, .key = step.keys.from, .value = sum, .lease = lease});
      return;
    }
    const std::string numbered = step.numbered ? with_number(step.keys.from, outcome.revision) : "";
    visit({.kind = step.kind == Step::Kind::put ? KeyAccess::Kind::put : KeyAccess::Kind::remove,
           .key = step.numbered ? numbered : step.keys.from,
           .value = step.value,
           .to = step.keys.to,
           .lease = step.ttl_ms == 0 ? step.lease : outcome.lease.plus(granted++)});
  });
}

CommandResult Transaction::run(WriteTransaction& transaction) const {
  CommandResult result = evaluate(body, transaction);
  if (receipt && transaction.has_changes()) {
    const std::string writes = writes_of(body, choices_of(result.value.view()));
    transaction.keep_receipt(std::string(kTransactionReceiptKey) + common_prefix(writes), writes);
  }
  if (transaction.version() >= Version(3)) follow_acknowledgements(transaction);
  return result;
}

}  // namespace paxledger::kv
