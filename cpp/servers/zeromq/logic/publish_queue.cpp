#include "servers/zeromq/logic/publish_queue.hpp"

#include "core/kv/transactions/transaction_results.hpp"

namespace paxledger::zeromq {
namespace {

constexpr std::size_t kBatchBytesMax = std::size_t{512} << 10;  // One message may be larger.
constexpr std::size_t kCallbackBytes = 128;                     // what a callback counts as
// The counter of a front that has crashed is deleted after this time.
constexpr std::uint64_t kCounterTtlMs = std::uint64_t{7} * 24 * 3600 * 1000;

// Returns what a publication takes beside its value.
std::size_t publication_overhead(std::string_view topic_prefix) {
  std::string bytes;
  kv::Publication{.topic = topic_prefix}.append_to(bytes);
  return bytes.size();
}

// The value always has the same size, as the cursor of a group does.
std::string counter_value(std::uint64_t count) {
  return kv::GroupKeys::cursor_value(Revision(count));
}

}  // namespace

PublishQueue::PublishQueue(std::string_view topic, std::uint64_t id)
    : topic_(topic),
      topic_prefix_(kv::TopicKeys(topic).prefix),
      id_(id),
      transaction_bytes_max_(transaction_of(1, 2).size()) {}

std::string PublishQueue::counter_key() const {
  return kv::with_number(topic_ + "#front/", Revision(id_));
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
      .then({.kind = kv::Step::Kind::put, .keys = {key}, .value = after, .ttl_ms = kCounterTtlMs})
      .otherwise({.kind = kv::Step::Kind::get, .keys = {key}})
      .encode();
}

std::size_t PublishQueue::value_bytes_max() const {
  return kv::kValueBytesMax - transaction_bytes_max_ - publication_overhead(topic_prefix_);
}

std::size_t PublishQueue::count() const {
  std::size_t count = 0;
  for (const Batch& batch : batches_) count += batch.count;
  return count;
}

void PublishQueue::open_batch(Instant now) {
  if (!batches_.empty()) batches_.back().is_closed = true;
  Batch& batch = batches_.emplace_back(Batch{.since = now});
  if (!spare_bodies_.empty()) {
    batch.body = std::move(spare_bodies_.back());
    spare_bodies_.pop_back();
  }
  batch.body.assign(transaction_bytes_max_, '\0');
}

void PublishQueue::add(std::string_view value, Instant now, Stored stored) {
  if (batches_.empty() || batches_.back().is_closed ||
      batches_.back().body.size() + value.size() > kBatchBytesMax) {
    open_batch(now);
  }
  Batch& batch = batches_.back();
  const std::size_t size_before = batch.body.size();
  kv::Publication{.topic = topic_prefix_, .value = value}.append_to(batch.body);
  invariant(batch.body.size() <= kv::kValueBytesMax, "a batch fits into a command");

  const std::size_t added = batch.body.size() - size_before + (stored ? kCallbackBytes : 0);
  batch.bytes += added;
  bytes_ += added;
  if (stored) batch.callbacks.emplace_back(batch.count, std::move(stored));
  if (++batch.count == kv::kMessagesAtOnceMax) batch.is_closed = true;
}

// While a batch is under way, the next one collects messages until it is full.
bool PublishQueue::may_send_next() const {
  if (must_resend_ || sent_ == batches_.size()) return false;
  if (sent_ == 0) return true;
  return !is_retrying_ && sent_ < kBatchesUnderWayMax && batches_[sent_].is_closed &&
         batches_[sent_ - 1].callbacks.empty();
}

std::optional<PublishQueue::Command> PublishQueue::next() {
  if (must_resend_ && under_way_ == 0) {
    if (std::exchange(is_counter_lost_, false)) {
      ++id_;
      confirmed_ = 0;
    }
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
  const std::string transaction = transaction_of(begin, begin + batch.count);
  invariant(transaction.size() <= transaction_bytes_max_, "a transaction fits into its room");
  const std::size_t start = transaction_bytes_max_ - transaction.size();
  batch.body.replace(start, transaction.size(), transaction);
  return Command{{begin + batch.count, confirmed_},
                 {std::string_view(batch.body).substr(start), transaction.size()}};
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
  return Counter{kv::GroupKeys::parse_cursor(entry.value).value(), entry.revision};
}

std::size_t PublishQueue::on_answer(const Attempt& attempt, const std::optional<Counter>& counter) {
  invariant(under_way_ > 0, "each command has one answer");
  --under_way_;
  const std::uint64_t confirmed_before = confirmed_;
  if (counter && counter->count >= attempt.confirmed && is_between_batches(counter->count)) {
    confirm(*counter);
  } else if (counter) {
    is_counter_lost_ = true;
  }
  if (attempt.end > confirmed_ || is_counter_lost_) must_resend_ = true;
  return confirmed_ - confirmed_before;
}

bool PublishQueue::is_between_batches(std::uint64_t count) const {
  std::uint64_t end = confirmed_;
  for (auto batch = batches_.begin(); end < count && batch != batches_.end(); ++batch) {
    end += batch->count;
  }
  return count <= confirmed_ || count == end;
}

void PublishQueue::confirm(const Counter& counter) {
  while (confirmed_ < counter.count) {
    const std::uint64_t first_number = counter.revision.value() - (counter.count - confirmed_) + 1;
    Batch batch = std::move(batches_.front());
    batches_.pop_front();
    confirmed_ += batch.count;
    sent_ -= std::min<std::size_t>(sent_, 1);
    is_retrying_ = false;
    bytes_ -= batch.bytes;
    for (const auto& [index, callback] : batch.callbacks) callback(Revision(first_number + index));
    // Only a queue with a backlog keeps spare memory.
    if (spare_bodies_.size() < kBatchesUnderWayMax) spare_bodies_.push_back(std::move(batch.body));
    if (batches_.empty()) spare_bodies_.clear();
  }
}

bool PublishQueue::split_first() {
  if (under_way_ > 0 || batches_.empty() || batches_.front().count < 2) return false;
  Batch& rest = batches_.front();
  Batch half{.count = rest.count / 2, .since = rest.since, .is_closed = true};
  ByteReader list(std::string_view(rest.body).substr(transaction_bytes_max_));
  for (std::size_t i = 0; i < half.count; ++i) kv::Publication::read(list);
  half.body = rest.body.substr(0, rest.body.size() - list.rest().size());
  half.bytes = half.body.size() - transaction_bytes_max_;

  rest.body.erase(transaction_bytes_max_, half.bytes);
  rest.count -= half.count;
  rest.bytes -= half.bytes;
  for (auto& [index, callback] : std::exchange(rest.callbacks, {})) {
    const bool is_in_half = index < half.count;
    (is_in_half ? half : rest)
        .callbacks.emplace_back(is_in_half ? index : index - half.count, std::move(callback));
  }
  batches_.push_front(std::move(half));
  return true;
}

}  // namespace paxledger::zeromq
