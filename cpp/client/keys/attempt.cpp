#include "client/keys/attempt.hpp"

#include <algorithm>

#include "client/transport/background.hpp"
#include "kv/transactions/transaction_results.hpp"

namespace paxledger::client {

bool Attempt::is_own(const std::string& key) const {
  return written_.contains(key) ||
         std::ranges::any_of(removed_, [&](const auto& range) { return range.contains(key); });
}

bool Attempt::accepts(Revision revision) {
  if (!revision_) revision_ = revision;
  return revision_ == revision;
}

void Attempt::fail(const Error& error, const Done<Entries>& done) {
  if (error.code == ErrorCode::pruned) is_outdated_ = true;
  done(error);
}

void Attempt::get_many(Client& client, const std::vector<std::string>& keys,
                       const Done<Entries>& done) {
  std::unique_lock lock(mutex_);
  Entries known;
  std::vector<std::string> unread;
  for (const std::string& key : keys) {
    auto& item = known.items.emplace_back();
    if (const auto own = written_.find(key); own != written_.end() && own->second) {
      item = kv::ScanItem{.value = own->second->value};
    }
    if (is_own(key)) continue;
    if (read_.contains(key)) {
      item = read_.at(key);
    } else {
      unread.push_back(key);
    }
  }
  const auto revision = revision_;
  lock.unlock();
  if (unread.empty()) return done(std::move(known));
  const auto take = [=, &client, self = shared_from_this()](const Result<Entries>& found) {
    if (!found) return self->fail(found.error(), done);
    if (const std::lock_guard held(self->mutex_); self->accepts(found->revision)) {
      for (std::size_t i = 0; i < unread.size(); ++i) self->read_[unread[i]] = found->items[i];
    }
    self->get_many(client, keys, done);
  };
  client::get_many(client, unread, kv::Consistency::linearizable, revision, call_, take);
}

void Attempt::scan(Client& client, const Query& query, const Done<Entries>& done) {
  std::unique_lock lock(mutex_);
  Query stored = query;
  stored.revision = revision_;
  // Its own deletes hide some of the stored keys.
  const bool is_limited = removed_.empty() && query.limit < kv::kNoLimit;
  stored.limit = is_limited ? query.limit + written_.size() : SIZE_MAX;
  lock.unlock();
  const auto take = [=, &client, self = shared_from_this()](const Result<Scanned>& scanned) {
    if (!scanned) return self->fail(scanned.error(), done);
    std::unique_lock held(self->mutex_);
    const bool fits = self->accepts(scanned->revision);
    auto entries = fits ? self->merge(query, *scanned) : Entries();
    held.unlock();
    fits ? done(std::move(entries)) : self->scan(client, query, done);
  };
  client::scan(client, std::move(stored), call_, take);
}

Result<Entries> Attempt::merge(const Query& query, const Scanned& scanned) {
  Entries merged{scanned.revision, scanned.height};
  auto& items = merged.items;
  std::vector<std::string> stored;
  const auto read = scanned.pages->drain([&](const kv::ScanItem& item) {
    if (!is_own(stored.emplace_back(item.key.view()))) items.emplace_back(item);
  });
  if (!read) return read.error();
  kv::KeyRange range = query.bounds;
  for (const auto& [key, put] : written_) {
    if (put && range.contains(key)) items.emplace_back(kv::ScanItem{SharedBytes(key), put->value});
  }
  std::ranges::sort(items, {}, [](const auto& item) { return item->key.view(); });
  if (query.reverse) std::ranges::reverse(items);
  if (items.size() >= query.limit) {  // keys beyond the last one do not matter
    items.resize(query.limit);
    const std::string last(items.back()->key.view());
    range = query.reverse ? kv::KeyRange{last, range.to} : kv::KeyRange{range.from, last + '\0'};
  }
  std::erase_if(stored, [&](const std::string& key) { return !range.contains(key); });
  using Target = kv::Condition::Target;
  using enum kv::Condition::Relation;
  conditions_.when({Target::count, equal, kv::Keys::of(range), stored.size()})
      .when({Target::revision, at_most, kv::Keys::of(range), scanned.revision.value()});
  return merged;
}

void Attempt::write(const kv::Step& step) {
  const std::lock_guard lock(mutex_);
  const kv::KeyRange range = step.keys.range();
  if (step.keys.to) {
    std::erase_if(written_, [&](const auto& each) { return range.contains(each.first); });
    removed_.push_back(range);
  } else if (step.kind == kv::Step::Kind::put) {
    written_[range.from] = Put{SharedBytes::copy_of(step.value), step.lease, step.ttl_ms};
  } else {
    written_[range.from].reset();
  }
}

void Attempt::publish(const kv::Publication& message) {
  const std::lock_guard lock(mutex_);
  message.append_to(publications_);
}

void Attempt::include(const Part& part) {
  const std::lock_guard lock(mutex_);
  parts_.emplace(part.guard.key + std::to_string(part.guard.token.value()), part);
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
  for (const auto& [name, part] : parts_) {
    kv::for_each_step(part.transaction, {}, [&](const kv::Step& step) { writer.then(step); });
  }
  return writer.encode();
}

void Attempt::commit(Client& client, const Client::Callback& done) {
  if (is_outdated_) return pause(client, done);
  std::unique_lock lock(mutex_);
  WriteTerms terms{.guards = guards_, .publications = publications_};
  for (const auto& [name, part] : parts_) terms.guards.push_back(part.guard);
  const bool only_reads =
      terms.guards.empty() && written_.empty() && removed_.empty() && publications_.empty();
  const auto finish = [&client, done, parts = parts_,
                       self = shared_from_this()](const ReceiptOutcome& end) {
    if (!end.put.ok()) return done(end.put);
    if (kv::choices_of(end.put.value.view()).starts_with('\0')) return self->pause(client, done);
    for (const auto& [name, part] : parts) part.committed();
    done(end.put);
  };
  std::string transaction = encode();
  lock.unlock();
  only_reads ? done({}) : client::commit(client, std::move(transaction), terms, call_, finish);
}

void Attempt::pause(Client& client, const Client::Callback& done) const {
  const Duration longest = std::min<Duration>(std::chrono::milliseconds(1 << std::min(number_, 8)),
                                              until_ - client.now());
  if (longest <= Duration::zero()) {
    const std::string why = "others changed what the transaction read in each of " +
                            std::to_string(number_) + " attempts; nothing was written";
    return done(Outcome::of({ErrorCode::compare_failed, why, Reason::conflict}));
  }
  Background& background = *client.background();
  const auto held = background.lock();
  if (background.client() == nullptr) return done(Outcome::of(client_was_closed()));
  background.after(longest * static_cast<int>(client.host().random() % 1024) / 1024,
                   [done] { done({.code = ErrorCode::compare_failed}); });
}

}  // namespace paxledger::client
