#include "client/coordination/cache.hpp"

#include "client/keys/writes.hpp"
#include "client/transport/async_calls.hpp"

namespace paxledger::client {

std::function<void()> Cache::on_file_thread(std::function<void()> task, Duration delay) {
  return [weak = weak_from_this(), background = background_, task = std::move(task), delay] {
    const auto held = background->lock();
    const auto run = [weak, task] {
      if (const auto self = weak.lock()) task();
    };
    if (background->client() == nullptr) return run();
    background->client()->on_file_thread(run, delay);
  };
}

void Cache::load(const Client::Callback& done) {
  if (max_age_ && *max_age_ < kMaxAgeMin) {
    return done(Outcome::of({ErrorCode::bad_request, "max_age must be at least 1 second"}));
  }
  const auto held = background_->lock();
  if (background_->client() == nullptr) return done(Outcome::of(client_was_closed()));
  load_and_follow(done);
}

// Runs under the lock of the background until it switches to the file thread.
Detached Cache::load_and_follow(Client::Callback done) {
  const auto self = shared_from_this();
  // The first batch of the watch has the present keys. A change without a key marks their end, so
  // that the batch is never empty, and apply() knows that it replaces the copy.
  auto mark = [is_first = true](Changes& changes) mutable {
    if (std::exchange(is_first, false)) changes.emplace_back();
  };
  WatchQuery query{.range = range_, .initial = true, .filter = mark};
  // The rest of the age leaves time for a change of the node.
  if (max_age_) query.poll_wait_max = *max_age_ / 3;
  const auto watch = std::make_shared<Watch>(*background_->client(), std::move(query), call_);
  const auto start = [&watch](const Client::Callback& on_started) { watch->start(on_started); };
  const Outcome started = co_await result_of<Outcome>(start);
  if (!started.ok()) co_return done(started);

  Client* const client = background_->client();
  if (client != nullptr) co_await switch_to_file_thread(*client);
  const Result<Changes> present = watch->take(true);
  if (!present) co_return done(Outcome::of(present.error()));
  apply(*present, watch->through());
  {
    const std::lock_guard lock(mutex_);
    if (!error_) watch_ = watch;
  }
  follow();
  done({});
}

// Applies the changes that have arrived. This is not a coroutine, because a watch that is dropped
// never calls its waiters.
void Cache::follow() {
  const auto watch = current_watch();
  if (!watch) return;
  // Other tasks of the thread get their turn in between.
  for (int batch = 0; batch < 1000; ++batch) {
    const auto changes = watch->take(true);
    if (!changes) return reload_or_end(changes.error());
    apply(*changes, watch->through());
    if (changes->empty()) return watch->when_ready(on_file_thread([this] { follow(); }));
  }
  on_file_thread([this] { follow(); })();
}

void Cache::apply(const Changes& changes, std::optional<Revision> through) {
  const std::lock_guard lock(mutex_);
  if (!changes.empty() && changes.back().entry.key.empty()) copy_.values.clear();
  for (const Change& change : changes) {
    const std::string key(change.entry.key);
    if (change.deleted) {
      copy_.values.erase(key);
    } else if (!key.empty()) {
      copy_.values[key] = change.entry.value;
    }
  }
  copy_.revision = through.value_or(copy_.revision);
  confirmed_at_ = background_->lease_now();
  waiters_.wake();
}

void Cache::reload_or_end(const Error& error) {
  const bool may_retry = error.code == ErrorCode::pruned || is_retryable(error.code);
  if (!may_retry || error.reason == Reason::closed) return end(error);
  const auto again = [this] {
    const bool is_open = revision().ok();
    if (!is_open) return;
    load([this](const Outcome& loaded) {
      if (!loaded.ok()) reload_or_end(loaded.error());
    });
  };
  on_file_thread(again, std::chrono::milliseconds(200))();
}

void Cache::end(const Error& error) {
  const std::lock_guard lock(mutex_);
  error_ = error;
  watch_.reset();
  copy_ = {};
  waiters_.wake();
}

std::shared_ptr<Watch> Cache::current_watch() const {
  const std::lock_guard lock(mutex_);
  return watch_;
}

Error Cache::too_old() const {
  const auto age_s = (background_->lease_now() - confirmed_at_) / std::chrono::seconds(1);
  return {ErrorCode::no_quorum,
          "the cache of " + in_quotes(range_.from) + " is too old: no node has confirmed it for " +
              std::to_string(age_s) + " s. To read older values, open it with a larger max_age"};
}

Result<Revision> Cache::revision() const {
  const std::lock_guard lock(mutex_);
  if (error_) return *error_;
  return copy_.revision;
}

void Cache::when_reached(Revision revision, std::function<void()> reached) {
  const std::lock_guard lock(mutex_);
  if (error_ || copy_.revision >= revision) return reached();
  waiters_.add(std::move(reached), 65'536);
}

}  // namespace paxledger::client
