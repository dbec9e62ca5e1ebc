#include "network/net/sockets/frame_meter.hpp"

#include <algorithm>

namespace paxledger::net {

bool FrameMeter::feed(std::string_view bytes) {
  while (true) {
    const std::size_t body = std::min(body_left_, bytes.size());
    body_left_ -= body;
    bytes.remove_prefix(body);
    if (bytes.empty()) return true;
    head_ += bytes.front();
    bytes.remove_prefix(1);
    if (!(greeted_ ? take_header() : take_greeting())) return false;
  }
}

bool FrameMeter::take_greeting() {
  constexpr std::size_t kMechanismAt = 12;
  constexpr std::size_t kGreetingBytes = 64;
  // libzmq takes everything else for ZMTP 1, which has other frames.
  if (head_.front() != '\xff') return false;
  if (head_.size() <= kVersionAt) return true;
  if ((head_[kVersionAt - 1] & 1) == 0 || head_[kVersionAt] == 0) return false;
  if (head_.size() < (head_[kVersionAt] == 1 ? kMechanismAt : kGreetingBytes)) return true;
  greeted_ = true;
  encrypted_ = std::string_view(head_).substr(kMechanismAt).starts_with("CURVE");
  handshake_frames_ = encrypted_ ? 2 : 1;  // HELLO and INITIATE, or READY
  head_.clear();
  return true;
}

bool FrameMeter::take_header() {
  const bool is_long = (head_.front() & 2) != 0;
  if (head_.size() < (is_long ? 9U : 2U)) return true;
  std::uint64_t size = 0;
  for (std::size_t i = 1; i < head_.size(); ++i) {
    size = size << 8 | static_cast<unsigned char>(head_[i]);
  }
  head_.clear();
  if (size > (handshake_frames_ > 0 ? kHandshakeFrameBytesMax : frame_bytes_max_)) return false;
  if (handshake_frames_ > 0) --handshake_frames_;
  body_left_ = size;
  frames_.push_back(static_cast<std::uint32_t>(size));
  held_ += size + kFrameOverhead;
  return true;
}

void FrameMeter::delivered(std::size_t frame_bytes) {
  constexpr std::size_t kCurveBytes = 33;  // "\x07MESSAGE", nonce, authenticator, flags
  // An earlier frame of the same size leaves too much counted, but only until a later message.
  const auto last = std::ranges::find(frames_, frame_bytes + (encrypted_ ? kCurveBytes : 0));
  if (last == frames_.end()) return;  // of a closed connection with the same descriptor
  for (auto count = last - frames_.begin(); count >= 0; --count) {
    held_ -= frames_.front() + kFrameOverhead;
    frames_.pop_front();
  }
}

}  // namespace paxledger::net
