#include "tools/zeromq/logic/publish_queue.hpp"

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

}  // namespace

PublishQueue::PublishQueue(std::string_view topic, std::uint64_t id)
    : topic_(topic),
      topic_prefix_(kv::TopicKeys(topic).prefix),
      id_(id),
      transaction_bytes_(transaction_of(1).size()) {}

std::string PublishQueue::counter_key() const {
  return kv::with_number(topic_ + "#front/", Revision(id_));
}

std::string PublishQueue::transaction_of(std::uint64_t batch) const {
  const std::string key = counter_key();
  return kv::TransactionWriter()
      .when({.target = kv::Condition::Target::version, .keys = {key}, .number = batch - 1})
      .then({.kind = kv::Step::Kind::put, .keys = {key}, .value = "true", .ttl_ms = kCounterTtlMs})
      .otherwise({.kind = kv::Step::Kind::get, .keys = {key}})
      .encode();
}

std::size_t PublishQueue::value_bytes_max() const {
  return kv::kValueBytesMax - transaction_bytes_ - publication_overhead(topic_prefix_);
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
  batch.body.assign(transaction_bytes_, '\0');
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
  const std::size_t index = sent_ - confirmed_;
  if (must_resend_ || index == batches_.size()) return false;
  if (index == 0) return true;
  return !is_retrying_ && index < kBatchesUnderWayMax && batches_[index].is_closed &&
         batches_[index - 1].callbacks.empty();
}

std::optional<PublishQueue::Command> PublishQueue::next() {
  if (must_resend_ && under_way_ == 0) {
    if (std::exchange(is_counter_lost_, false)) {
      ++id_;
      confirmed_ = 0;
    }
    sent_ = confirmed_;
    must_resend_ = false;
    is_retrying_ = true;
  }
  if (!may_send_next()) return std::nullopt;

  Batch& batch = batches_[sent_ - confirmed_];
  ++sent_;
  ++under_way_;
  batch.is_closed = true;
  const std::string transaction = transaction_of(sent_);
  invariant(transaction.size() == transaction_bytes_, "all transactions have one size");
  batch.body.replace(0, transaction_bytes_, transaction);
  return Command{{sent_, confirmed_}, {batch.body, transaction_bytes_}};
}

std::optional<PublishQueue::Counter> PublishQueue::counter_in(const Attempt& attempt,
                                                              std::string_view value,
                                                              Revision revision) {
  const std::string_view results = ByteReader(value).sized();
  if (kv::choices_of(results).empty()) return Counter{attempt.batch, revision};
  const SharedBytes entries = kv::first_entries(SharedBytes::copy_of(results));
  if (entries.empty()) return Counter{};
  ByteReader in(entries.view());
  const kv::Entry entry = kv::read_entry(in);
  if (in.failed()) return std::nullopt;
  return Counter{entry.version, entry.revision};
}

std::size_t PublishQueue::on_answer(const Attempt& attempt, const std::optional<Counter>& counter) {
  invariant(under_way_ > 0, "each command has one answer");
  --under_way_;
  std::size_t stored = 0;
  if (counter) {
    const bool is_plausible =
        counter->version >= attempt.confirmed && counter->version <= confirmed_ + batches_.size();
    if (is_plausible) {
      stored = confirm(*counter);
    } else {
      is_counter_lost_ = true;
    }
  }
  if (attempt.batch > confirmed_ || is_counter_lost_) must_resend_ = true;
  return stored;
}

std::size_t PublishQueue::confirm(const Counter& counter) {
  std::size_t stored = 0;
  while (confirmed_ < counter.version) {
    Batch batch = std::move(batches_.front());
    batches_.pop_front();
    ++confirmed_;
    sent_ = std::max(sent_, confirmed_);
    is_retrying_ = false;
    bytes_ -= batch.bytes;
    stored += batch.count;
    const std::uint64_t first_number = counter.revision.value() - batch.count + 1;
    for (const auto& [index, callback] : batch.callbacks) callback(Revision(first_number + index));
    // Only a queue with a backlog keeps spare memory.
    if (spare_bodies_.size() < kBatchesUnderWayMax) spare_bodies_.push_back(std::move(batch.body));
    if (batches_.empty()) spare_bodies_.clear();
  }
  return stored;
}

}  // namespace paxledger::zeromq
