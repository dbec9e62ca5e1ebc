#include "client/coordination/watch.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "client/coordination/lost_history.hpp"
#include "client/keys/reads.hpp"
#include "client/keys/scan.hpp"
#include "client/transport/async_calls.hpp"
#include "network/wire/unpack.hpp"

namespace paxledger::client {
namespace {

constexpr Duration kWatchRetryPause = std::chrono::milliseconds(200);
constexpr std::size_t kWaitingBytesMax = std::size_t{1} << 20;
constexpr std::size_t kWatchPageBytes = 256;  // A page costs about this much beside its changes.

// A malformed page stays as it is, so that take() reports it.
SharedBytes changes_of_keys(const SharedBytes& page, const std::vector<std::string>& keys) {
  const auto changes = kv::decode_changes(page.view());
  if (!changes) return page;
  std::string kept;
  for (const kv::WatchedChange& change : *changes) {
    if (std::binary_search(keys.begin(), keys.end(), change.entry.key))
      kv::append_change(kept, change);
  }
  return SharedBytes(std::move(kept));
}

}  // namespace

Duration poll_wait(Host& host) {
  return std::chrono::milliseconds(10'000 + host.random() % 10'000);
}

void Watch::start(const Client::Callback& done) {
  const auto held = background_->lock();
  if (start_outcome_) return done(*start_outcome_);
  start_waiters_.push_back(done);
  if (start_waiters_.size() == 1) run_start();
}

Detached Watch::run_start() {
  const auto self = shared_from_this();
  Result<kv::ChangePage> first = co_await find_start();
  if (!first) {
    fail(first.error());
  } else if (state_ == State::starting) {
    buffer(std::move(*first));
    poll();
    waiters_.wake();
  }
  start_outcome_ = first ? Outcome() : Outcome::of(first.error());
  const auto waiting = std::exchange(start_waiters_, {});
  for (const Client::Callback& done : waiting) done(*start_outcome_);
}

Async<Result<kv::ChangePage>> Watch::find_start() {
  if (background_->client() == nullptr) co_return client_was_closed();
  if (query_.initial && query_.after) {
    co_return Error{ErrorCode::bad_request,
                    "a watch begins with the present keys or after a revision, not both"};
  }
  if (query_.initial && !query_.keys.empty()) {
    Result<kv::ChangePage> first = co_await read_named_keys();
    co_return first;
  }
  if (query_.initial) {
    const auto scan_range = [this](const Done<Scanned>& done) {
      scan(*background_->client(), {.bounds = query_.range}, call_, background_->locked(done));
    };
    CO_ASSIGN_OR_RETURN(scanned, co_await result_of<Result<Scanned>>(scan_range));
    if (state_ == State::starting) initial_ = scanned.pages;
    co_return kv::ChangePage{{}, {scanned.revision.next(), {}}};
  }

  kv::ChangeQuery query{query_.range, {}, query_.previous};
  if (query_.after) {
    if (query_.after->value() >= wire::kPositionMax) {
      co_return Error{ErrorCode::bad_request,
                      "revision " + std::to_string(query_.after->value()) + " is in the future"};
    }
    query.from = {query_.after->next(), {}};
    through_ = *query_.after;
  }
  const AsyncCalls calls(*background_);
  const Duration no_wait = Duration::zero();
  CO_ASSIGN_OR_RETURN(reply, co_await calls.changes(query, no_wait, call_));
  co_return std::move(reply.page);
}

Async<Result<kv::ChangePage>> Watch::read_named_keys() {
  const auto read = [this](const Done<Entries>& done) {
    get_many(*background_->client(), query_.keys, kv::Consistency::linearizable, std::nullopt,
             call_, background_->locked(done));
  };
  CO_ASSIGN_OR_RETURN(entries, co_await result_of<Result<Entries>>(read));
  Page present;
  for (auto& item : entries.items) {
    if (item) present.items.push_back(std::move(*item));
  }
  if (state_ == State::starting && !present.items.empty()) {
    const auto pages = std::make_shared<Spool>(SIZE_MAX);  // The entries are in memory already.
    const Result<void> pushed = pages->push(std::move(present));
    if (!pushed) co_return pushed.error();
    initial_ = pages;
  }
  co_return kv::ChangePage{{}, {entries.revision.next(), {}}};
}

// A watch that nobody keeps must end. So this lets go of it during each wait, and uses no member
// until it has got it back.
Detached Watch::poll() {
  std::shared_ptr<Watch> self = shared_from_this();
  const std::weak_ptr<Watch> weak = self;
  const std::shared_ptr<Background> background = background_;
  const AsyncCalls calls(*background);
  const CallOptions call{.endpoint = call_.endpoint, .tie = call_.tie};

  state_ = State::polling;
  while (state_ == State::polling) {
    check_invariants();
    if (buffered_bytes_ >= kWaitingBytesMax) {
      state_ = State::buffer_full;
      co_return;
    }
    const kv::ChangeQuery query{query_.range, next_, query_.previous};
    const Duration wait = std::min(poll_wait(background->host()), query_.poll_wait_max);
    self.reset();
    Result<wire::ChangesReply> reply = co_await calls.changes(query, wait, call);
    self = weak.lock();
    if (self && !reply) {
      const Error cause = reply.error();
      reply = co_await explain_failed_poll(*background, query, call, cause);
    }
    if (!self || state_ != State::polling) co_return;

    if (reply) {
      missing_since_.reset();
      buffer(std::move(reply->page));
      if (query_.keys.empty() || !pages_.empty()) waiters_.wake();
    } else if (background->client() == nullptr) {
      fail(client_was_closed());
    } else if (!should_retry(reply.error())) {
      fail(reply.error());
    } else {
      self.reset();
      co_await calls.sleep(kWatchRetryPause);
      self = weak.lock();
      if (!self) co_return;
    }
  }
}

bool Watch::should_retry(const Error& error) {
  // A node that is restarting may have what the others lack, so keep asking for one deadline.
  if (error.code == ErrorCode::pruned) {
    if (!missing_since_) missing_since_ = background_->now();
    return background_->now() - *missing_since_ <= background_->client()->options().deadline;
  }
  if (error.code == ErrorCode::repairing) missing_since_.reset();
  return is_retryable(error.code);
}

void Watch::buffer(kv::ChangePage page) {
  next_ = std::move(page.next);
  const Revision through(next_.revision.value() - 1);
  if (!query_.keys.empty()) page.changes = changes_of_keys(page.changes, query_.keys);
  // The reader must learn where a cut revision ends, even if its rest has only other keys.
  if (!page.changes.empty() || is_buffer_cut_) {
    is_buffer_cut_ = !next_.key.empty();
    buffered_bytes_ += kWatchPageBytes + page.changes.size();
    // A slice would keep the whole packet alive.
    pages_.push_back(
        {.changes = SharedBytes::copy_of(page.changes.view()), .is_cut = is_buffer_cut_});
  }
  // Even an empty page shows that nothing else has happened up to this revision.
  if (pages_.empty()) {
    through_ = through;
  } else {
    pages_.back().through = through;
  }
}

void Watch::fail(const Error& error) {
  if (!error_) {
    error_ = error;
    state_ = State::failed;
  }
  check_invariants();
  waiters_.wake();
}

void Watch::discard(const Error& error) {
  const auto held = background_->lock();
  error_ = error;
  if (state_ != State::closed) state_ = State::failed;
  pages_.clear();
  buffered_bytes_ = 0;
  initial_.reset();
  waiters_.wake();
}

void Watch::close() {
  const auto held = background_->lock();
  state_ = State::closed;
  discard({ErrorCode::shutting_down, "the watch was closed", Reason::closed});
}

void Watch::check_invariants() const {
  const State state = state_;
  invariant(error_.has_value() == (state == State::failed || state == State::closed),
            "a watch has an error exactly if it has ended");
  invariant(pages_.empty() == (buffered_bytes_ == 0), "a watch counts the bytes of its pages");
  invariant(state != State::buffer_full || buffered_bytes_ >= kWaitingBytesMax,
            "a watch polls while it has room");
  invariant(state != State::closed || (pages_.empty() && !initial_),
            "a closed watch keeps no pages");
}

// --- the reader ---------------------------------------------------------------------------------

Result<std::optional<Watch::WatchPage>> Watch::pop_initial() {
  const auto page = initial_->pop();
  if (!page) {
    discard(page.error());
    return page.error();
  }
  std::string changes;
  for (const auto& [key, value, revision, created, version, lease] : page->items) {
    kv::append_change(changes, {{key.view(), value.view(), created, revision, version, lease}});
  }
  const bool is_cut = !initial_->empty();
  if (!is_cut) initial_.reset();
  return std::optional(WatchPage{SharedBytes(std::move(changes)), true, is_cut, through_});
}

Result<std::optional<Watch::WatchPage>> Watch::pop() {
  const auto held = background_->lock();
  if (initial_) return pop_initial();
  if (pages_.empty() && error_) return *error_;
  if (pages_.empty()) return std::optional<WatchPage>();
  WatchPage page = std::move(pages_.front());
  pages_.pop_front();
  buffered_bytes_ -= kWatchPageBytes + page.changes.size();
  through_ = page.through;
  if (state_ == State::buffer_full && buffered_bytes_ < kWaitingBytesMax) poll();
  check_invariants();
  return std::optional(std::move(page));
}

void Watch::when_ready(std::function<void()> ready) {
  const auto held = background_->lock();
  if (initial_ || !pages_.empty() || error_) return ready();
  waiters_.add(std::move(ready));
}

// Returns whether the decoded changes suffice for take().
bool Watch::has_enough(bool whole) const {
  if (changes_.empty() || state_ == State::closed) return false;
  if (!whole || !last_.is_cut) return true;
  // The page that ends a large revision may also have later revisions.
  return !last_.is_initial && changes_.front().entry.revision != changes_.back().entry.revision;
}

Result<Changes> Watch::take(bool whole) {
  Changes taken;
  while (taken.empty()) {
    while (!has_enough(whole)) {
      ASSIGN_OR_RETURN(page, pop());
      if (!page) return taken;
      last_ = std::move(*page);
      const auto changes = kv::decode_changes(last_.changes.view());
      if (!changes) {
        discard(changes.error());
        return changes.error();
      }
      for (const kv::WatchedChange& change : *changes) changes_.push_back({change, last_.changes});
      if (last_.is_initial && !last_.is_cut) break;
    }
    const auto follows = [&](const Change& change) {
      return whole && (last_.is_initial || change.entry.revision == taken.back().entry.revision);
    };
    while (!changes_.empty() && (taken.empty() || follows(changes_.front()))) {
      taken.push_back(std::move(changes_.front()));
      changes_.pop_front();
    }
    if (query_.filter) query_.filter(taken);
  }
  return taken;
}

Result<Changes> Watch::wait(bool whole, std::optional<Duration> timeout) {
  Result<Changes> taken = Changes();
  const auto has_any = [&] {
    taken = take(whole);
    return !taken || !taken->empty();
  };
  block_until(
      has_any, [this](const auto& ready) { when_ready(ready); }, timeout);
  return taken;
}

std::optional<Revision> Watch::through() const {
  if (!changes_.empty() && last_.is_initial) return std::nullopt;
  if (!changes_.empty()) return Revision(changes_.front().entry.revision.value() - 1);
  const auto held = background_->lock();
  return initial_ ? std::nullopt : std::optional(through_);
}

}  // namespace paxledger::client
