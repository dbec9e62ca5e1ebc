// The calls for watches and caches.
#include <algorithm>

#include "client/coordination/cache.hpp"
#include "paxledger/client_state.hpp"

namespace paxledger {
namespace {

Change change_from(const kv::WatchedChange& watched) {
  const auto& [key, value, created, revision, version, lease] = watched.entry;
  Change change{.key = std::string(key),
                .value = std::string(value),
                .revision = revision.value(),
                .deleted = watched.deleted,
                .created = created.value(),
                .version = version,
                .lease = lease.value(),
                .expired = watched.expired};
  if (watched.previous) {
    change.previous = entry_of(*watched.previous, {});
    change.previous->key = key;
  }
  return change;
}

}  // namespace

struct Watch::State {
  Own<client::Watch> watch;
  bool whole;  // next() takes a whole batch, which is one change
};

std::optional<Change> Watch::next(std::optional<Seconds> timeout) {
  const auto taken =
      value_or_throw(state_->watch->wait(state_->whole, duration_of(timeout)), "watch: ");
  return taken.empty() ? std::nullopt : std::optional(change_from(taken.front()));
}

std::vector<Change> Watch::next_batch(std::optional<Seconds> timeout) {
  const auto taken = value_or_throw(state_->watch->wait(true, duration_of(timeout)), "watch: ");
  std::vector<Change> batch(taken.size());
  std::ranges::transform(taken, batch.begin(), change_from);
  return batch;
}

std::optional<std::uint64_t> Watch::revision() const {
  const auto through = state_->watch->through();
  return through ? std::optional(through->value()) : std::nullopt;
}

void Watch::close() {
  if (state_ && !state_->watch.is_forked()) state_->watch->close();
}

Watch ClientState::watch(client::WatchQuery query, const client::CallOptions& call, bool whole) {
  const std::string context = context_of("watch", query.range.from);
  Own<client::Watch> watch(std::make_shared<client::Watch>(core(), std::move(query), call));
  run(context, [&](const auto& done) { watch->start(done); });
  return Watch(std::make_shared<Watch::State>(Watch::State{std::move(watch), whole}));
}

Watch Client::watch(const op::Keys& keys, const WatchOptions& options) {
  return state()->watch(
      {range_of(keys), std::optional<Revision>(options.after), options.initial, options.previous},
      state()->call_to(options.timeout, options.node));
}

struct Cache::State {
  Own<client::Cache> cache;
};

std::optional<std::string> Cache::get(std::string_view key) const {
  return value_or_throw(state_->cache->read([key](const auto& all) {
    const auto found = all.values.find(key);
    return found == all.values.end() ? std::nullopt : std::optional(found->second);
  }));
}

std::map<std::string, std::string, std::less<>> Cache::copy() const {
  return value_or_throw(state_->cache->read([](const auto& all) { return all.values; }));
}

std::uint64_t Cache::revision() const {
  return value_or_throw(state_->cache->revision()).value();
}

bool Cache::wait(std::uint64_t wanted, std::optional<Seconds> timeout) const {
  const auto enlist = [&](const auto& reached) {
    state_->cache->when_reached(Revision(wanted), reached);
  };
  return client::block_until([&] { return revision() >= wanted; }, enlist, duration_of(timeout));
}

Cache Client::cache(std::string_view prefix, const CacheOptions& options) {
  refuse_oversized("cache: the prefix", prefix.size());
  if (options.max_age > std::chrono::hours(24)) throw BadRequest("max_age must be at most a day");
  Own<client::Cache> cache(std::make_shared<client::Cache>(
      state()->core(), kv::KeyRange::of_prefix(prefix), duration_of(options.max_age),
      client::CallOptions{duration_of(options.timeout)}));
  run(context_of("cache", prefix), [&](const auto& done) { cache->load(done); });
  return Cache(std::make_shared<Cache::State>(Cache::State{std::move(cache)}));
}

}  // namespace paxledger
