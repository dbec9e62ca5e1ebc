// The calls for transactions in one request, for many keys, and for the history.
#include <algorithm>
#include <atomic>
#include <cstdio>

#include "client/keys/put_batch.hpp"
#include "client/keys/reads.hpp"
#include "kv/transactions/transaction_results.hpp"
#include "paxledger/client_state.hpp"

namespace paxledger {
namespace {

kv::Keys keys_of(const op::Keys& keys) {
  return {keys.start, keys.stop ? std::optional<std::string_view>(*keys.stop) : std::nullopt};
}

// An empty prefix often comes from a variable that is not set.
void warn_if_unbounded(const op::Keys& removed) {
  static std::atomic_flag has_warned;
  if (!removed.start.empty() || !removed.stop || !removed.stop->empty()) return;
  if (has_warned.test_and_set()) return;
  std::fputs(
      "paxledger: warning: an empty prefix matches all keys; to delete all, use "
      "op::remove(op::all())\n",
      stderr);
}

std::string encode(const op::Branches& branches) {
  kv::TransactionWriter writer;
  for (const auto& [target, relation, keys, number, value] : branches.when) {
    writer.when({static_cast<kv::Condition::Target>(target),
                 static_cast<kv::Condition::Relation>(relation), keys_of(keys), number, value});
  }
  for (const auto* const steps : {&branches.then, &branches.otherwise}) {
    for (const auto& [kind, keys, value, options, nested] : *steps) {
      if (kind == op::Operation::Kind::remove) warn_if_unbounded(keys);
      const std::string inner = kind == op::Operation::Kind::commit ? encode(nested) : "";
      const kv::Step step{static_cast<kv::Step::Kind>(kind),
                          keys_of(keys),
                          inner.empty() ? value : inner,
                          options.previous,
                          options.reverse,
                          options.keys_only,
                          options.count,
                          options.limit.value_or(kv::kNoLimit),
                          LeaseId(options.lease),
                          options.ttl ? milliseconds_of(*options.ttl) : 0};
      if (options.lease != 0 && options.ttl)
        throw BadRequest("a put takes a lease or a ttl, not both");
      steps == &branches.then ? writer.then(step) : writer.otherwise(step);
    }
  }
  return writer.encode();
}

op::Result result_of(const kv::StepResult& step, const client::Outcome& outcome) {
  op::Result result{{}, step.count, step.more, step.succeeded, {}};
  for (const kv::ScanItem& item : client::items_of(step.entries, outcome.value)) {
    result.entries.push_back(entry_of(item, outcome.height));
  }
  for (const kv::StepResult& each : step.results)
    result.results.push_back(result_of(each, outcome));
  return result;
}

Change change_of(const kv::PastChange& change) {
  const std::chrono::microseconds time(static_cast<std::int64_t>(change.time.microseconds()));
  return {std::string(change.key.view()),
          std::string(change.value.value_or(SharedBytes()).view()),
          change.revision.value(),
          !change.value,
          std::chrono::system_clock::time_point(time),
          change.user,
          change.created.value(),
          change.version,
          change.height.value(),
          change.lease.value(),
          change.expired};
}

}  // namespace

op::Keys op::prefix(const std::string& prefix) {
  return {prefix, kv::KeyRange::of_prefix(prefix).to};
}

Commit Client::commit(const op::Branches& transaction, const CallOptions& options) {
  const std::string bytes = encode(transaction);
  const client::Outcome outcome = usable().client->commit(bytes, call_of(options.timeout)).get();
  if (!outcome.ok())
    throw_error(outcome.code, "commit: " + outcome.error().message, outcome.outcome_unknown);
  op::Result result =
      result_of(value_or_throw(kv::decode_results(bytes, outcome.value.view())), outcome);
  return {result.succeeded, outcome.revision.value(), std::move(result.results)};
}

std::uint64_t Client::remove_prefix(std::string_view prefix, const CallOptions& options) {
  return commit({.then = {op::remove(op::prefix(std::string(prefix)))}}, options)
      .results.front()
      .count;
}

void Client::put_many(const std::vector<std::pair<std::string, std::string>>& items,
                      const CallOptions& options) {
  client::Client& client = *usable().client;
  client::PutBatch batch;
  for (std::size_t written = 0; written < items.size();) {
    const std::string context =
        "put_many, after " + std::to_string(written) + " items were written: ";
    std::size_t end = written;
    while (end < items.size() &&
           value_or_throw(batch.add(items[end].first, items[end].second), context))
      ++end;
    const auto outcome = client::as_future<client::Outcome>([&](auto done) {
                           batch.send(client, call_of(options.timeout), done);
                         }).get();
    if (!outcome.ok())
      throw_error(outcome.code, context + outcome.error().message, outcome.outcome_unknown);
    written = end;
  }
}

std::vector<std::optional<std::string>> Client::get_many(const std::vector<std::string>& keys,
                                                         const ReadOptions& options) {
  if (options.verify || options.at) throw BadRequest("get_many takes neither verify nor at");
  client::Client& client = *usable().client;
  const auto start = [&](auto done) {
    client::get_many(client, keys, mode_of(options.consistency, false),
                     revision_of(options.revision), call_of(options.timeout), done);
  };
  const auto found =
      value_or_throw(client::as_future<Result<client::Entries>>(start).get(), "get_many: ");
  std::vector<std::optional<std::string>> values(keys.size());
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (const auto& item = found.items[i]) values[i] = item->value.view();
  }
  return values;
}

std::uint64_t Client::count(std::string_view prefix, const ScanOptions& options) {
  if (options.verify) throw BadRequest("a count has no proof");
  client::Client& client = *usable().client;
  const auto range = kv::KeyRange::of_prefix(prefix).intersection({options.start, options.stop});
  const auto outcome =
      client::as_future<client::Outcome>([&](auto done) {
        client::count(client, range, mode_of(options.consistency, false),
                      revision_of(options.revision), call_of(options.timeout), done);
      }).get();
  if (!outcome.ok())
    throw_error(outcome.code, context_of("count", prefix) + outcome.error().message);
  return std::min<std::uint64_t>(outcome.count, options.limit.value_or(SIZE_MAX));
}

void Client::visit_history(const op::Keys& keys, const std::function<void(const Change&)>& visit,
                           const HistoryOptions& options) {
  const std::string context = context_of("history", keys.start);
  if (!keys.stop && keys.start.empty())
    throw BadRequest(context + "invalid key: must not be empty");
  kv::PastQuery query{.range = keys_of(keys).range(), .after = Revision(options.after)};
  if (options.revision) query.from = {Revision(*options.revision), {}};
  const client::CallOptions call = call_of(options.timeout).tied();
  for (std::size_t left = options.limit.value_or(SIZE_MAX); left > 0;) {
    query.count_max = static_cast<std::uint32_t>(std::min<std::size_t>(left, 1000));
    auto reply = value_or_throw(usable().client->history(query, call).get(), context);
    for (const kv::PastChange& change : reply.page.changes) visit(change_of(change));
    left = reply.page.next ? left - std::min(left, reply.page.changes.size()) : 0;
    query.from = std::move(reply.page.next);
  }
}

std::vector<Change> Client::history(const op::Keys& keys, const HistoryOptions& options) {
  std::vector<Change> changes;
  visit_history(
      keys, [&changes](const Change& change) { changes.push_back(change); }, options);
  return changes;
}

}  // namespace paxledger
