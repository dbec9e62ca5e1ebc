#include "client/bus/subscriber.hpp"

#include "base/try.hpp"
#include "client/bus/state_reader.hpp"
#include "client/coordination/locks.hpp"

namespace paxledger::client {
namespace {

constexpr Duration kStorePause = std::chrono::milliseconds(100);
// A feed passes a place at least every 20 s, so this stores one within a minute.
constexpr Duration kPassPause = std::chrono::seconds(40);
constexpr Duration kSubscriberRetryPause = std::chrono::milliseconds(100);

// Returns whether a later try may succeed, perhaps in the cluster that has replaced this one.
bool may_pass(const Error& error) {
  return is_retryable(error.code) || error.code == ErrorCode::session_expired ||
         error.code == ErrorCode::pruned || error.code == ErrorCode::too_large;
}

}  // namespace

Subscriber::Subscriber(Client& client, SubscriberKeys keys, const SubscriberSettings& settings)
    : background_(client.background()), keys_(std::move(keys)), settings_(settings) {}

std::shared_ptr<Subscriber> Subscriber::open(Client& client, std::string_view topic,
                                             std::string_view name,
                                             const SubscriberSettings& settings) {
  const auto own = std::make_shared<Subscriber>(client, SubscriberKeys(topic, name), settings);
  // Coroutines keep the subscriber alive, so callers get a pointer with a separate reference count.
  return {own.get(), [own](Subscriber*) { own->close(ignore_outcome); }};
}

// --- the lock -----------------------------------------------------------------------------------

void Subscriber::start(Client::Callback done) {
  const auto held = background_->lock();
  if (background_->client() == nullptr) end(client_was_closed());
  if (error_) return done(Outcome::of(*error_));
  run(std::move(done));
}

Detached Subscriber::run(Client::Callback started) {
  const auto self = shared_from_this();
  const auto create = [this](const Client::Callback& done) {
    create_subscriber(*background_->client(), keys_, settings_.start, background_->locked(done));
  };
  const Outcome created = co_await result_of<Outcome>(create);
  if (!created.ok()) end(created.error());
  std::exchange(started, nullptr)(created);

  while (!error_) {
    if (background_->client() == nullptr) co_return end(client_was_closed());
    const Result<void> was_held = co_await hold_lock();
    has_read_place_ = false;
    if (error_) co_return;  // close() may still need the lock.
    lock_->release(ignore_outcome);
    if (!was_held && !may_pass(was_held.error())) co_return end(was_held.error());
    waiters_.wake();
    co_await calls_.sleep(kSubscriberRetryPause);
  }
}

Async<Result<void>> Subscriber::hold_lock() {
  const auto lock = std::make_shared<Hold>(*background_->client());
  lock_ = lock;
  const auto queue = [&](const Client::Callback& done) {
    acquire(*lock, keys_.lock, std::nullopt, settings_.ttl_ms, std::nullopt, done);
  };
  const Outcome acquired = co_await result_of<Outcome>(queue);
  if (!acquired.ok()) co_return acquired.error();

  const CallOptions call = CallOptions().tied();
  StateReader state(*background_, call);
  CO_ASSIGN_OR_RETURN(entry, co_await state.get(keys_.place));
  if (error_) co_return Result<void>();
  call_ = call;
  if (token_ == Revision(0)) token_ = acquired.revision;
  has_read_place_ = true;
  if (!entry || entry->revision != key_revision_) {
    key_revision_ = {};  // The revisions of a wiped cluster are lower.
    observe(entry, state.revision());
  }
  watch_place(lock, state.revision());
  waiters_.wake();
  store_soon();

  const auto await_end = [&](const std::function<void(bool)>& done) {
    lock->when_ended([done] { done(true); });
  };
  while (!lock->ending()) co_await result_of<bool>(await_end);
  co_return Result<void>();
}

bool Subscriber::is_held() const {
  return has_read_place_ && !lock_->ending();
}

// --- the place ----------------------------------------------------------------------------------

Detached Subscriber::watch_place(std::shared_ptr<Hold> lock, Revision after) {
  const auto self = shared_from_this();
  const CallOptions call = call_;
  kv::ChangeQuery query{kv::KeyRange::of_key(keys_.place), kv::PastPlace{after.next(), {}}};
  while (!lock->ending()) {
    const Duration wait = poll_wait(background_->host());
    const Result<wire::ChangesReply> reply = co_await calls_.changes(query, wait, call);
    if (lock->ending()) co_return;
    if (!reply) {
      // With the next lock, it reads the key again.
      if (!is_retryable(reply.error().code)) co_return lock->release(ignore_outcome);
      co_await calls_.sleep(kSubscriberRetryPause);
      continue;
    }
    const auto changes = kv::decode_changes(reply->page.changes.view());
    if (!changes) co_return end(changes.error());
    for (const kv::WatchedChange& change : *changes) {
      const auto value = change.deleted ? std::nullopt : std::optional(change.entry.value);
      observe_write(change.entry.revision, value);
    }
    query.from = reply->page.next;
  }
}

void Subscriber::observe(const std::optional<kv::ScanItem>& entry, Revision read_at) {
  if (!entry) return observe_write(read_at, std::nullopt);
  observe_write(entry->revision, entry->value.view());
}

// The watch and the answers to its own writes both come here, in either order.
void Subscriber::observe_write(Revision revision, std::optional<std::string_view> value) {
  if (revision <= key_revision_) return;
  key_revision_ = revision;
  const auto found = value ? StoredPlace::parse(*value) : std::nullopt;
  if (!found) {
    advanced_ = place_.after = stored_;  // Nothing is left to store.
    received_message_ = place_.received = stored_received_;
    return end(value ? keys_.invalid() : keys_.missing());
  }
  stored_ = found->after;
  stored_received_ = found->received;
  if (round_ > 0 && found->token == token_) return;
  ++round_;
  place_ = *found;
  advanced_ = found->after;
  received_message_ = found->received;
  waiters_.wake();
}

Result<Subscriber::Position> Subscriber::position() const {
  const auto held = background_->lock();
  if (error_) return *error_;
  return Position{round_, is_held(), place_};
}

void Subscriber::when_changed(const Position& seen, std::function<void()> changed) {
  const auto held = background_->lock();
  if (error_ || seen.round != round_ || seen.is_held != is_held()) return changed();
  waiters_.add(std::move(changed));
}

void Subscriber::advance(std::uint64_t round, Revision place) {
  const auto held = background_->lock();
  if (round == round_ && !error_) advanced_ = std::max(advanced_, place);
  pass(round, place);
}

void Subscriber::pass(std::uint64_t round, Revision place) {
  const auto held = background_->lock();
  if (round != round_ || round == 0 || error_) return;
  place_.after = std::max(place_.after, place);
  store_soon();
}

void Subscriber::note_received(std::uint64_t round, Revision place, Revision last_message) {
  const auto held = background_->lock();
  if (round != round_ || round == 0 || error_) return;
  place_.received = std::max(place_.received, place);
  received_message_ = std::max(received_message_, std::min(place, last_message));
  store_soon();
}

// --- storing it ---------------------------------------------------------------------------------

bool Subscriber::has_advanced() const {
  return advanced_ > stored_ || received_message_ > stored_received_;
}

// Passing only its own last write is no progress.
bool Subscriber::has_passed() const {
  return place_.after > std::max(stored_, key_revision_) ||
         place_.received > std::max(stored_received_, key_revision_);
}

void Subscriber::store_soon() {
  if (is_storing_ || is_timer_set_ || error_ || background_->client() == nullptr) return;
  const Duration since = stored_at_ ? background_->now() - *stored_at_ : kPassPause;
  const bool is_needed = has_advanced() || (has_passed() && since >= kPassPause);
  if (!is_needed || !is_held()) return;
  if (since >= kStorePause) {
    spawn(store(), [self = shared_from_this()](const Result<void>& stored) {
      if (!stored && !may_pass(stored.error())) self->end(stored.error());
      self->store_waiters_.wake();
      self->store_soon();
    });
    return;
  }
  is_timer_set_ = true;
  background_->after(kStorePause - since, [self = shared_from_this()] {
    self->is_timer_set_ = false;
    self->store_soon();
  });
}

Async<Result<void>> Subscriber::store() {
  const std::string value =
      StoredPlace{place_.after, place_.kept_through, token_, place_.received}.encode();
  const std::string write =
      kv::TransactionWriter()
          .when({.keys = {keys_.place}, .number = key_revision_.value()})
          .then({.kind = kv::Step::Kind::put, .keys = {keys_.place}, .value = value})
          .otherwise({.keys = {keys_.place}})
          .encode();
  const CallOptions call = call_;
  stored_at_ = background_->now();
  is_storing_ = true;
  const Outcome outcome = co_await calls_.commit(write, call);
  is_storing_ = false;
  if (!outcome.ok()) co_return outcome.error();
  // With a new lock it has read the key again, perhaps in another cluster.
  if (call.tie != call_.tie) co_return Result<void>();

  CO_ASSIGN_OR_RETURN(result, kv::decode_results(write, outcome.value.view()));
  if (result.succeeded) {
    observe_write(outcome.revision, value);
  } else {
    const auto items = items_of(result.results.front().entries, outcome.value);
    observe(items.empty() ? std::nullopt : std::optional(items.front()), outcome.revision);
  }
  co_return Result<void>();
}

// --- its end ------------------------------------------------------------------------------------

void Subscriber::end(const Error& error) {
  if (error_) return;
  error_ = error;
  if (lock_) lock_->release(ignore_outcome);
  waiters_.wake();
}

void Subscriber::close(const Client::Callback& done) {
  const auto held = background_->lock();
  if (close_outcome_) return done(*close_outcome_);
  close_waiters_.push_back(done);
  if (close_waiters_.size() == 1) run_close();
}

Detached Subscriber::run_close() {
  const auto self = shared_from_this();
  error_ = {ErrorCode::shutting_down, "the subscription is closed", Reason::closed};
  waiters_.wake();
  const auto await_store = [this](const std::function<void(bool)>& done) {
    store_waiters_.add([done] { done(true); });
  };
  if (is_storing_) co_await result_of<bool>(await_store);

  // The revision guards the write, so it is safe even if the lock is lost. The first try may only
  // find an earlier write of its own, whose answer was lost.
  Result<void> stored;
  while (stored && (has_advanced() || has_passed())) stored = co_await store();
  const auto release = [this](const Client::Callback& done) { lock_->release(done); };
  if (lock_ && stored) co_await result_of<Outcome>(release);
  if (lock_ && !stored) release(ignore_outcome);

  close_outcome_ = advanced_ > stored_ ? Outcome::of(stored.error()) : Outcome();
  const auto waiting = std::exchange(close_waiters_, {});
  for (const Client::Callback& done : waiting) done(*close_outcome_);
}

}  // namespace paxledger::client
