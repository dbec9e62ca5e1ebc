#include "servers/zeromq/senders/publisher.hpp"

namespace paxledger::zeromq {
namespace {

constexpr Duration kPauseAfterFailure = std::chrono::milliseconds(200);
constexpr Duration kHoldCheckInterval = std::chrono::milliseconds(5);

}  // namespace

Publisher::Publisher(Services& services, Tally& tally, std::string_view topic,
                     std::function<void()> confirmed)
    : services_(services),
      tally_(tally),
      confirmed_(std::move(confirmed)),
      queue_(topic, services.client.host().random()) {}

void Publisher::start() {
  is_started_ = true;
  send_soon();
}

void Publisher::add(std::string_view value, PublishQueue::Stored stored) {
  const std::size_t bytes_before = queue_.bytes();
  queue_.add(value, services_.loop.now(), std::move(stored));
  services_.backlog.add(queue_.bytes() - bytes_before);
  if (!is_send_due_) send_soon();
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
    services_.client.execute(command->publish, {}, callbacks_.posted(answered));
  }
}

void Publisher::on_answer(const PublishQueue::Attempt& attempt, const client::Outcome& outcome) {
  std::optional<PublishQueue::Counter> counter;
  if (outcome.ok()) {
    counter = PublishQueue::counter_in(attempt, outcome.value.view(), outcome.revision);
    services_.timeline.note(outcome.revision, services_.loop.now());
  }
  const std::size_t bytes_before = queue_.bytes();
  const std::size_t stored = queue_.on_answer(attempt, counter);
  services_.backlog.remove(bytes_before - queue_.bytes());
  tally_.counters.stored += stored;

  if (counter || queue_.empty()) {
    if (stored > 0 || queue_.empty()) problem_.clear();
  } else if (outcome.reason != Reason::data_limit || !queue_.split_first()) {
    problem_ = outcome.cause.empty() ? outcome.error().message : outcome.cause;
    tally_.warn("publish", "messages wait for the cluster: " + problem_);
    pause_ = services_.loop.after(kPauseAfterFailure, [this] { send(); });
  }
  if (stored > 0) confirmed_();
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
