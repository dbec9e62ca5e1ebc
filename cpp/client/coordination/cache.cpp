#include "client/coordination/cache.hpp"

namespace paxledger::client {

std::function<void()> Cache::later(std::function<void()> task, Duration delay) {
  return [weak = weak_from_this(), background = background_, task = std::move(task), delay] {
    const auto held = background->lock();
    const auto run = [weak, task] {
      if (const auto self = weak.lock()) task();
    };
    background->client() == nullptr ? run() : background->client()->on_file_thread(run, delay);
  };
}

void Cache::load(const Client::Callback& done) {
  const auto held = background_->lock();
  if (background_->client() == nullptr) return done(Outcome::of(client_was_closed()));
  // Its first batch has the present keys. This marks the end of those, also if there are none.
  auto mark = [is_first = true](Changes& changes) mutable {
    if (std::exchange(is_first, false)) changes.emplace_back();
  };
  const auto watch = std::make_shared<Watch>(
      *background_->client(), WatchQuery{.range = range_, .initial = true, .filter = mark}, call_);
  watch->start([self = shared_from_this(), watch, done](const Outcome& started) {
    if (!started.ok()) return done(started);
    self->later([self, watch, done] {
      const auto present = watch->take(true);
      if (!present) return done(Outcome::of(present.error()));
      self->apply(*present, watch->through());
      if (const std::lock_guard lock(self->mutex_); !self->error_) self->watch_ = watch;
      self->follow();
      done({});
    })();
  });
}

void Cache::follow() {
  const auto watch = read([this](const Copy&) { return watch_; });
  if (!watch) return;
  // Other tasks of the thread get their turn in between.
  for (int batch = 0; batch < 1000; ++batch) {
    const auto changes = (*watch)->take(true);
    if (!changes) return fail(changes.error());
    apply(*changes, (*watch)->through());
    if (changes->empty()) return (*watch)->when_ready(later([this] { follow(); }));
  }
  later([this] { follow(); })();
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
  waiters_.wake();
}

void Cache::fail(const Error& error) {
  const bool may_pass = error.code == ErrorCode::pruned || is_retryable(error.code);
  if (!may_pass || error.reason == Reason::closed) return end(error);
  const auto again = [this] {
    if (!read([](const Copy&) { return true; })) return;
    load([this](const Outcome& loaded) {
      if (!loaded.ok()) fail(loaded.error());
    });
  };
  later(again, std::chrono::milliseconds(200))();
}

void Cache::end(const Error& error) {
  const std::lock_guard lock(mutex_);
  error_ = error;
  watch_.reset();
  copy_ = {};
  waiters_.wake();
}

void Cache::when_reached(Revision revision, std::function<void()> reached) {
  const std::lock_guard lock(mutex_);
  error_ || copy_.revision >= revision ? reached() : waiters_.add(std::move(reached), 65'536);
}

}  // namespace paxledger::client
