#include "servers/zeromq/senders/forwarder.hpp"

#include "base/os/wall_clock.hpp"

namespace paxledger::zeromq {
namespace {

constexpr Duration kPauseAfterFailure = std::chrono::milliseconds(200);
constexpr Duration kHoldCheckInterval = std::chrono::milliseconds(5);
constexpr std::size_t kWindowBytesMax = std::size_t{6} << 20;
// The counter outlives its journal, and every session that may still have a batch under way.
constexpr std::uint64_t kCounterAfterlifeMs = std::uint64_t{3600} * 1000;

Duration age_of(Timestamp time) {
  const Timestamp now = os::wall_now();
  return std::chrono::microseconds(now.microseconds() - std::min(now, time).microseconds());
}

}  // namespace

Forwarder::Forwarder(Services& services, Tally& tally, Journal journal, Hooks hooks)
    : services_(services),
      tally_(tally),
      hooks_(std::move(hooks)),
      journal_(std::move(journal)),
      topic_prefix_(kv::TopicKeys(journal_.entry().topic).prefix),
      queue_(journal_.entry().topic, journal_.entry().id),
      progressed_at_(services.loop.now()) {}

Forwarder::Forwarder(Services& services, Tally& tally, JournalRemains remains)
    : Forwarder(services, tally, Journal(services.journals, std::move(remains)), {}) {
  queue_.skip_to(journal_.confirmed());
  knows_counter_ = false;
  if (journal_.since()) progressed_at_ = services_.loop.now() - age_of(*journal_.since());
  services_.adopted_journals.push_back(&journal_);
}

Forwarder::~Forwarder() {
  std::erase(services_.adopted_journals, &journal_);
}

void Forwarder::start() {
  is_started_ = true;
  send();
}

void Forwarder::write() {
  journal_.write();
  send();
}

void Forwarder::tick() {
  journal_.tick();
  send();
}

// --- the order among journals -------------------------------------------------------------------

bool Forwarder::must_follow_older_journal() const {
  for (const Journal* const other : services_.adopted_journals) {
    if (other == &journal_) break;
    if (!other->empty() && other->entry().topic == journal_.entry().topic) return true;
  }
  return false;
}

void Forwarder::hold_while(std::function<bool()> must_wait, Duration time_max) {
  if (must_wait_) return;
  must_wait_ = std::move(must_wait);
  check_hold(services_.loop.now() + time_max);
}

void Forwarder::check_hold(Instant deadline) {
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
  send();
}

// --- from the journal into the queue ------------------------------------------------------------

// A batch would find the counter too, but a full topic refuses it, and it may be a large message.
void Forwarder::read_counter() {
  if (std::exchange(is_reading_counter_, true)) return;
  const auto read = [this](const client::Outcome& outcome) {
    is_reading_counter_ = false;
    if (!outcome.ok() && outcome.code != ErrorCode::not_found)
      return pause_for(outcome.error().message);
    if (outcome.ok()) queue_.skip_to(PublishQueue::parse_counter(outcome.value.view()));
    journal_.confirm(queue_.confirmed());
    knows_counter_ = true;
    problem_.clear();
    send();
  };
  services_.client.get(queue_.counter_key(), kv::Consistency::linearizable, {},
                       callbacks_.posted(read));
}

void Forwarder::fill_window() {
  while (queue_.bytes() < kWindowBytesMax && !window_.is_full()) {
    auto record = after_damage_ ? std::exchange(after_damage_, {}) : journal_.read();
    if (!record) return pause_for(record.error().message);
    if (!*record) return;
    if ((*record)->first > queue_.end()) {
      if (!queue_.empty()) {
        after_damage_ = std::move(*record);
        return;
      }
      skip_damage((*record)->first);
    }
    enqueue(**record);
    window_.set(queue_.bytes());
  }
}

void Forwarder::skip_damage(std::uint64_t index) {
  const std::uint64_t lost = index - queue_.end();
  tally_.counters.damaged_messages += lost;
  tally_.warn("damage", "lost " + std::to_string(lost) +
                            " messages, because a file of the journal is damaged or missing");
  queue_.skip_to(index);
  journal_.give_up(index);
  const auto is_lost = [index](const auto& waiter) { return waiter.first < index; };
  if (std::erase_if(waiters_, is_lost) > 0) hooks_.lose_requests();
}

void Forwarder::enqueue(const Journal::Record& record) {
  const Instant since = services_.loop.now() - age_of(record.time);
  ByteReader in(record.values.view());
  for (std::uint64_t index = record.first; index < record.first + record.count; ++index) {
    const std::string_view value = in.varint_sized();
    if (index < queue_.end()) continue;
    PublishQueue::Stored stored;
    if (!waiters_.empty() && waiters_.front().first == index) {
      stored = std::move(waiters_.front().second);
      waiters_.pop_front();
    }
    if (client::needs_upload(value.size())) {
      const auto offset = static_cast<std::size_t>(value.data() - record.values.view().data());
      queue_.add_large(record.values.slice(offset, value.size()), since, std::move(stored));
    } else {
      queue_.add(value, since, std::move(stored));
    }
  }
}

// --- from the queue into the cluster ------------------------------------------------------------

void Forwarder::send() {
  if (journal_.empty() || pause_.is_pending()) return;
  if (!knows_counter_) return read_counter();
  window_.set(queue_.bytes());
  fill_window();
  if (!is_started_ || must_wait_ || must_follow_older_journal()) return;
  while (const std::optional<PublishQueue::Command> command = queue_.next()) {
    const auto answered = [this, attempt = command->attempt](const client::Outcome& outcome) {
      on_answer(attempt, outcome);
    };
    services_.client.execute(kv::Append{command->body}, {}, callbacks_.posted(answered));
  }
  upload_next();
}

void Forwarder::upload_next() {
  if (is_uploading_) return;
  SharedBytes value = queue_.awaited_upload();
  if (value.empty()) return;
  if (!upload_ || upload_->value.view().data() != value.view().data())
    upload_ = std::make_shared<client::Upload>(topic_prefix_, std::move(value));
  is_uploading_ = true;
  spawn(client::store_parts(services_.client, upload_, {}),
        callbacks_.posted([this](const Result<void>& stored) { on_uploaded(stored); }));
}

void Forwarder::on_uploaded(const Result<void>& stored) {
  is_uploading_ = false;
  if (!stored) return pause_for(stored.error().message);
  queue_.set_manifest(upload_->value, upload_->manifest());
  upload_.reset();
  send();
}

void Forwarder::pause_for(std::string problem) {
  problem_ = std::move(problem);
  tally_.warn("publish", "messages wait in the journal: " + problem_);
  pause_ = services_.loop.after(kPauseAfterFailure, [this] { send(); });
}

void Forwarder::on_answer(const PublishQueue::Attempt& attempt, const client::Outcome& outcome) {
  std::optional<PublishQueue::Counter> counter;
  if (outcome.ok()) {
    counter = PublishQueue::counter_in(attempt, outcome.value.view(), outcome.revision);
    services_.timeline.note(outcome.revision, services_.loop.now());
  }
  // The other parts would take the room that the next upload needs.
  if (outcome.reason == Reason::upload_lost)
    client::discard_parts(services_.client, topic_prefix_, queue_.forget_manifest(attempt));
  queue_.on_answer(attempt, counter);
  if (queue_.confirmed() > journal_.confirmed()) note_confirmed();

  const bool has_failed = !counter && !queue_.empty();
  if (has_failed && (!is_lack_of_room(outcome.reason) || !queue_.split_first()))
    pause_for(outcome.cause.empty() ? outcome.error().message : outcome.cause);
  send();
}

void Forwarder::note_confirmed() {
  const std::uint64_t before = journal_.confirmed();
  journal_.confirm(queue_.confirmed());
  tally_.counters.stored += journal_.confirmed() - before;
  window_.set(queue_.bytes());
  progressed_at_ = services_.loop.now();
  problem_.clear();
  if (queue_.empty() && !is_uploading_) upload_.reset();
  if (hooks_.confirmed) hooks_.confirmed();
}

void Forwarder::close() {
  callbacks_.drop_all();
  pause_.cancel();
  hold_check_.cancel();
  const std::string key = queue_.counter_key();
  // No batch of the journal expects this count, however late it comes.
  const std::string value = PublishQueue::counter_value(kv::kNumberMax.value());
  const std::string expiry = kv::TransactionWriter()
                                 .then({.kind = kv::Step::Kind::put,
                                        .keys = {key},
                                        .value = value,
                                        .ttl_ms = kCounterAfterlifeMs})
                                 .encode();
  journal_.close([expiry, &client = services_.client, errands = services_.errands] {
    client.commit(expiry, {}, errands.begin());
  });
}

// --- the report ---------------------------------------------------------------------------------

Duration Forwarder::time_without_progress() const {
  return journal_.empty() ? Duration::zero() : services_.loop.now() - progressed_at_;
}

void Forwarder::add_to(EntryReport& report) const {
  if (journal_.empty()) return;
  report.buffered_messages += journal_.end() - journal_.confirmed();
  report.buffered_bytes += bytes();
  const Instant oldest = queue_.empty() ? progressed_at_ : queue_.oldest();
  report.buffered_s = std::max(report.buffered_s, seconds_of(services_.loop.now() - oldest));
}

}  // namespace paxledger::zeromq
