// Turns plain frames of ZMTP into those of CURVE, and back. Each frame or command has its own box:
//
//   frame := header 0x07 "MESSAGE" nonce:u64 tag:16 encrypted( flags:u8 body )
//   flags := 1 (more frames follow), 2 (command)
//
// The header is that of zmtp/protocol.hpp, and only its size counts. Neither direction keeps a copy
// of a frame, and neither allocates memory for one.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "servers/zeromq/curve/cipher.hpp"

namespace paxledger::curve {

// Invariant: the nonces rise, so no two boxes have the same.
class Sealer {
 public:
  Sealer(const Cipher& cipher, std::uint64_t last_nonce) : cipher_(cipher), nonce_(last_nonce) {}

  // Appends what stands for `count` bytes of some whole, plain frames. The calls for `frames` must
  // cover them in order. A frame that is cut is encrypted twice, because its tag comes first.
  void seal(std::string_view frames, std::size_t offset, std::size_t count, std::string& out);

 private:
  void begin_box(std::uint8_t flags, std::string_view body, bool is_cut, std::string& out);
  [[nodiscard]] Tag tag_of_cut_box(char flags, std::string_view body) const;
  void append_encrypted(std::string_view plain, std::string& out);

  Cipher cipher_;
  std::uint64_t nonce_;
  // Offsets in `frames`, of the frame that was begun last.
  std::size_t body_at_ = 0;
  std::size_t end_ = 0;
};

// Invariants:
//  1. It gives out the last byte of a frame only after it has checked the tag. A zmtp::Decoder
//     reports nothing of a frame before that byte.
//  2. Each nonce must be one more than the last. So nobody can repeat or remove a frame.
class Opener {
 public:
  Opener(const Cipher& cipher, std::uint64_t last_nonce) : cipher_(cipher), nonce_(last_nonce) {}

  // Removes bytes from the front of `wire`, and returns the plain ones that they stand for. It
  // decrypts in place, and the result is valid until the next call.
  // Precondition: `wire` is not empty, and has_failed() is false.
  [[nodiscard]] std::string_view open(std::span<char>& wire);

  [[nodiscard]] bool has_failed() const { return has_failed_; }
  // Returns whether a frame has begun, and open() has given out nothing of it yet.
  [[nodiscard]] bool is_inside_head() const { return !head_.empty(); }

 private:
  // Returns whether the head is complete.
  bool collect_head(std::span<char>& wire);
  [[nodiscard]] bool begin_box();
  std::string_view open_body(std::span<char>& wire);

  Cipher cipher_;
  std::uint64_t nonce_;
  std::string head_;          // what has arrived of a frame, up to its encrypted flags
  std::string plain_header_;  // of the current frame
  Tag tag_{};
  std::uint64_t body_left_ = 0;
  bool has_failed_ = false;
};

}  // namespace paxledger::curve
