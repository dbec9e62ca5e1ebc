// Converts between the types of the library and those of the client.
#include <cmath>
#include <cstdio>

#include "client/history/undo_start.hpp"
#include "paxledger/client_state.hpp"

namespace paxledger {
namespace {

kv::Keys keys_of(const op::Keys& keys) {
  return {keys.start, keys.stop ? std::optional<std::string_view>(*keys.stop) : std::nullopt};
}

void refuse_unless(const Result<void>& checked) {
  if (!checked) throw BadRequest(checked.error().message);
}

kv::Condition condition_of(const op::Condition& condition) {
  const auto& [target, relation, keys, number, value, as_bytes] = condition;
  using enum op::Condition::Relation;
  if (!as_bytes && relation != equal && relation != unequal) {
    refuse_unless(client::check_ordered_operand(value, "use op::bytes instead of op::value"));
  }
  return {static_cast<kv::Condition::Target>(target),
          static_cast<kv::Condition::Relation>(relation), keys_of(keys), number, value};
}

std::size_t bytes_of(const op::Keys& keys) {
  return keys.start.size() + (keys.stop ? keys.stop->size() : 0);
}

// Counts only keys and values, so the encoded transaction is larger.
std::size_t bytes_of(const op::Branches& branches) {
  std::size_t bytes = 0;
  for (const op::Condition& each : branches.when) bytes += bytes_of(each.keys) + each.value.size();
  for (const auto* const steps : {&branches.then, &branches.otherwise}) {
    for (const auto& [kind, keys, value, options, nested] : *steps) {
      bytes += bytes_of(keys) + value.size() + bytes_of(nested);
    }
  }
  return bytes;
}

}  // namespace

op::Keys op::prefix(const std::string& prefix) {
  refuse_oversized("the prefix", prefix.size());
  return {prefix, kv::KeyRange::of_prefix(prefix).to};
}

std::optional<Duration> duration_of(std::optional<Seconds> timeout) {
  if (!timeout) return std::nullopt;
  // chrono's <= is true for a NaN, that of the numbers is not.
  if (timeout->count() >= 0 && timeout->count() <= 86400) {
    return std::chrono::duration_cast<Duration>(*timeout);
  }
  throw BadRequest("timeout must be 0 to 86400 seconds, not " + std::to_string(timeout->count()));
}

client::CallOptions call_of(const CallOptions& options) {
  if (options.guard.empty() && options.receipt.empty()) return {duration_of(options.timeout)};
  throw BadRequest("this call takes neither a guard nor a receipt");
}

client::CallOptions write_call_of(const CallOptions& options) {
  if (options.receipt.empty()) return {duration_of(options.timeout)};
  throw BadRequest("this call takes no receipt");
}

kv::Consistency mode_of(Consistency consistency, bool verify) {
  if (consistency == Consistency::linearizable) return kv::Consistency::linearizable;
  if (verify) throw BadRequest("a verified read is linearizable; leave out consistency or verify");
  return consistency == Consistency::local ? kv::Consistency::local : kv::Consistency::ledger;
}

std::uint64_t milliseconds_of(std::chrono::duration<double> ttl) {
  const double milliseconds = std::round(ttl.count() * 1000);
  const bool fits = milliseconds >= 0 && milliseconds < 1e18;
  const std::uint64_t whole = fits ? static_cast<std::uint64_t>(milliseconds) : 0;
  if (kv::check_ttl(whole)) return whole;
  throw BadRequest("ttl must be 0.1 seconds to 365 days, not " + std::to_string(ttl.count()) +
                   " seconds");
}

void check_name(std::string_view what, std::string_view name) {
  if (auto checked = recipes::check_name(what, name); !checked)
    throw BadRequest(checked.error().message);
}

kv::Moment moment_of(std::optional<std::uint64_t> revision,
                     std::optional<std::chrono::system_clock::time_point> time) {
  kv::Moment moment{std::optional<Revision>(revision), {}};
  if (time) {
    const auto since = time->time_since_epoch() / std::chrono::microseconds(1);
    moment.time = Timestamp(static_cast<std::uint64_t>(std::max<std::int64_t>(since, 0)));
  }
  if (const auto future = client::describe_future("the time", moment)) {
    std::fputs(("paxledger: warning: " + *future + "\n").c_str(), stderr);
  }
  return moment;
}

kv::KeyRange range_of(const op::Keys& keys) {
  if (!keys.stop && keys.start.empty()) throw BadRequest("invalid key: must not be empty");
  refuse_oversized("the range", bytes_of(keys));
  return keys_of(keys).range();
}

kv::Step step_of(op::Operation::Kind kind, kv::Keys keys, std::string_view value,
                 const op::Options& options) {
  const auto& [previous, reverse, keys_only, count, limit, lease, ttl, numbered, topics_and_locks] =
      options;
  if (lease != 0 && ttl) throw BadRequest("a put takes a lease or a ttl, not both");
  kv::Step step{
      static_cast<kv::Step::Kind>(kind), keys, value, previous, reverse, keys_only, count};
  step.limit = limit.value_or(kv::kNoLimit);
  step.lease = LeaseId(lease);
  step.ttl_ms = ttl ? milliseconds_of(*ttl) : 0;
  step.numbered = numbered;
  if (kind == op::Operation::Kind::increment) {
    if (lease != 0 || previous || numbered)
      throw BadRequest("an increment takes only the option ttl");
    step.kind = kv::Step::Kind::put;
    step.increments = true;
  }
  return step;
}

std::optional<client::RangeDeletion> deletion_of(const op::Keys& keys, const op::Options& options) {
  if (!keys.stop) return std::nullopt;
  kv::KeyRange range = keys_of(keys).range();
  refuse_unless(client::check_deletion_is_bounded(range, std::nullopt,
                                                  "use remove_all() or op::remove(op::all())"));
  const bool is_all = range == range_of(op::all());
  if (is_all || options.topics_and_locks) return std::nullopt;
  return client::RangeDeletion{std::move(range), "pass {.topics_and_locks = true}"};
}

std::string encode(const op::Branches& branches, std::vector<client::RangeDeletion>& deletions) {
  refuse_oversized("commit: the transaction", bytes_of(branches));
  kv::TransactionWriter writer;
  for (const op::Condition& condition : branches.when) writer.when(condition_of(condition));
  for (const auto* const steps : {&branches.then, &branches.otherwise}) {
    for (const auto& [kind, keys, value, options, nested] : *steps) {
      if (kind == op::Operation::Kind::remove) {
        if (auto deletion = deletion_of(keys, options)) deletions.push_back(std::move(*deletion));
      }
      const std::string inner =
          kind == op::Operation::Kind::commit ? encode(nested, deletions) : "";
      const kv::Step step = step_of(kind, keys_of(keys), inner.empty() ? value : inner, options);
      if (steps == &branches.then) {
        writer.then(step);
      } else {
        writer.otherwise(step);
      }
    }
  }
  return writer.encode();
}

Entry entry_of(const kv::Entry& entry, Height height) {
  const auto& [key, value, created, revision, version, lease] = entry;
  return {std::string(key), std::string(value), revision.value(), height.value(), created.value(),
          version,          lease.value()};
}

Entry entry_of(const kv::ScanItem& item, Height height) {
  const auto& [key, value, revision, created, version, lease] = item;
  return entry_of(kv::Entry{key.view(), value.view(), created, revision, version, lease}, height);
}

std::vector<std::optional<std::string>> values_of(const client::Entries& found) {
  std::vector<std::optional<std::string>> values(found.items.size());
  for (std::size_t i = 0; i < values.size(); ++i) {
    if (const auto& item = found.items[i]) values[i] = item->value.view();
  }
  return values;
}

op::Result result_of(const kv::StepResult& step, Height height) {
  op::Result result{{}, step.count, step.more, step.succeeded, {}};
  for (const auto& entry : step.decode_entries()) result.entries.push_back(entry_of(entry, height));
  for (const auto& each : step.results) result.results.push_back(result_of(each, height));
  return result;
}

std::chrono::system_clock::time_point time_of(Timestamp time) {
  return std::chrono::system_clock::time_point(std::chrono::microseconds(time.microseconds()));
}

}  // namespace paxledger
