// Transactions that are functions. One reads from one revision, and its writes are committed on
// the condition that each key that it read, and each range that it scanned, is unchanged.
#include <algorithm>
#include <map>
#include <random>
#include <thread>

#include "client/keys/reads.hpp"
#include "client/keys/scan.hpp"
#include "paxledger/client_state.hpp"

namespace paxledger {

struct Transaction::Attempt {
  // Leaves the function, which runs again. It is no std::exception, so that few handlers take it.
  struct Outdated {};

  client::Client& client;
  client::CallOptions call;
  std::optional<Revision> revision{};
  std::map<std::string, std::optional<std::string>, std::less<>> read{};
  std::map<std::string, std::optional<std::string>, std::less<>> written{};
  std::vector<op::Condition> conditions{};

  template <class Value, class Start>
  Value fetch(Start start) {
    Result<Value> result = client::as_future<Result<Value>>(start).get();
    if (!result && result.error().code == ErrorCode::pruned) throw Outdated();
    Value value = value_or_throw(std::move(result), "transact: ");
    revision = value.revision;
    return value;
  }
};

std::optional<std::string> Transaction::get(std::string_view key) {
  Attempt& attempt = *attempt_;
  for (const auto* const known : {&attempt.written, &attempt.read}) {
    if (const auto found = known->find(key); found != known->end()) return found->second;
  }
  const std::string name(key);
  const auto item = attempt
                        .fetch<client::Entries>([&](auto done) {
                          client::get_many(attempt.client, {name}, kv::Consistency::linearizable,
                                           attempt.revision, attempt.call, done);
                        })
                        .items.front();
  attempt.conditions.push_back(op::revision(name) == (item ? item->revision.value() : 0));
  return attempt.read[name] = item ? std::optional(std::string(item->value.view())) : std::nullopt;
}

std::vector<Entry> Transaction::scan(const op::Keys& keys) {
  Attempt& attempt = *attempt_;
  const kv::KeyRange range =
      keys.stop ? kv::KeyRange{keys.start, *keys.stop} : kv::KeyRange::of_key(keys.start);
  const auto scanned = attempt.fetch<client::Scanned>([&](auto done) {
    client::scan(attempt.client, {.bounds = range, .revision = attempt.revision}, attempt.call,
                 done);
  });
  std::vector<Entry> entries;
  while (!scanned.pages->empty()) {
    for (const kv::ScanItem& item : value_or_throw(scanned.pages->pop()).items)
      entries.push_back(entry_of(item, scanned.height));
  }
  attempt.conditions.push_back(op::count(keys) == entries.size());
  attempt.conditions.push_back(op::revision(keys) <= scanned.revision.value());
  std::erase_if(entries, [&](const Entry& entry) { return attempt.written.contains(entry.key); });
  for (const auto& [key, value] : attempt.written) {
    if (value && range.contains(key)) entries.push_back({key, *value});
  }
  std::ranges::sort(entries, {}, &Entry::key);
  return entries;
}

void Transaction::put(std::string_view key, std::string_view value) {
  attempt_->written[std::string(key)] = value;
}

void Transaction::remove(std::string_view key) {
  attempt_->written[std::string(key)] = std::nullopt;
}

void Client::transact(const std::function<void(Transaction&)>& function,
                      const TransactOptions& options) {
  using Seconds = std::chrono::duration<double>;
  const auto began = std::chrono::steady_clock::now();
  std::minstd_rand random(std::random_device{}());
  for (double pause_s_max = 0.002;; pause_s_max = std::min(2 * pause_s_max, 0.25)) {
    Transaction::Attempt attempt{*usable().client, call_of(options.timeout)};
    try {
      Transaction transaction(attempt);
      function(transaction);
      op::Branches branches{.when = std::move(attempt.conditions)};
      for (auto& [key, value] : attempt.written)
        branches.then.push_back(value ? op::put(key, std::move(*value)) : op::remove(key));
      if (branches.then.empty() || commit(branches, {options.timeout}).succeeded) return;
    } catch (const Transaction::Attempt::Outdated&) {  // NOLINT(bugprone-empty-catch)
    }
    if (!(Seconds(std::chrono::steady_clock::now() - began) < options.retry_for)) {
      throw CompareFailed("transact: others kept changing what it read; nothing was written", 0);
    }
    std::this_thread::sleep_for(Seconds(std::uniform_real_distribution<>(0, pause_s_max)(random)));
  }
}

}  // namespace paxledger
