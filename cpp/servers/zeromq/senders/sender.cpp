#include "servers/zeromq/senders/sender.hpp"

#include "core/recipes/frames.hpp"

namespace paxledger::zeromq {
namespace {

constexpr std::size_t kSenderBufferBytesMax = std::size_t{64} << 10;

}  // namespace

std::optional<std::string_view> value_of(zmtp::Event event, zmtp::Frames frames,
                                         std::size_t bytes_max, Tally& tally, std::string& buffer) {
  if (frames.size() > recipes::kFramesMax) {
    tally.refuse(MessageRefusal::too_many_frames);
    return std::nullopt;
  }
  const std::size_t size = event == zmtp::Event::message ? recipes::encoded_size(frames) : SIZE_MAX;
  if (size > bytes_max) {
    tally.refuse(MessageRefusal::too_large);
    return std::nullopt;
  }
  if (size == frames.front().size()) return frames.front();  // A plain frame is stored as it is.
  buffer.clear();
  buffer.reserve(size);
  recipes::append_frames(buffer, frames);
  return buffer;
}

Sender::Sender(Connection& connection, Tally& tally, Publisher& publisher, PrefixBoard& prefixes)
    : connection_(connection), tally_(tally), publisher_(publisher) {
  const zmtp::Peer& peer = connection.peer();
  if (peer.type != zmtp::SocketType::push)
    zmtp::append_subscription(connection.out(), {}, peer.has_commands);
  if (peer.type == zmtp::SocketType::xpub) relay_.emplace(connection, prefixes);
}

void Sender::on_output_empty() {
  if (relay_ && !is_draining_) relay_->on_output_empty();
}

void Sender::on_event(zmtp::Event event, const zmtp::Decoder& decoder) {
  if (event != zmtp::Event::message && event != zmtp::Event::too_large) return;
  const auto value = value_of(event, decoder.frames(), kv::kMessageBytesMax, tally_, buffer_);
  if (value) publisher_.add(*value);
  if (buffer_.capacity() > kSenderBufferBytesMax) std::string().swap(buffer_);
}

bool Sender::accepts_input() const {
  const bool can_wait = connection_.peer().type == zmtp::SocketType::push && !is_draining_;
  return can_wait ? !publisher_.is_ahead() : !publisher_.is_full();
}

void Sender::drain() {
  is_draining_ = true;
  connection_.resume();
  connection_.shut_in_gap();
}

void Sender::tick(Instant /*now*/) {
  if (connection_.has_ignored_shut()) connection_.reset();
}

}  // namespace paxledger::zeromq
