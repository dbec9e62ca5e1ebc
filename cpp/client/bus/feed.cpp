#include "client/bus/feed.hpp"

#include "client/bus/feed_reader.hpp"

namespace paxledger::client {

Feed::Feed(Client& client, FeedQuery query, const CallOptions& call)
    : background_(client.background()),
      reader_(std::make_shared<FeedReader>(background_, std::move(query), call)) {}

void Feed::start(const Client::Callback& done) {
  const auto held = background_->lock();
  if (start_outcome_) return done(*start_outcome_);
  start_waiters_.push_back(done);
  if (start_waiters_.size() == 1) run_start();
}

Detached Feed::run_start() {
  const auto self = shared_from_this();
  const Result<Revision> place = co_await reader_->start();
  if (place) {
    start_outcome_ = {.revision = *place};
    through_ = *place;
    poll();
  } else {
    start_outcome_ = Outcome::of(place.error());
    fail(place.error());
  }
  const auto waiting = std::exchange(start_waiters_, {});
  for (const Client::Callback& done : waiting) done(*start_outcome_);
}

// A feed that nobody keeps must end. So this lets go of it during each wait.
Detached Feed::poll() {
  std::shared_ptr<Feed> self = shared_from_this();
  const std::weak_ptr<Feed> weak = self;
  const std::shared_ptr<FeedReader> reader = reader_;
  is_polling_ = true;
  while (!error_ && !is_full()) {
    self.reset();
    Result<FeedBatch> batch = co_await reader->next();
    self = weak.lock();
    if (!self) co_return;
    if (!batch) {
      fail(batch.error());
    } else if (!error_) {
      add(std::move(*batch));
    }
  }
  is_polling_ = false;
}

bool Feed::is_full() const {
  return ready_ && (!ready_->messages.empty() || ready_->gap);
}

void Feed::add(FeedBatch batch) {
  invariant(batch.through >= through_, "the place of a feed never falls");
  const bool has_moved = std::exchange(through_, batch.through) != batch.through;
  if (!has_moved && !batch.gap) return;
  ready_ = std::make_shared<FeedBatch>(std::move(batch));
  waiters_.wake();
}

void Feed::fail(const Error& error) {
  if (!error_) error_ = error;
  waiters_.wake();
}

Result<std::shared_ptr<const FeedBatch>> Feed::take() {
  const auto held = background_->lock();
  if (!ready_ && error_) return *error_;
  std::shared_ptr<const FeedBatch> batch = std::exchange(ready_, nullptr);
  if (batch && !is_polling_) poll();
  return batch;
}

void Feed::when_ready(std::function<void()> ready) {
  const auto held = background_->lock();
  if (ready_ || error_) return ready();
  waiters_.add(std::move(ready));
}

void Feed::close() {
  const auto held = background_->lock();
  ready_.reset();
  error_ = {ErrorCode::shutting_down, "the subscription is closed", Reason::closed};
  waiters_.wake();
}

}  // namespace paxledger::client
