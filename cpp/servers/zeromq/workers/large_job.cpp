#include "servers/zeromq/workers/large_job.hpp"

#include "core/recipes/frames.hpp"

namespace paxledger::zeromq {

LargeJob::LargeJob(Connection& connection, const EntryParts& parts, const kv::PagedMessage& message)
    : connection_(connection), parts_(parts), number_(message.number) {
  encode(message.value);
}

void LargeJob::encode(std::string_view value) {
  constexpr std::size_t kFrameHeadBytesMax = 9;
  std::vector<std::string_view> frames;
  recipes::decode_frames(value, frames);
  std::string& bytes = bytes_.emplace();
  bytes.reserve(value.size() + frames.size() * kFrameHeadBytesMax);
  zmtp::append_message(bytes, frames);
  size_ = bytes.size();
  has_moved_ = true;
}

bool LargeJob::send_part() {
  if (!bytes_) return false;
  const std::size_t count = std::min(kPartBytes, size_ - sent_);
  connection_.send_part(*bytes_, sent_, count);
  sent_ += count;
  has_moved_ = true;
  return sent_ == size_;
}

void LargeJob::drop_value_if_stalled() {
  if (!std::exchange(has_moved_, false)) bytes_.reset();
}

bool LargeJob::needs_value() const {
  return !bytes_ && !is_reading_ && connection_.can_write() && connection_.output_bytes() == 0 &&
         parts_.services.loop.now() >= paused_until_;
}

void LargeJob::read_value() {
  is_reading_ = true;
  const client::AsyncCalls calls(parts_.services.client);
  spawn(client::read_kept_messages(calls, parts_.settings.topic, {{number_, number_}}, {}, {}),
        callbacks_.posted([this](const Result<client::LoadedMessages>& read) { on_read(read); }));
}

void LargeJob::on_read(const Result<client::LoadedMessages>& read) {
  constexpr Duration kPause = std::chrono::milliseconds(500);
  is_reading_ = false;
  if (!read) {
    paused_until_ = parts_.services.loop.now() + kPause;
    return parts_.tally.warn("large job", "a job that a worker has begun to read cannot be read: " +
                                              read.error().message);
  }
  const std::size_t expected = size_;
  if (!read->page.messages.empty()) encode(read->page.messages.front().value);
  if (!bytes_ || size_ != expected) return connection_.close();
  connection_.wake();
}

}  // namespace paxledger::zeromq
