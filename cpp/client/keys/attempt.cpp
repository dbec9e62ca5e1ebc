#include "client/keys/attempt.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "client/transport/async_calls.hpp"
#include "client/transport/background.hpp"
#include "core/kv/transactions/transaction_results.hpp"

namespace paxledger::client {
namespace {

Result<SharedBytes> sum_for_key(std::string_view key, std::string_view number,
                                std::int64_t amount) {
  kv::Sum sum = kv::Sum::of(number, amount);
  if (sum.refusal != Reason::none) return kv::Refusal{.reason = sum.refusal, .key = key}.error();
  return SharedBytes(std::move(sum.value));
}

}  // namespace

bool Attempt::is_own(const std::string& key) const {
  return written_.contains(key) ||
         std::ranges::any_of(removed_, [&](const auto& range) { return range.contains(key); });
}

Result<void> Attempt::add_own_amount(const std::string& key,
                                     std::optional<kv::ScanItem>& item) const {
  const auto added = added_.find(key);
  if (added == added_.end()) return {};
  ASSIGN_OR_RETURN(sum, sum_for_key(key, item ? item->value.view() : "0", added->second.amount));
  item = kv::ScanItem{SharedBytes(key), std::move(sum)};
  return {};
}

bool Attempt::accepts(Revision revision) {
  if (!revision_) revision_ = revision;
  return revision_ == revision;
}

Error Attempt::note_failure(const Error& error) {
  if (error.code == ErrorCode::pruned) is_outdated_ = true;
  return error;
}

void Attempt::get_many(Client& client, const std::vector<std::string>& keys,
                       const Done<Entries>& done) {
  spawn(read_keys(client, keys), done);
}

Attempt::Lookup Attempt::look_up_locally(const std::vector<std::string>& keys) {
  const std::lock_guard lock(mutex_);
  Lookup lookup{.revision = revision_};
  for (const std::string& key : keys) {
    auto& item = lookup.known.items.emplace_back();
    if (const auto own = written_.find(key); own != written_.end() && own->second) {
      item = kv::ScanItem{.value = own->second->value};
    }
    if (is_own(key)) continue;
    if (read_.contains(key)) {
      item = read_.at(key);
      if (lookup.sums) lookup.sums = add_own_amount(key, item);
    } else {
      lookup.unread.push_back(key);
    }
  }
  return lookup;
}

Async<Result<Entries>> Attempt::read_keys(Client& client, std::vector<std::string> keys) {
  const auto self = shared_from_this();
  for (;;) {
    Lookup lookup = look_up_locally(keys);
    if (!lookup.sums) co_return lookup.sums.error();
    if (lookup.unread.empty()) co_return std::move(lookup.known);
    const auto ask = [&](const Done<Entries>& done) {
      client::get_many(client, lookup.unread, kv::Consistency::linearizable, lookup.revision, call_,
                       done);
    };
    const Result<Entries> found = co_await result_of<Result<Entries>>(ask);
    if (!found) co_return note_failure(found.error());
    const std::lock_guard lock(mutex_);
    if (!accepts(found->revision)) continue;
    for (std::size_t i = 0; i < lookup.unread.size(); ++i) {
      read_[lookup.unread[i]] = found->items[i];
    }
  }
}

void Attempt::scan(Client& client, const Query& query, const Done<Entries>& done) {
  spawn(read_range(client, query), done);
}

Query Attempt::query_for_cluster(Query query) {
  const std::lock_guard lock(mutex_);
  query.revision = revision_;
  // The attempt's own deletes hide some of the stored keys, so it needs more than the limit.
  const bool is_limited = removed_.empty() && query.limit < kv::kNoLimit;
  query.limit = is_limited ? query.limit + written_.size() : SIZE_MAX;
  return query;
}

Async<Result<Entries>> Attempt::read_range(Client& client, Query query) {
  const auto self = shared_from_this();
  const auto ask = [&](const Done<Scanned>& done) {
    client::scan(client, query_for_cluster(query), call_, done);
  };
  for (;;) {
    const Result<Scanned> scanned = co_await result_of<Result<Scanned>>(ask);
    if (!scanned) co_return note_failure(scanned.error());
    const std::lock_guard lock(mutex_);
    if (accepts(scanned->revision)) co_return merge(query, *scanned);
  }
}

Result<Entries> Attempt::merge(const Query& query, const Scanned& scanned) {
  Entries merged{scanned.revision, scanned.height};
  auto& items = merged.items;
  std::vector<std::string> stored;
  const auto add_stored = [&](const kv::ScanItem& item) {
    stored.emplace_back(item.key.view());
    if (!is_own(stored.back())) items.emplace_back(item);
  };
  RETURN_IF_ERROR(scanned.pages->drain(add_stored));
  kv::KeyRange range = query.bounds;
  for (const auto& [key, put] : written_) {
    if (put && range.contains(key)) items.emplace_back(kv::ScanItem{SharedBytes(key), put->value});
  }
  std::ranges::sort(stored);
  for (const auto& [key, addition] : added_) {
    if (range.contains(key) && !std::ranges::binary_search(stored, key))
      items.emplace_back(kv::ScanItem{SharedBytes(key), SharedBytes::copy_of("0")});
  }
  std::ranges::sort(items, {}, [](const auto& item) { return item->key.view(); });
  if (query.reverse) std::ranges::reverse(items);
  if (items.size() >= query.limit) {  // keys beyond the last one do not matter
    items.resize(query.limit);
    const std::string last(items.back()->key.view());
    range = query.reverse ? kv::KeyRange{last, range.to} : kv::KeyRange{range.from, last + '\0'};
  }
  if (!added_.empty() && !query.keys_only) {
    for (auto& item : items) RETURN_IF_ERROR(add_own_amount(std::string(item->key.view()), item));
  }
  std::erase_if(stored, [&](const std::string& key) { return !range.contains(key); });
  using Target = kv::Condition::Target;
  using enum kv::Condition::Relation;
  conditions_.when({Target::count, equal, kv::Keys::of(range), stored.size()})
      .when({Target::revision, at_most, kv::Keys::of(range), scanned.revision.value()});
  return merged;
}

// The limit is generous, because a later write may replace or delete an earlier one.
bool Attempt::has_room(std::size_t bytes) {
  constexpr std::size_t kBufferedBytesMax = 8 * kv::kValueBytesMax;
  if (is_oversized_) return false;
  if (buffered_bytes_ + bytes > kBufferedBytesMax) {
    buffered_bytes_ = 0;
    for (const auto& [key, put] : written_)
      buffered_bytes_ += key.size() + (put ? put->value.size() : 0);
    for (const kv::KeyRange& range : removed_)
      buffered_bytes_ += range.from.size() + range.to.size();
  }
  buffered_bytes_ += bytes;
  is_oversized_ = buffered_bytes_ > kBufferedBytesMax;
  return !is_oversized_;
}

void Attempt::write(const kv::Step& step) {
  const std::lock_guard lock(mutex_);
  if (!has_room(step.keys.from.size() + step.keys.to.value_or("").size() + step.value.size()))
    return;
  const kv::KeyRange range = step.keys.range();
  if (!step.keys.to) added_.erase(range.from);
  if (step.keys.to) {
    std::erase_if(added_, [&](const auto& each) { return range.contains(each.first); });
    std::erase_if(written_, [&](const auto& each) { return range.contains(each.first); });
    removed_.push_back(range);
  } else if (step.kind == kv::Step::Kind::put) {
    written_[range.from] = Put{SharedBytes::copy_of(step.value), step.lease, step.ttl_ms};
  } else {
    written_[range.from].reset();
  }
}

void Attempt::check_before_commit(RangeDeletion deletion) {
  const std::lock_guard lock(mutex_);
  if (!is_oversized_) deletions_.push_back(std::move(deletion));
}

Result<void> Attempt::increment(const std::string& key, std::int64_t amount, std::uint64_t ttl_ms) {
  const std::lock_guard lock(mutex_);
  if (is_own(key)) {
    // The attempt knows the value, so this is a put.
    std::optional<Put>& put = written_[key];
    if (!put) put = Put{SharedBytes::copy_of("0"), kNoLease, ttl_ms};
    ASSIGN_OR_RETURN(sum, sum_for_key(key, put->value.view(), amount));
    put->value = std::move(sum);
    return {};
  }
  // Only the first increment can create the key, so its time to live counts.
  Addition& addition = added_.try_emplace(key, Addition{0, ttl_ms}).first->second;
  RETURN_IF_ERROR(sum_for_key(key, std::to_string(addition.amount), amount));
  addition.amount += amount;
  return {};
}

void Attempt::publish(const kv::Publication& message) {
  const std::lock_guard lock(mutex_);
  messages_.publish(message);
}

void Attempt::include(Acknowledgement acknowledgement) {
  const std::lock_guard lock(mutex_);
  messages_.acknowledge(std::move(acknowledgement));
}

std::shared_ptr<Attempt> Attempt::next() {
  auto next = std::make_shared<Attempt>(guards_, until_, CallOptions{call_.deadline}, number_ + 1);
  const std::lock_guard lock(mutex_);
  next->messages_ = messages_.for_next_run();
  return next;
}

std::string Attempt::encode() const {
  using Kind = kv::Step::Kind;
  kv::TransactionWriter writer = conditions_;
  for (const auto& [key, item] : read_) {
    writer.when({.keys = {key}, .number = item ? item->revision.value() : 0});
  }
  // A range leaves out the keys that were put afterwards: no key is written twice.
  for (kv::KeyRange rest : removed_) {
    for (const auto& [key, put] : written_) {
      if (!put || !rest.contains(key)) continue;
      if (rest.from < key) writer.then({Kind::remove, {rest.from, key}});
      rest.from = key + '\0';
    }
    writer.then({Kind::remove, kv::Keys::of(rest)});
  }
  for (const auto& [key, put] : written_) {
    const auto [value, lease, ttl_ms] = put.value_or(Put{{}, {}, 0});
    const Kind kind = put ? Kind::put : Kind::remove;
    writer.then(
        {.kind = kind, .keys = {key}, .value = value.view(), .lease = lease, .ttl_ms = ttl_ms});
  }
  for (const auto& [key, addition] : added_) {
    writer.then({.kind = Kind::put,
                 .keys = {key},
                 .value = std::to_string(addition.amount),
                 .ttl_ms = addition.ttl_ms,
                 .increments = true});
  }
  return writer.encode();
}

std::optional<Attempt::Commit> Attempt::prepare_commit() {
  const std::lock_guard lock(mutex_);
  const bool has_writes =
      !written_.empty() || !removed_.empty() || !added_.empty() || !messages_.empty();
  if (!has_writes && guards_.empty()) return std::nullopt;
  return Commit{encode(), {.guards = guards_, .deletions = deletions_}, messages_};
}

void Attempt::commit(Client& client, const Client::Callback& done) {
  spawn(commit_or_back_off(client), done);
}

Async<Outcome> Attempt::commit_or_back_off(Client& client) {
  const auto self = shared_from_this();
  if (is_oversized_) co_return Outcome::of(transaction_too_large());
  if (is_outdated_) co_return co_await back_off(client);
  std::optional<Commit> prepared = prepare_commit();
  if (!prepared) co_return Outcome();
  Outcome outcome = co_await send(client, *prepared);
  const bool has_conflict = outcome.ok() && kv::choices_of(outcome.value.view()).starts_with('\0');
  if (has_conflict) outcome = co_await back_off(client);
  AttemptMessages& messages = prepared->messages;
  if (needs_another(outcome)) {
    const std::lock_guard lock(mutex_);
    messages_ = std::move(messages);  // They now have their manifests, for next().
  } else {
    if (outcome.ok()) messages.note_committed();
    if (!outcome.outcome_unknown) messages.discard_unused_parts(client, outcome.ok());
  }
  co_return std::move(outcome);
}

Async<Outcome> Attempt::send(Client& client, Commit& prepared) const {
  Result<kv::AppendWriter> messages = co_await prepared.messages.prepare(client, call_);
  if (!messages) co_return Outcome::of(messages.error());
  prepared.terms.messages = std::move(*messages);
  const auto start = [&](const Written& done) {
    client::commit(client, std::move(prepared.transaction), prepared.terms, call_, done);
  };
  ReceiptOutcome end = co_await result_of<ReceiptOutcome>(start);
  if (end.put.reason != Reason::message_not_held) co_return std::move(end.put);
  co_return Outcome::of(prepared.messages.explain_loss(end.put));
}

Async<Outcome> Attempt::back_off(Client& client) const {
  const Duration longest = std::min<Duration>(std::chrono::milliseconds(1 << std::min(number_, 8)),
                                              until_ - client.now());
  if (longest <= Duration::zero()) {
    const std::string why = "others changed what the transaction read in each of " +
                            std::to_string(number_) + " attempts; nothing was written";
    co_return Outcome::of({ErrorCode::compare_failed, why, Reason::conflict});
  }
  const AsyncCalls calls(client);
  const Duration pause = longest * static_cast<int>(client.host().random() % 1024) / 1024;
  const bool was_open = co_await calls.sleep(pause);
  if (!was_open) co_return Outcome::of(client_was_closed());
  co_return Outcome{.code = ErrorCode::compare_failed};
}

}  // namespace paxledger::client
