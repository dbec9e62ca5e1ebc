// Reads msgpack from untrusted input.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>

#include "base/bytes.hpp"
#include "base/digest.hpp"
#include "base/result.hpp"

namespace paxledger::wire {

// Limits of a well-formed packet.
inline constexpr std::size_t kArrayItemsMax = 4096;
inline constexpr std::size_t kMapItemsMax = 256;
inline constexpr std::size_t kDepthMax = 8;
inline constexpr std::size_t kFrameBytesMax = std::size_t{8} << 20;
// Maximum of slots, heights, rounds and revisions, so that adding one never overflows.
inline constexpr std::uint64_t kPositionMax = (std::uint64_t{1} << 62) - 1;

// Reads one frame from front to back; the caller names the type of the next value. After the first
// mismatch every call returns an empty value, and error() has the expectation and the offset. So
// check failed() once at the end, and in loops.
//
// Invariants:
//  1. offset() <= frame size.
//  2. No allocation is larger than the rest of the frame, whatever length the frame declares.
class Unpacker {
 public:
  explicit Unpacker(SharedBytes frame);

  // The header of an array; returns its length, at most `items_max`.
  std::size_t array(std::size_t items_max = kArrayItemsMax);
  // The header of an array of exactly `arity` items.
  void array_of(std::size_t arity);

  // An integer from 0 to `max`.
  std::uint64_t number(std::uint64_t max = UINT64_MAX);
  template <class Integer>
  Integer integer() {
    static_assert(std::is_unsigned_v<Integer>);
    return static_cast<Integer>(number(static_cast<Integer>(~Integer{0})));
  }
  // A strong id. Positions are limited by kPositionMax.
  template <class Id>
  Id id() {
    return Id(integer<typename Id::rep>());
  }
  template <class Id>
  Id position() {
    return Id(number(kPositionMax));
  }

  bool boolean();

  // A `bin`: a slice of the frame, or a copy if a slice would keep more than eight times its size
  // (and more than 4 KiB) in memory.
  SharedBytes bytes(std::size_t size_max = kFrameBytesMax);
  // A `bin`, valid as long as the frame.
  std::string_view bytes_view(std::size_t size_max = kFrameBytesMax);
  // A `str`, not checked to be UTF-8.
  std::string text(std::size_t size_max);
  // A `bin` of 32 bytes.
  Digest digest();

  // Skips one value of any type.
  void skip();
  // Fails unless the whole frame was read.
  void end();

  // Fails because of a value that is well-formed but not allowed.
  void fail(std::string_view expectation, Reason reason = Reason::none);
  [[nodiscard]] bool failed() const { return failed_; }
  // Precondition: failed(). The code is bad_request.
  [[nodiscard]] const Error& error() const;

  [[nodiscard]] std::size_t offset() const { return offset_; }
  [[nodiscard]] std::size_t left() const { return frame_.size() - offset_; }
  // Returns to an earlier offset and clears the failure.
  void rewind(std::size_t offset);

 private:
  struct Token;
  // Reads one scalar, or the header of one array.
  bool next(Token& token, std::string_view expectation);
  void fail_at(std::size_t offset, std::string_view expectation, std::string_view found);

  SharedBytes frame_;
  std::size_t offset_ = 0;
  bool failed_ = false;
  Error error_;
};

}  // namespace paxledger::wire
