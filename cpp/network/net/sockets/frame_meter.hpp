// Follows the bytes of one incoming connection, to know how much of them libzmq holds.
//
//   stream   := greeting frame*                       (https://rfc.zeromq.org/spec/23)
//   greeting := 0xff byte[9] version:u8 byte[53]      ZMTP 2 has version 1, and one byte after it
//   frame    := flags:u8 size:(u8 | u64be) byte[size]     u64be if flags & 2
//
// CURVE encrypts the content of frames, but not their sizes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

namespace paxledger::net {

// Invariant: held() covers every frame whose header was fed, up to the last delivered one.
class FrameMeter {
 public:
  // What libzmq needs for a frame besides its bytes.
  static constexpr std::size_t kFrameOverhead = 128;
  static constexpr std::size_t kHandshakeFrameBytesMax = 8192;

  explicit FrameMeter(std::size_t frame_bytes_max) : frame_bytes_max_(frame_bytes_max) {}

  // False if they are not ZMTP 2 or 3, or announce a frame that is too large.
  [[nodiscard]] bool feed(std::string_view bytes);
  // libzmq has handed over a message whose last frame has this size. The frames before it are gone
  // too, including those that are never handed over, such as the handshake.
  void delivered(std::size_t frame_bytes);

  // A frame counts with its whole size from its header on, since libzmq allocates it then.
  [[nodiscard]] std::size_t held() const { return held_; }
  // Whether the version was fed, and not the mechanism after it.
  [[nodiscard]] bool expects_mechanism() const { return !greeted_ && head_.size() > kVersionAt; }

 private:
  static constexpr std::size_t kVersionAt = 10;  // in the greeting

  [[nodiscard]] bool take_greeting();
  [[nodiscard]] bool take_header();

  std::size_t frame_bytes_max_;
  std::string head_;  // of the greeting or of a frame, while it is incomplete
  bool greeted_ = false;
  bool encrypted_ = false;
  int handshake_frames_ = 0;  // still to come
  std::size_t body_left_ = 0;
  std::deque<std::uint32_t> frames_;  // their sizes
  std::size_t held_ = 0;
};

}  // namespace paxledger::net
