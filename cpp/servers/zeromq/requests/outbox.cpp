#include "servers/zeromq/requests/outbox.hpp"

#include "client/transport/background.hpp"
#include "servers/zeromq/logic/envelope.hpp"

namespace paxledger::zeromq {
namespace {

constexpr std::size_t kOutboxValueBytesMax = std::size_t{1} << 20;
constexpr std::size_t kOutboxOutputBytesMax = std::size_t{256} << 10;
// A DEALER may never read. Beyond both limits, its replies are dropped. The ROUTER of zmq_proxy
// does that beyond the first.
constexpr std::size_t kUnreadRepliesMin = 1000;
constexpr std::size_t kUnreadRepliesBytesMax = std::size_t{16} << 20;
constexpr Duration kPauseAfterFailedRead = std::chrono::milliseconds(200);

}  // namespace

void Outbox::attach(Connection& connection, std::function<void()> sent) {
  connection_ = &connection;
  sent_ = std::move(sent);
  connection.wake();
}

void Outbox::detach() {
  connection_ = nullptr;
  sent_ = {};
  for (Reply& reply : replies_) {
    if (reply.stored) forget_value(reply);
  }
}

void Outbox::forget_value(Reply& reply) {
  if (reply.value) value_bytes_ -= reply.value->size();
  reply.value.reset();
}

void Outbox::add(std::string envelope, std::optional<SharedBytes> value,
                 std::optional<client::StoredReply> stored) {
  invariant(value || stored, "a reply can be sent or read");
  if (replies_.size() >= kUnreadRepliesMin && bytes() >= kUnreadRepliesBytesMax) {
    return parts_.tally.warn("unread",
                             "dropped a reply, because the program does not read its replies");
  }
  other_bytes_ += sizeof(Reply) + envelope.size();
  Reply& reply = replies_.emplace_back(Reply{.envelope = std::move(envelope), .stored = stored});
  const bool has_room = connection_ != nullptr && value_bytes_ < kOutboxValueBytesMax;
  if (value && (!stored || (has_room && !client::is_large_reply(stored->request, value->view())))) {
    value_bytes_ += value->size();
    reply.value = std::move(value);
  }
  send();
}

void Outbox::send() {
  while (!replies_.empty() && !is_reading_ && !pause_.is_pending() && connection_ != nullptr &&
         connection_->can_write() && connection_->output_bytes() < kOutboxOutputBytesMax) {
    const Reply& first = replies_.front();
    if (first.value) {
      send_first(*first.value);
    } else if (first.stored) {
      read(*first.stored);
    }
  }
}

void Outbox::send_first(const SharedBytes& value) {
  Reply& reply = replies_.front();
  const StoredFrames stored(value.view());
  std::string& out = connection_->out();
  if (!stored.is_verbatim) out += reply.envelope;
  zmtp::append_message(out, stored.frames);

  forget_value(reply);
  other_bytes_ -= sizeof(Reply) + reply.envelope.size();
  replies_.pop_front();
  sent_();
}

void Outbox::read(const client::StoredReply& stored) {
  is_reading_ = true;
  spawn(client::read_reply(client::AsyncCalls(parts_.services.client), parts_.settings.topic,
                           stored, {}),
        callbacks_.posted([this](const Result<SharedBytes>& value) { on_read(value); }));
}

void Outbox::on_read(const Result<SharedBytes>& value) {
  is_reading_ = false;
  if (connection_ == nullptr || !connection_->can_write()) return;
  if (value) {
    send_first(*value);
  } else if (client::is_retryable(value.error().code)) {
    pause_ = parts_.services.loop.after(kPauseAfterFailedRead, [this] { send(); });
  } else {
    const std::string problem = "the reply cannot be read: " + value.error().message;
    parts_.tally.warn("unreadable reply", problem);
    send_first(SharedBytes("error: " + problem));
  }
  send();
}

}  // namespace paxledger::zeromq
