#include "servers/zeromq/requests/reply_writer.hpp"

#include <algorithm>

namespace paxledger::zeromq {
namespace {

constexpr std::size_t kUnconfirmedRepliesBytesMax = std::size_t{32} << 20;
constexpr std::size_t kReplyPartBytes = std::size_t{1} << 20;
static_assert(kReplyPartBytes * kv::kPartsMax >= kv::kMessageBytesMax);
constexpr std::size_t kFurtherRepliesAtOnceMax = 256;
constexpr std::uint64_t kReplyKeyTtlMs = 1000;
constexpr Duration kPauseAfterFailedWrite = std::chrono::milliseconds(200);

bool needs_parts(std::string_view value) {
  return value.size() > client::kReplyBytesMax;
}

}  // namespace

ReplyWriter::~ReplyWriter() {
  if (!end_errand_) return;
  parts_.tally.warn(
      "unstored replies",
      "ended before it had stored " + std::to_string(queue_.size()) + " further or large replies");
  end_errand_(false);
}

bool ReplyWriter::is_full() const {
  return bytes_ >= kUnconfirmedRepliesBytesMax;
}

std::shared_ptr<ReplyWriter::Series> ReplyWriter::add_first(
    std::shared_ptr<client::Message> message, std::string_view value) {
  auto series = std::make_shared<Series>(Series{message->number()});
  series->message = std::move(message);
  if (needs_parts(value)) {
    enqueue(series, value);
  } else {
    ++series->count;
    send_first(series, value);
  }
  return series;
}

void ReplyWriter::add_further(const std::shared_ptr<Series>& series, std::string_view value) {
  if (!series->is_lost) enqueue(series, value);
}

void ReplyWriter::enqueue(const std::shared_ptr<Series>& series, std::string_view value) {
  if (!end_errand_) end_errand_ = parts_.services.errands.begin();
  queue_.push_back({series, series->count++, SharedBytes::copy_of(value)});
  bytes_ += sizeof(Reply) + value.size();
  advance();
}

void ReplyWriter::pop() {
  bytes_ -= sizeof(Reply) + queue_.front().value.size();
  queue_.pop_front();
}

// --- first replies ------------------------------------------------------------------------------

void ReplyWriter::send_first(const std::shared_ptr<Series>& series, std::string_view value) {
  series->first_bytes = series->message->value().size() + value.size();
  bytes_ += series->first_bytes;
  const auto answered = callbacks_.posted([this, series](const client::Outcome& outcome) {
    series->is_lost = outcome.reason == Reason::lock_lost;
    if (!finish_first(*series)) repeated_.push_back(series);
    advance();
  });
  series->message->reply(
      value, [answered, end_errand = parts_.services.errands.begin()](const client::Outcome& end) {
        answered(end);
        end_errand(end);
      });
}

bool ReplyWriter::finish_first(Series& series) {
  if (series.message->needs_release()) return false;
  series.message.reset();
  bytes_ -= series.first_bytes;
  return true;
}

void ReplyWriter::tick() {
  std::erase_if(repeated_, [this](const auto& series) { return finish_first(*series); });
  advance();
}

// --- the queue ----------------------------------------------------------------------------------

void ReplyWriter::advance() {
  while (!queue_.empty() && !is_writing_ && !pause_.is_pending()) {
    const Reply& next = queue_.front();
    Series& series = *next.series;
    if (next.index == 0 && series.message->ending()) {
      series.is_lost = true;
      series.message.reset();
    }
    if (series.is_lost) {
      pop();
    } else if (needs_parts(next.value.view())) {
      write_part();
    } else if (next.index == 0) {
      send_first(next.series, next.value.view());
      pop();
    } else if (series.message) {
      return;  // Invariants 1 and 2.
    } else {
      write_further();
    }
  }
  if (!queue_.empty()) return;
  problem_.clear();
  if (end_errand_) std::exchange(end_errand_, nullptr)(true);
}

void ReplyWriter::write_part() {
  const Reply& reply = queue_.front();
  const std::string_view part =
      reply.value.view().substr(reply.parts.size() * kReplyPartBytes, kReplyPartBytes);
  commit({{client::reply_part_key(parts_.settings.topic, reply.series->request), part}},
         [this](Revision revision) { on_part_written(revision); });
}

// After the last part, the manifest takes the place of the value.
void ReplyWriter::on_part_written(Revision revision) {
  Reply& reply = queue_.front();
  reply.parts.push_back(revision);
  if (reply.parts.size() * kReplyPartBytes < reply.value.size()) return;
  const kv::Manifest manifest{reply.value.size(), std::move(reply.parts)};
  reply.value = SharedBytes(client::encode_large_reply(reply.series->request, manifest));
  bytes_ -= manifest.size - reply.value.size();
}

void ReplyWriter::write_further() {
  Puts puts;
  std::size_t bytes = 0;
  for (const Reply& reply : queue_) {
    bytes += reply.value.size();
    const bool is_due = !reply.series->message && !reply.series->is_lost;
    const bool fits = puts.size() < kFurtherRepliesAtOnceMax && bytes <= kReplyPartBytes;
    if (!puts.empty() && !(is_due && fits)) break;
    puts.emplace_back(client::reply_key(parts_.settings.topic, reply.series->request, reply.index),
                      reply.value.view());
  }
  commit(puts, [this, count = puts.size()](Revision /*revision*/) {
    for (std::size_t i = 0; i < count; ++i) pop();
  });
}

// The history keeps the puts, so the keys go with the next transaction, or else expire. A retry may
// put a key twice, which its readers allow for.
void ReplyWriter::commit(const Puts& puts, std::function<void(Revision)> written) {
  kv::TransactionWriter writer;
  std::vector<std::string> keys;
  for (const auto& [key, value] : puts) {
    writer.then(
        {.kind = kv::Step::Kind::put, .keys = {key}, .value = value, .ttl_ms = kReplyKeyTtlMs});
    keys.push_back(key);
    std::erase(last_keys_, key);  // No transaction may write a key twice.
  }
  for (const std::string& key : std::exchange(last_keys_, std::move(keys))) {
    if (writer.size() < client::kReplyBytesMax) writer.then({kv::Step::Kind::remove, {key}});
  }

  const auto answered = [this, written = std::move(written)](const client::Outcome& outcome) {
    is_writing_ = false;
    problem_ = outcome.ok() ? "" : outcome.error().message;
    if (outcome.ok()) {
      written(outcome.revision);
      return advance();
    }
    parts_.tally.warn("replies", "replies wait for the cluster: " + problem_);
    pause_ = parts_.services.loop.after(kPauseAfterFailedWrite, [this] { advance(); });
  };
  is_writing_ = true;
  parts_.services.client.commit(writer.encode(), {}, callbacks_.posted(answered));
}

}  // namespace paxledger::zeromq
