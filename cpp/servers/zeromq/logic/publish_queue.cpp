#include "servers/zeromq/logic/publish_queue.hpp"

#include <algorithm>

#include "core/kv/transactions/transaction_results.hpp"

namespace paxledger::zeromq {
namespace {

constexpr std::size_t kOverheadBytes = 4;    // what a message counts as, beside its value
constexpr std::size_t kCallbackBytes = 128;  // what a callback counts as

}  // namespace

PublishQueue::PublishQueue(std::string_view topic, std::uint64_t id)
    : topic_(topic), topic_prefix_(kv::TopicKeys(topic).prefix), id_(id) {}

std::string PublishQueue::counter_key() const {
  return kv::with_number(topic_ + "#front/", Revision(id_));
}

// The value always has the same size, as the cursor of a group does.
std::string PublishQueue::counter_value(std::uint64_t count) {
  return kv::GroupKeys::cursor_value(Revision(count));
}

std::uint64_t PublishQueue::parse_counter(std::string_view value) {
  return kv::GroupKeys::parse_cursor(value).value();
}

std::string PublishQueue::transaction_of(std::uint64_t begin, std::uint64_t end) const {
  const std::string key = counter_key();
  const std::string before = counter_value(begin);
  const std::string after = counter_value(end);
  using Target = kv::Condition::Target;
  const kv::Condition is_missing{.target = Target::count, .keys = {key}, .number = 0};
  const kv::Condition is_at_begin{.target = Target::value, .keys = {key}, .value = before};
  return kv::TransactionWriter()
      .when(begin == 0 ? is_missing : is_at_begin)
      .then({.kind = kv::Step::Kind::put, .keys = {key}, .value = after})
      .otherwise({.kind = kv::Step::Kind::get, .keys = {key}})
      .encode();
}

void PublishQueue::skip_to(std::uint64_t index) {
  invariant(empty(), "a queue has no gap between its batches");
  confirmed_ = end_ = std::max(end_, index);
}

PublishQueue::Batch& PublishQueue::open_batch(Instant now) {
  if (!batches_.empty()) batches_.back().is_closed = true;
  return batches_.emplace_back(Batch{.since = now});
}

void PublishQueue::count_added(std::size_t bytes, Stored stored) {
  Batch& batch = batches_.back();
  if (stored) {
    bytes += kCallbackBytes;
    batch.callbacks.emplace_back(batch.count, std::move(stored));
  }
  ++end_;
  batch.bytes += bytes;
  bytes_ += bytes;
  if (++batch.count == kv::kBatchMessagesMax) batch.is_closed = true;
}

void PublishQueue::add(std::string_view value, Instant now, Stored stored) {
  const kv::Publication message{.topic = topic_prefix_, .value = value};
  if (batches_.empty() || batches_.back().is_closed || !batches_.back().messages.add(message)) {
    Batch& batch = open_batch(now);
    if (!spares_.empty()) {
      batch.messages = std::move(spares_.back());
      spares_.pop_back();
    }
    std::ignore = batch.messages.add(message);
  }
  count_added(value.size() + kOverheadBytes, std::move(stored));
}

void PublishQueue::add_large(SharedBytes value, Instant now, Stored stored) {
  Batch& batch = open_batch(now);
  batch.large = std::move(value);
  batch.is_closed = true;
  count_added(batch.large.size() + kOverheadBytes, std::move(stored));
}

SharedBytes PublishQueue::awaited_upload() const {
  if (must_resend_ || sent_ == batches_.size() || batches_[sent_].messages.size() > 0) return {};
  return batches_[sent_].large;
}

void PublishQueue::set_manifest(const SharedBytes& value, std::string_view manifest) {
  for (Batch& batch : batches_) {
    if (batch.large.view().data() != value.view().data()) continue;
    batch.manifest = manifest;
    batch.messages.clear();
    std::ignore = batch.messages.add({.topic = topic_prefix_, .value = manifest, .is_large = true});
  }
}

std::string PublishQueue::forget_manifest(const Attempt& attempt) {
  std::uint64_t end = confirmed_;
  for (Batch& batch : batches_) {
    end += batch.count;
    if (end != attempt.end || batch.large.empty()) continue;
    batch.messages.clear();
    return std::exchange(batch.manifest, {});
  }
  return {};
}

// While a batch is under way, the next one collects messages until it is full.
bool PublishQueue::may_send_next() const {
  if (must_resend_ || sent_ == batches_.size() || batches_[sent_].messages.size() == 0)
    return false;
  if (sent_ == 0) return true;
  return !is_retrying_ && sent_ < kBatchesUnderWayMax && batches_[sent_].is_closed &&
         batches_[sent_ - 1].callbacks.empty();
}

std::optional<PublishQueue::Command> PublishQueue::next() {
  if (must_resend_ && under_way_ == 0) {
    sent_ = 0;
    must_resend_ = false;
    is_retrying_ = true;
  }
  if (!may_send_next()) return std::nullopt;

  std::uint64_t begin = confirmed_;
  for (std::size_t i = 0; i < sent_; ++i) begin += batches_[i].count;
  Batch& batch = batches_[sent_++];
  ++under_way_;
  batch.is_closed = true;
  const std::uint64_t end = begin + batch.count;
  const std::uint64_t expected = begin == confirmed_ ? counted_ : begin;
  return Command{{end}, batch.messages.writer().encode(transaction_of(expected, end))};
}

std::optional<PublishQueue::Counter> PublishQueue::counter_in(const Attempt& attempt,
                                                              std::string_view value,
                                                              Revision revision) {
  const std::string_view results = ByteReader(value).sized();
  if (kv::choices_of(results).empty()) return Counter{attempt.end, revision};
  const SharedBytes entries = kv::first_entries(SharedBytes::copy_of(results));
  if (entries.empty()) return Counter{};
  ByteReader in(entries.view());
  const kv::Entry entry = kv::read_entry(in);
  if (in.failed()) return std::nullopt;
  return Counter{parse_counter(entry.value), entry.revision};
}

void PublishQueue::on_answer(const Attempt& attempt, const std::optional<Counter>& counter) {
  invariant(under_way_ > 0, "each command has one answer");
  --under_way_;
  if (counter) confirm(*counter);
  // A late answer has an old counter, but then a later one has confirmed its batch.
  if (counter && (counter->count == confirmed_ || attempt.end > confirmed_))
    counted_ = counter->count;
  if (attempt.end > confirmed_) must_resend_ = true;
}

void PublishQueue::confirm(const Counter& counter) {
  while (confirmed_ < counter.count && !batches_.empty()) {
    if (confirmed_ + batches_.front().count > counter.count) {
      halve_first();
      must_resend_ = true;
      continue;
    }
    const std::uint64_t first_number = counter.revision.value() - (counter.count - confirmed_) + 1;
    Batch batch = std::move(batches_.front());
    batches_.pop_front();
    confirmed_ += batch.count;
    sent_ -= std::min<std::size_t>(sent_, 1);
    is_retrying_ = false;
    bytes_ -= batch.bytes;
    for (const auto& [index, callback] : batch.callbacks) callback(Revision(first_number + index));
    // Only a queue with a backlog keeps spare memory.
    batch.messages.clear();
    if (spares_.size() < kBatchesUnderWayMax) spares_.push_back(std::move(batch.messages));
    if (batches_.empty()) spares_.clear();
  }
  if (batches_.empty()) skip_to(counter.count);
}

bool PublishQueue::split_first() {
  if (under_way_ > 0 || batches_.empty() || batches_.front().count < 2) return false;
  halve_first();
  return true;
}

void PublishQueue::halve_first() {
  Batch& rest = batches_.front();
  Batch half{.messages = rest.messages.take_first_half(), .since = rest.since, .is_closed = true};
  half.count = half.messages.size();
  half.bytes = std::min(half.messages.bytes(), rest.bytes);
  rest.count -= half.count;
  rest.bytes -= half.bytes;
  for (auto& [index, callback] : std::exchange(rest.callbacks, {})) {
    const bool is_in_half = index < half.count;
    (is_in_half ? half : rest)
        .callbacks.emplace_back(is_in_half ? index : index - half.count, std::move(callback));
  }
  batches_.push_front(std::move(half));
}

}  // namespace paxledger::zeromq
