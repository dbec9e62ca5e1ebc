// The envelope of a request: the frames that return unchanged with its reply.
//
// As a rule, only the body is stored, so that Python's `serve` sees what the program has sent. A
// DEALER or ROUTER worker then gets it behind an empty frame, as from a REQ socket. But a DEALER
// may send another envelope, or none, and its workers expect exactly that. Such a request, and each
// reply to it, is stored *verbatim*: with all its frames, in a form of core/recipes/frames.hpp that
// other writers never choose.
//
//   verbatim := 0xC1 0xDD count:u32 { 0xC6 size:u32 frame }+           big-endian
#pragma once

#include <vector>

#include "core/recipes/frames.hpp"
#include "servers/zeromq/zmtp/protocol.hpp"

namespace paxledger::zeromq {

inline constexpr std::string_view kVerbatimMark = "\xC1\xDD";

// Returns the number of frames up to and including the first empty one. A DEALER may have no such
// frame. A whole message keeps its last frame as the body, even if that is empty.
[[nodiscard]] inline std::size_t envelope_size(zmtp::Frames frames, bool is_whole) {
  for (std::size_t i = 0; i + (is_whole ? 1 : 0) < frames.size(); ++i) {
    if (frames[i].empty()) return i + 1;
  }
  return 0;
}

// Returns the bytes that the verbatim form has beside those of the frames.
[[nodiscard]] constexpr std::size_t verbatim_overhead(std::size_t frames) {
  return kVerbatimMark.size() + 4 + 5 * frames;
}

// Precondition: there are 1 to recipes::kFramesMax frames, each below 4 GiB.
inline void append_verbatim(std::string& value, zmtp::Frames frames) {
  const auto append_number = [&value](std::size_t number) {
    for (int shift = 24; shift >= 0; shift -= 8) value += static_cast<char>(number >> shift);
  };
  value += kVerbatimMark;
  append_number(frames.size());
  for (const std::string_view frame : frames) {
    value += '\xC6';
    append_number(frame.size());
    value += frame;
  }
}

// The frames of a stored request or reply. They point into the value.
struct StoredFrames {
  explicit StoredFrames(std::string_view value) {
    recipes::decode_frames(value, frames);
    const bool has_parsed = frames.front().size() < value.size();
    is_verbatim = has_parsed && value.starts_with(kVerbatimMark);
  }

  std::vector<std::string_view> frames;
  bool is_verbatim = false;
};

}  // namespace paxledger::zeromq
