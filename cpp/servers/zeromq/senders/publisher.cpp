#include "servers/zeromq/senders/publisher.hpp"

namespace paxledger::zeromq {
namespace {

constexpr Duration kPauseAfterFailure = std::chrono::milliseconds(200);
constexpr Duration kHoldCheckInterval = std::chrono::milliseconds(5);

}  // namespace

Publisher::Publisher(Services& services, Tally& tally, std::string_view topic,
                     std::function<void()> resume)
    : services_(services),
      tally_(tally),
      resume_(std::move(resume)),
      topic_prefix_(kv::TopicKeys(topic).prefix),
      queue_(topic, services.client.host().random()) {}

void Publisher::start() {
  is_started_ = true;
  send_soon();
}

void Publisher::add(std::string_view value, std::string& buffer, PublishQueue::Stored stored) {
  const std::size_t bytes_before = queue_.bytes();
  if (client::needs_upload(value.size())) {
    const bool is_buffer = value.data() == buffer.data() && value.size() == buffer.size();
    queue_.add_large(
        is_buffer ? SharedBytes(std::exchange(buffer, {})) : SharedBytes::copy_of(value),
        services_.loop.now(), std::move(stored));
  } else {
    queue_.add(value, services_.loop.now(), std::move(stored));
  }
  backlog_.add(queue_.bytes() - bytes_before);
  if (!is_send_due_) send_soon();
}

void Publisher::review_backlog() {
  if (!backlog_.is_full()) return;
  backlog_.review();
  if (!backlog_.is_full()) resume_();
}

void Publisher::hold_while(std::function<bool()> must_wait, Duration time_max) {
  if (must_wait_) return;
  must_wait_ = std::move(must_wait);
  check_hold(services_.loop.now() + time_max);
}

void Publisher::check_hold(Instant deadline) {
  if (must_wait_()) {
    if (services_.loop.now() < deadline) {
      hold_check_ =
          services_.loop.after(kHoldCheckInterval, [this, deadline] { check_hold(deadline); });
      return;
    }
    tally_.warn("handover",
                "the previous front still holds messages, which may be stored after newer ones");
  }
  must_wait_ = {};
  send_soon();
}

void Publisher::send_soon() {
  is_send_due_ = true;
  services_.loop.defer(callbacks_.guarded([this] {
    is_send_due_ = false;
    send();
  }));
}

void Publisher::send() {
  if (!is_started_ || must_wait_ || pause_.is_pending()) return;
  while (const std::optional<PublishQueue::Command> command = queue_.next()) {
    const auto answered = [this, attempt = command->attempt](const client::Outcome& outcome) {
      on_answer(attempt, outcome);
    };
    services_.client.execute(kv::Append{command->body}, {}, callbacks_.posted(answered));
  }
  upload_next();
}

void Publisher::upload_next() {
  if (is_uploading_) return;
  if (queue_.empty()) upload_.reset();
  SharedBytes value = queue_.awaited_upload();
  if (value.empty()) return;
  if (!upload_ || upload_->value.view().data() != value.view().data())
    upload_ = std::make_shared<client::Upload>(topic_prefix_, std::move(value));
  is_uploading_ = true;
  spawn(client::store_parts(services_.client, upload_, {}),
        callbacks_.posted([this](const Result<void>& stored) { on_uploaded(stored); }));
}

void Publisher::on_uploaded(const Result<void>& stored) {
  is_uploading_ = false;
  if (!stored) return pause_for(stored.error().message);
  queue_.set_manifest(upload_->value, upload_->manifest());
  upload_.reset();
  send();
}

void Publisher::pause_for(std::string problem) {
  problem_ = std::move(problem);
  tally_.warn("publish", "messages wait for the cluster: " + problem_);
  pause_ = services_.loop.after(kPauseAfterFailure, [this] { send(); });
}

void Publisher::on_answer(const PublishQueue::Attempt& attempt, const client::Outcome& outcome) {
  std::optional<PublishQueue::Counter> counter;
  if (outcome.ok()) {
    counter = PublishQueue::counter_in(attempt, outcome.value.view(), outcome.revision);
    services_.timeline.note(outcome.revision, services_.loop.now());
  }
  // The other parts would take the room that the next upload needs.
  if (outcome.reason == Reason::upload_lost)
    client::discard_parts(services_.client, topic_prefix_, queue_.forget_manifest(attempt));
  const std::size_t bytes_before = queue_.bytes();
  const bool was_full = backlog_.is_full();
  const std::size_t stored = queue_.on_answer(attempt, counter);
  backlog_.remove(bytes_before - queue_.bytes());
  tally_.counters.stored += stored;

  if (counter || queue_.empty()) {
    if (stored > 0 || queue_.empty()) problem_.clear();
  } else if (!is_lack_of_room(outcome.reason) || !queue_.split_first()) {
    pause_for(outcome.cause.empty() ? outcome.error().message : outcome.cause);
  }
  if (was_full && !backlog_.is_full()) resume_();
  send();
}

void Publisher::finish() {
  invariant(queue_.empty(), "a counter outlives its batches");
  if (!queue_.has_counter()) return;
  const std::string key = queue_.counter_key();
  const std::string removal =
      kv::TransactionWriter().then({.kind = kv::Step::Kind::remove, .keys = {key}}).encode();
  services_.client.commit(removal, {}, services_.errands.begin());
}

}  // namespace paxledger::zeromq
