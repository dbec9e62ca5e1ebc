// Transactions that are functions.
#include "paxledger/client_state.hpp"

namespace paxledger {

struct Transaction::Attempt {
  // Thrown to leave the user's function, which then runs again. It does not derive from
  // std::exception, so that few handlers catch it.
  struct Outdated {
    const Attempt* of;
  };

  ClientState& owner;
  Own<client::Attempt> core;

  template <class Start>
  client::Entries read(const Start& start) const {
    auto found = client::await<Result<client::Entries>>(start);
    if (!found && found.error().code == ErrorCode::pruned) throw Outdated{this};
    return value_or_throw(std::move(found), "transact: ");
  }
};

std::optional<std::string> Transaction::get(std::string_view key) {
  refuse_oversized("transact: the key", key.size());
  return get_many({std::string(key)}).front();
}

std::vector<std::optional<std::string>> Transaction::get_many(
    const std::vector<std::string>& keys) {
  for (const std::string& key : keys) refuse_oversized("transact: a key", key.size());
  return values_of(attempt_->read(
      [&](const auto& done) { attempt_->core->get_many(attempt_->owner.core(), keys, done); }));
}

std::vector<Entry> Transaction::scan(const op::Keys& keys, const op::Options& options) {
  if (options.limit == 0U) throw BadRequest("limit must be at least 1");
  const client::Query query{.limit = options.limit.value_or(kv::kNoLimit),
                            .bounds = range_of(keys),
                            .keys_only = options.keys_only,
                            .reverse = options.reverse};
  const auto found = attempt_->read(
      [&](const auto& done) { attempt_->core->scan(attempt_->owner.core(), query, done); });
  std::vector<Entry> entries;
  entries.reserve(found.items.size());
  for (const auto& item : found.items) entries.push_back(entry_of(*item, found.height));
  return entries;
}

void Transaction::put(std::string_view key, std::string_view value, const op::Options& options) {
  if (options.numbered || options.previous) throw BadRequest("numbered and previous need commit()");
  attempt_->core->write(step_of(op::Operation::Kind::put, {key}, value, options));
}

void Transaction::increment(std::string_view key, std::int64_t amount, const op::Options& options) {
  refuse_oversized("transact: the key", key.size());
  const kv::Step step = step_of(op::Operation::Kind::increment, {key}, {}, options);
  const auto added = attempt_->core->increment(std::string(key), amount, step.ttl_ms);
  if (!added) throw BadRequest(added.error().message);
}

void Transaction::remove(std::string_view key) {
  attempt_->core->write({kv::Step::Kind::remove, {key}});
}

void Transaction::remove_prefix(std::string_view prefix, const op::Options& options) {
  refuse_oversized("transact: the prefix", prefix.size());
  const auto range = kv::KeyRange::of_prefix(prefix);
  auto deletion = deletion_of(op::range(range.from, range.to), options);
  attempt_->core->write({kv::Step::Kind::remove, kv::Keys::of(range)});
  if (deletion) attempt_->core->check_before_commit(std::move(*deletion));
}

void Transaction::remove_all() {
  attempt_->core->write({kv::Step::Kind::remove, {"", ""}});
}

void Transaction::ack(const Message& message) {
  attempt_->core->include(core_of(message)->acknowledgement());
}

void Transaction::publish(std::string_view topic, std::string_view value,
                          const PublishOptions& options) {
  check_name("topic", topic);
  if (options.unguarded) throw BadRequest("unguarded is an option of the whole transaction");
  attempt_->core->publish(publication_of(kv::TopicKeys(topic).prefix, value, options));
}

void Client::transact(const std::function<void(Transaction&)>& function,
                      const TransactOptions& options) {
  const Seconds retry_for(std::min(std::max(0.0, options.retry_for.count()), 1e9));
  auto core = std::make_shared<client::Attempt>(
      state()->guards(options.guard, options.unguarded),
      client::Clock::now() + std::chrono::duration_cast<Duration>(retry_for),
      client::CallOptions{duration_of(options.timeout)});
  for (;; core = core->next()) {
    Transaction::Attempt attempt{*state(), Own<client::Attempt>(core)};
    try {
      Transaction transaction(attempt);
      function(transaction);
    } catch (const Transaction::Attempt::Outdated& outdated) {
      if (outdated.of != &attempt) throw;
    }
    const auto end =
        client::await([&](const auto& done) { attempt.core->commit(state()->core(), done); });
    if (!client::Attempt::needs_another(end)) return check(end, "transact: ");
  }
}

}  // namespace paxledger
