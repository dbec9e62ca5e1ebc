#include "client/bus/publish_stream.hpp"

#include <algorithm>

#include "client/bus/upload.hpp"

namespace paxledger::client {

PublishStream::PublishStream(Client& client, Settings settings)
    : background_(client.background()), settings_(std::move(settings)) {}

// --- calls --------------------------------------------------------------------------------------

bool PublishStream::add(std::string_view value) {
  const kv::Publication message{settings_.topic, value, settings_.delay_ms};
  const Result<void> is_valid = check_message(message);
  // Other threads must not wait for the lock while a large message is copied.
  SharedBytes large =
      is_valid && is_sent_in_parts(message) ? SharedBytes::copy_of(value) : SharedBytes();
  const auto held = background_->lock();
  if (failure_ || refused_) return false;
  if (!is_valid) {
    refused_ = is_valid.error();
    flush();
    return false;
  }
  ++added_;
  const bool is_open = !batches_.empty() && !batches_.back()->is_closed;
  if (large.empty() && is_open && batches_.back()->messages.add(message)) return true;

  Batch& batch = open_batch();
  if (large.empty()) {
    std::ignore = batch.messages.add(message);
  } else {
    batch.large = std::move(large);
    batch.is_closed = true;
  }
  advance();
  return has_room();
}

void PublishStream::flush() {
  const auto held = background_->lock();
  if (!batches_.empty()) batches_.back()->is_closed = true;
  advance();
}

void PublishStream::when_room(Client::Callback done) {
  const auto held = background_->lock();
  waiters_.push_back({[this] { return has_room(); }, std::move(done)});
  advance();
}

void PublishStream::when_written(Client::Callback done) {
  const auto held = background_->lock();
  const std::uint64_t count = added_ + (refused_ ? 1 : 0);
  waiters_.push_back({[this, count] { return written_ >= count; }, std::move(done)});
  flush();
}

void PublishStream::when_idle(Client::Callback done) {
  const auto held = background_->lock();
  waiters_.push_back({[this] { return batches_.empty(); }, std::move(done)});
  advance();
}

std::uint64_t PublishStream::written() const {
  const auto held = background_->lock();
  return written_;
}

PublishStream::Batch& PublishStream::open_batch() {
  if (!batches_.empty()) batches_.back()->is_closed = true;
  batches_.push_back(std::make_shared<Batch>(Batch{.messages = std::exchange(spare_, {})}));
  return *batches_.back();
}

bool PublishStream::has_room() const {
  return !failure_ && !refused_ && (sent_ == batches_.size() || !batches_[sent_]->is_closed);
}

// --- progress -----------------------------------------------------------------------------------

// The client may answer within a call, and a waiter may add messages. Both come back here.
void PublishStream::advance() {
  if (std::exchange(is_advancing_, true)) return;
  const auto self = shared_from_this();  // A waiter may drop the last other reference.
  while (confirm_first() || send_next() || wake_waiter()) {
  }
  is_advancing_ = false;
}

bool PublishStream::confirm_first() {
  if (batches_.empty() && refused_ && !failure_) {
    fail(Outcome::of(*refused_));
    return true;
  }
  if (batches_.empty()) return false;
  Batch& first = *batches_.front();
  if (!first.outcome) return false;

  if (first.outcome->ok()) {
    written_ += first.messages.size();
    spare_ = std::move(first.messages);
    spare_.clear();
    batches_.pop_front();
    --sent_;
  } else if (first.outcome->reason == Reason::out_of_order) {
    // That refusal is final, so no command behind it can have an effect either.
    for (std::size_t i = 0; i < sent_; ++i) batches_[i]->outcome.reset();
    sent_ = 0;
    ++round_;
  } else {
    fail(*first.outcome);
  }
  return true;
}

bool PublishStream::send_next() {
  // For the cluster, a command whose guard has failed is a success, which the next one may follow.
  const std::size_t under_way_max = settings_.guards.empty() ? kBatchesUnderWayMax : 1;
  if (sent_ == batches_.size() || sent_ == under_way_max) return false;
  const std::shared_ptr<Batch> batch = batches_[sent_];
  const bool is_due = batch->is_closed || (settings_.is_eager && sent_ == 0);
  if (!is_due || batch->is_uploading || batch->outcome) return false;

  batch->is_closed = true;
  Client* const client = background_->client();
  if (client == nullptr) {
    batch->outcome = Outcome::of(client_was_closed());
  } else if (!batch->large.empty()) {
    upload(batch, *client);
  } else {
    const auto answered = [self = shared_from_this(), batch, round = round_](Outcome outcome) {
      if (round != self->round_) return;
      batch->outcome = std::move(outcome);
      self->advance();
    };
    if (sent_++ == 0) last_sent_.reset();
    last_sent_ = batch->messages.send(*client, settings_.call, background_->locked(answered),
                                      settings_.guards, last_sent_);
  }
  return true;
}

void PublishStream::upload(const std::shared_ptr<Batch>& batch, Client& client) {
  const auto uploaded = [self = shared_from_this(), batch, &client](Result<std::string> manifest) {
    batch->is_uploading = false;
    if (!manifest) {
      batch->outcome = Outcome::of(manifest.error());
    } else if (self->failure_) {
      discard_parts(client, self->settings_.topic, *manifest);
    } else {
      batch->manifest = std::move(*manifest);
      std::ignore = batch->messages.add(
          {.topic = self->settings_.topic, .value = batch->manifest, .is_large = true});
    }
    self->advance();
  };
  batch->is_uploading = true;
  spawn(upload_parts(client, settings_.topic, std::exchange(batch->large, {}), settings_.call),
        background_->locked(uploaded));
}

void PublishStream::fail(Outcome failure) {
  failure_ = std::move(failure);
  sent_ = 0;
  for (const std::shared_ptr<Batch>& batch : std::exchange(batches_, {})) {
    Client* const client = background_->client();
    if (client != nullptr && !batch->manifest.empty())
      discard_parts(*client, settings_.topic, batch->manifest);
  }
}

bool PublishStream::wake_waiter() {
  const auto waiter = std::ranges::find_if(
      waiters_, [this](const Waiter& each) { return failure_ || each.is_ready(); });
  if (waiter == waiters_.end()) return false;
  const Client::Callback done = std::move(waiter->done);
  waiters_.erase(waiter);
  done(failure_.value_or(Outcome()));
  return true;
}

}  // namespace paxledger::client
