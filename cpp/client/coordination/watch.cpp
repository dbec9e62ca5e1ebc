#include "client/coordination/watch.hpp"

#include "client/keys/scan.hpp"
#include "wire/unpack.hpp"

namespace paxledger::client {
namespace {

constexpr std::size_t kWaitingBytesMax = std::size_t{1} << 20;
constexpr std::size_t kWatchPageBytes = 256;  // beside its changes

}  // namespace

Duration poll_wait(Host& host) {
  return std::chrono::milliseconds(10'000 + host.random() % 10'000);
}

void Watch::start(const Client::Callback& done) {
  const auto held = background_->lock();
  if (started_) return done(*started_);
  starting_.push_back(done);
  if (starting_.size() > 1) return;
  find_start([self = shared_from_this()](const Outcome& outcome) {
    self->started_ = outcome;
    for (const auto& waiter : std::exchange(self->starting_, {})) waiter(outcome);
  });
}

void Watch::find_start(const Client::Callback& done) {
  const auto fail = [self = shared_from_this(), done](const Error& error) {
    self->end(error);
    done(Outcome::of(error));
  };
  const auto begin = [self = shared_from_this(), done](kv::ChangePage page) {
    self->is_asking_ = false;
    self->keep(std::move(page));
    done({});
  };
  Client* const client = background_->client();
  if (client == nullptr) return fail(client_was_closed());
  if (query_.initial && query_.after) {
    return fail({ErrorCode::bad_request,
                 "a watch begins with the present keys or after a revision, not both"});
  }
  if (query_.initial) {
    return scan(
        *client, {.bounds = query_.range}, call_,
        background_->locked([self = shared_from_this(), fail, begin](Result<Scanned> scanned) {
          if (!scanned) return fail(scanned.error());
          if (!self->error_) self->initial_ = scanned->pages;

          begin({{}, {scanned->revision.next(), {}}});
        }));
  }
  kv::ChangeQuery query{query_.range, {}, query_.previous};
  if (query_.after) {
    if (query_.after->value() >= wire::kPositionMax) {
      return fail({ErrorCode::bad_request,
                   "revision " + std::to_string(query_.after->value()) + " is in the future"});
    }
    query.from = {query_.after->next(), {}};
    through_ = *query_.after;
  }
  client->changes(std::move(query), {}, call_,
                  background_->locked([fail, begin](Result<wire::ChangesReply> reply) {
                    reply ? begin(std::move(reply->page)) : fail(reply.error());
                  }));
}

void Watch::ask() {
  if (is_asking_ || error_ || bytes_ >= kWaitingBytesMax) return;
  if (background_->client() == nullptr) return end(client_was_closed());
  is_asking_ = true;
  background_->client()->changes(
      {query_.range, next_, query_.previous}, poll_wait(background_->host()),
      {.endpoint = call_.endpoint, .tie = call_.tie},
      background_->locked([weak = weak_from_this()](Result<wire::ChangesReply> reply) {
        if (const auto self = weak.lock()) self->receive(std::move(reply));
      }));
}

void Watch::receive(Result<wire::ChangesReply> reply) {
  if (reply) {
    is_asking_ = false;
    doubts_since_.reset();
    return keep(std::move(reply->page));
  }
  const Error& error = reply.error();
  if (background_->client() == nullptr) return end(client_was_closed());
  // A node that is restarting may have what the others lack.
  if (error.code == ErrorCode::pruned || is_too_old(error)) {
    doubts_since_ = doubts_since_.value_or(background_->now());
    if (background_->now() - *doubts_since_ > background_->client()->options().deadline)
      return end(error);
  } else if (error.code == ErrorCode::repairing) {
    doubts_since_.reset();
  } else if (!is_retryable(error.code)) {
    return end(error);
  }
  background_->after(std::chrono::milliseconds(200), [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (!self) return;
    self->is_asking_ = false;
    self->ask();
  });
}

void Watch::keep(kv::ChangePage page) {
  if (error_) return;
  next_ = std::move(page.next);
  const Revision through(next_.revision.value() - 1);
  if (!page.changes.empty()) {
    bytes_ += kWatchPageBytes + page.changes.size();
    // A slice would keep the whole packet alive.
    pages_.push_back(
        {SharedBytes::copy_of(page.changes.view()), false, !next_.key.empty(), through});
  }
  (pages_.empty() ? through_ : pages_.back().through) = through;
  ask();
  waiters_.wake();
}

void Watch::end(const Error& error, bool drops_pages) {
  const auto held = background_->lock();
  if (!error_ || drops_pages) error_ = error;
  if (drops_pages) {
    pages_.clear();
    initial_.reset();
  }
  waiters_.wake();
}

Result<std::optional<Watch::WatchPage>> Watch::pop_initial() {
  const auto page = initial_->pop();
  if (!page) return end(page.error(), true), page.error();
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
  bytes_ -= kWatchPageBytes + page.changes.size();
  through_ = page.through;
  ask();
  return std::optional(std::move(page));
}

void Watch::when_ready(std::function<void()> ready) {
  const auto held = background_->lock();
  initial_ || !pages_.empty() || error_ ? ready() : waiters_.add(std::move(ready));
}

bool Watch::has_enough(bool whole) const {
  if (changes_.empty() || is_closed_) return false;
  if (!whole || !last_.is_cut) return true;
  // The page that ends a large revision may go on with others.
  return !last_.is_initial && changes_.front().entry.revision != changes_.back().entry.revision;
}

Result<Changes> Watch::take(bool whole) {
  Changes taken;
  while (taken.empty()) {
    while (!has_enough(whole)) {
      auto page = pop();
      if (!page) return page.error();
      if (!*page) return taken;
      last_ = std::move(**page);
      const auto changes = kv::decode_changes(last_.changes.view());
      if (!changes) return end(changes.error(), true), changes.error();
      for (const kv::WatchedChange& change : *changes) changes_.push_back({change, last_.changes});
      if (last_.is_initial && !last_.is_cut) break;
    }
    const auto follows = [&](const Change& change) {
      return whole && (last_.is_initial || change.entry.revision == taken.back().entry.revision);
    };
    for (; !changes_.empty() && (taken.empty() || follows(changes_.front()));
         changes_.pop_front()) {
      taken.push_back(std::move(changes_.front()));
    }
    if (query_.filter) query_.filter(taken);
  }
  return taken;
}

Result<Changes> Watch::wait(bool whole, std::optional<Duration> timeout) {
  Result<Changes> taken = Changes();
  const auto has_any = [&] { return !(taken = take(whole)) || !taken->empty(); };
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
